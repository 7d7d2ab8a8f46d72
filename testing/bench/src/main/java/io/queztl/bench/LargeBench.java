package io.queztl.bench;

import io.queztl.base.files.CacheFolder;
import io.queztl.guests.stock.StockGuest;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs the large programs. Each run of an item gets a new guest or sandbox, and the platforms take
 * turns item by item, so that a drift of the host's speed affects all alike.
 */
final class LargeBench {
    private static final int ITEM_LIMIT_SECONDS = 600;
    private static final int START_LIMIT_SECONDS = 120;
    private static final int GIBIBYTES = 2;

    private final Options options;
    private final CacheFolder cache;
    private final StockGuest stock;
    private final Path kernel;
    private final Path folder;
    private final LargeTree tree;
    private final Path scripts;
    private final List<String> remarks = new ArrayList<>();

    /** Null if they are not needed, or cannot be fetched. */
    private @Nullable Peers peers;

    /**
     * Fetches the programs if the cache lacks them.
     *
     * @param folder for temporary files
     */
    LargeBench(Options options, CacheFolder cache, StockGuest stock, Path kernel, Path folder)
            throws IOException, InterruptedException {
        this.options = options;
        this.cache = cache;
        this.stock = stock;
        this.kernel = kernel;
        this.folder = folder;
        tree = LargeTree.obtain(cache, Main::progress);
        scripts = LargeTree.writeScripts(folder.resolve("scripts"));
    }

    /** Runs the items on each platform that the options ask for and that works here. */
    LargeReport compare(List<LargeItem> items) throws IOException, InterruptedException {
        Map<Platform, Measurements> results = new EnumMap<>(Platform.class);
        platforms().forEach(platform -> results.put(platform, new Measurements()));
        readIntoPageCache(items);
        for (int repeat = 1; repeat <= options.repeats(); repeat++) {
            for (LargeItem item : items) {
                System.err.printf("%d of %d: %-15s", repeat, options.repeats(), item.name());
                for (Map.Entry<Platform, Measurements> e : results.entrySet()) {
                    measure(e.getKey(), item, e.getValue());
                    System.err.print(progress(e.getKey(), e.getValue().costs(item.name()), repeat));
                }
                System.err.println();
            }
        }
        return new LargeReport(items, results, options.repeats(), remarks);
    }

    private static String progress(Platform platform, List<Measurements.Cost> costs, int repeat) {
        return costs.size() < repeat
                ? "  %s did not end".formatted(platform.label())
                : String.format(
                        Locale.ROOT, "  %s %.2f s", platform.label(), costs.getLast().wall());
    }

    /** Repeats the items in one guest of Queztl, and returns what is wrong. */
    List<String> soak(List<LargeItem> items) throws IOException, InterruptedException {
        List<String> names = items.stream().map(LargeItem::name).toList();
        int cpus = items.stream().mapToInt(LargeItem::cpus).max().orElseThrow();
        Main.progress("one round on the host");
        String round = "/bench/run " + String.join(" ", names);
        Measurements host = new Measurements();
        run(Platform.HOST, round, cpus, ITEM_LIMIT_SECONDS, host);
        if (!host.failures().isEmpty()) {
            return List.of("items failed on the host: " + host.failures());
        }
        Files.writeString(
                scripts.resolve("command"), "while " + round + "; do echo BENCH round; done\n");
        return Soak.run(machine(cpus), names, options, host);
    }

    /** The host always runs: its results are the right ones. */
    private List<Platform> platforms() throws InterruptedException {
        List<Platform> platforms = new ArrayList<>(List.of(Platform.HOST));
        if (options.peer() || options.gvisor()) {
            try {
                peers = Peers.obtain(cache, Main::progress);
            } catch (IOException e) {
                remarks.add(
                        "cannot fetch QEMU and gVisor from Debian's backports: " + e.getMessage());
            }
        }
        if (options.peer() && works(Platform.TCG, qemu())) {
            platforms.add(Platform.TCG);
        }
        if (options.gvisor() && peers != null && works(Platform.GVISOR, List.of(peers.runsc()))) {
            platforms.add(Platform.GVISOR);
        }
        if (options.queztl()) {
            platforms.add(Platform.QUEZTL);
        }
        return platforms;
    }

    /** Starts a peer without items, and notes its version, or why it does not run. */
    private boolean works(Platform peer, List<String> program) throws InterruptedException {
        try {
            List<String> line = new ArrayList<>(program);
            line.add("--version");
            String version = Tool.run(line).lines().findFirst().orElse("");
            run(peer, "/bench/run", 1, START_LIMIT_SECONDS, new Measurements());
            remarks.add(peer.label() + " is " + version);
            return true;
        } catch (IOException e) {
            remarks.add(
                    peer.label()
                            + " is left out, as it does not run on this host: "
                            + e.getMessage());
            return false;
        }
    }

    /**
     * Otherwise the first platform to need a file would wait for the host's disk, and the others
     * not.
     */
    private void readIntoPageCache(List<LargeItem> items) throws IOException, InterruptedException {
        Main.progress("reading the programs into the host's page cache");
        try (InputStream disk = Files.newInputStream(Path.of(tree.disk().location()))) {
            disk.transferTo(OutputStream.nullOutputStream());
        }
        for (LargeItem item : items) {
            measure(Platform.HOST, item, new Measurements());
        }
    }

    private void measure(Platform platform, LargeItem item, Measurements measurements)
            throws InterruptedException {
        try {
            run(
                    platform,
                    "/bench/run " + item.name(),
                    item.cpus(),
                    ITEM_LIMIT_SECONDS,
                    measurements);
        } catch (IOException e) {
            // The report names the item as one that did not end.
            System.out.println(e.getMessage());
        }
    }

    private void run(
            Platform platform,
            String command,
            int cpus,
            int limitSeconds,
            Measurements measurements)
            throws IOException, InterruptedException {
        Files.writeString(scripts.resolve("command"), command + "\n");
        new MeasuredProcess(platform.label(), commandLine(platform, cpus), limitSeconds)
                .run(
                        null,
                        measurements,
                        p -> {},
                        line -> {
                            if (options.verbose()) {
                                System.out.println(platform.label() + ": " + line);
                            }
                        });
    }

    private List<String> commandLine(Platform platform, int cpus)
            throws IOException, InterruptedException {
        return switch (platform) {
            case HOST ->
                    HostRoot.command(
                            tree.root(),
                            scripts,
                            LargeTree.USER,
                            cpus,
                            "/bin/bash",
                            "/bench/command");
            case TCG ->
                    Stream.concat(
                                    qemu().stream(),
                                    Contestant.TCG.command(machine(cpus)).stream().skip(1))
                            .toList();
            case GVISOR ->
                    Objects.requireNonNull(peers)
                            .gvisor(
                                    Files.createTempDirectory(folder, "bundle"),
                                    tree,
                                    scripts,
                                    cpus);
            case QUEZTL -> Contestant.QUEZTL.command(machine(cpus));
        };
    }

    private List<String> qemu() {
        return peers != null ? peers.qemu() : List.of(Contestant.QEMU);
    }

    private Machine machine(int cpus) throws IOException, InterruptedException {
        Path initrd = folder.resolve("large.cpio");
        GuestImage.writeLarge(initrd, stock, scripts);
        return new Machine(
                kernel, initrd, List.of(tree.disk()), List.of(), List.of(), cpus, GIBIBYTES);
    }
}
