package io.queztl.bench;

import io.queztl.base.files.CacheFolder;
import io.queztl.gpu.Engine;
import io.queztl.guests.stock.StockGuest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * {@code ./dev bench --gpu}: the GPU's simulator beside PoCL's CPU device, on the host and in a
 * guest of Queztl, with one and two threads. Each wall time is the best of the repeats, which go on
 * for at least a second.
 */
final class GpuBench {
    private static final String POCL = "/etc/OpenCL/vendors/pocl.icd";
    private static final List<Integer> THREADS = List.of(1, 2);
    private static final int GUEST_LIMIT_SECONDS = 3600;
    private static final GpuItem.Result MISSING = new GpuItem.Result(0, Double.NaN, Double.NaN);
    private static final DebianTree PACKAGES =
            new DebianTree(
                    "debian-gpu-1",
                    List.of(
                            "bash",
                            "coreutils",
                            "ocl-icd-libopencl1",
                            "pocl-opencl-icd",
                            "util-linux"),
                    DebianTree.Origin.DEBIAN_12);

    private final Options options;
    private final List<GpuItem> items;
    private final Path folder;
    private final Path scripts;
    private final List<String> problems = new ArrayList<>();
    private final Map<String, Object> figures = new LinkedHashMap<>();

    GpuBench(Options options, Path folder) throws IOException {
        this.options = options;
        this.folder = folder;
        items = GpuItem.ALL.stream().filter(i -> options.only().matcher(i.name()).find()).toList();
        if (items.isEmpty()) {
            throw new IOException("--only matches no item; --gpu --list lists them.");
        }
        scripts = Files.createDirectory(folder.resolve("gpu"));
    }

    Map<String, Object> figures() {
        return figures;
    }

    /** Prints the tables, and returns what is wrong. */
    List<String> run(CacheFolder cache) throws IOException, InterruptedException {
        if (!Files.exists(Path.of(POCL))) {
            throw new IOException("PoCL is missing; './dev deps --all' installs it");
        }
        byte[] source = GuestImage.resource("gpu", "kernels.cl");
        Files.write(scripts.resolve("kernels.cl"), source);
        Path program = Files.write(folder.resolve("run.c"), GuestImage.resource("gpu", "run.c"));
        Tool.run(
                List.of(
                        "gcc",
                        "-O2",
                        "-o",
                        scripts + "/run",
                        program.toString(),
                        "-lOpenCL",
                        "-lm"));
        GpuSimulator simulator = new GpuSimulator(source, folder);
        int repeats = options.repeats();
        List<Map<String, GpuItem.Result>> guest = options.quick() ? List.of() : inGuest(cache);
        for (int i = 0; i < THREADS.size(); i++) {
            int threads = THREADS.get(i);
            Main.progress("on the host, %s".formatted(label(threads)));
            Map<String, GpuItem.Result> own = simulator.run(items, threads, repeats);
            String output =
                    Tool.run(command(scripts.toString(), folder.toString(), threads, repeats));
            report(threads, own, parse(output), guest.isEmpty() ? Map.of() : guest.get(i));
        }
        return problems;
    }

    private static String label(int threads) {
        return threads == 1 ? "1 thread" : threads + " threads";
    }

    private List<String> command(String files, String temporary, int threads, int repeats) {
        return Stream.concat(
                        Stream.of(
                                "env",
                                "OCL_ICD_VENDORS=" + POCL,
                                "POCL_CACHE_DIR=" + temporary,
                                "POCL_MAX_PTHREAD_COUNT=" + threads,
                                files + "/run",
                                files + "/kernels.cl",
                                Integer.toString(GpuItem.FLOATS),
                                Integer.toString(repeats)),
                        items.stream().flatMap(GpuItem::words))
                .toList();
    }

    /** One guest with two vCPUs runs PoCL with each number of threads, so that it compiles once. */
    private List<Map<String, GpuItem.Result>> inGuest(CacheFolder cache)
            throws IOException, InterruptedException {
        Path tree = PACKAGES.obtain(cache, Main::progress, GpuBench::install);
        StockGuest stock = StockGuest.obtain(cache, Main::progress);
        StringBuilder script = new StringBuilder();
        for (int threads : THREADS) {
            List<String> line = command("/bench", "/tmp", threads, options.repeats());
            script.append("echo PART\n").append(String.join(" ", line)).append('\n');
        }
        Files.writeString(scripts.resolve("command"), "echo BENCH init\n" + script);
        Path initrd = folder.resolve("gpu.cpio");
        GuestImage.writeLarge(initrd, stock, scripts);
        Machine machine =
                new Machine(
                        stock.kernel(),
                        initrd,
                        List.of(new LargeTree(tree).disk()),
                        List.of(),
                        List.of(),
                        2,
                        2);
        Main.progress("PoCL in a guest, which takes a minute or more; --quick leaves it out");
        StringBuilder output = new StringBuilder();
        Contestant.QUEZTL.run(
                machine,
                null,
                GUEST_LIMIT_SECONDS,
                new Measurements(),
                _ -> {},
                line -> {
                    output.append(line).append('\n');
                    if (options.verbose() || line.startsWith("GPU ")) {
                        Main.progress(line);
                    }
                });
        List<Map<String, GpuItem.Result>> parts =
                Stream.of(output.toString().split("PART")).skip(1).map(GpuBench::parse).toList();
        if (parts.size() != THREADS.size() || parts.getLast().size() != items.size()) {
            throw new IOException("PoCL has failed in the guest, which printed:\n" + output);
        }
        return parts;
    }

    private static void install(Path tree, Path work) throws IOException, InterruptedException {
        LargeTree.addMountPoints(tree);
        LargeTree.addDisk(tree, work);
    }

    private static Map<String, GpuItem.Result> parse(String output) {
        Map<String, GpuItem.Result> results = new HashMap<>();
        for (String line : output.lines().filter(each -> each.startsWith("GPU ")).toList()) {
            String[] words = line.strip().split(" ", -1);
            results.put(
                    words[1],
                    new GpuItem.Result(
                            Double.parseDouble(words[2]),
                            Double.parseDouble(words[3]),
                            Double.parseDouble(words[4])));
        }
        return results;
    }

    private void report(
            int threads,
            Map<String, GpuItem.Result> own,
            Map<String, GpuItem.Result> host,
            Map<String, GpuItem.Result> guest) {
        System.out.printf(
                "%n%s, %s; times in ms, and how many times faster the simulator is%n",
                label(threads), Engine.best());
        String format = "%-14s %10s %10s %8s %8s %12s %8s%n";
        System.out.printf(
                format, "kernel", "simulator", "host PoCL", "wall", "CPU", "guest PoCL", "wall");
        List<List<Double>> ratios =
                List.of(new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
        for (GpuItem item : items) {
            GpuItem.Result ours = Objects.requireNonNull(own.get(item.name()));
            GpuItem.Result onHost = checked(item, "on the host", ours, host.get(item.name()));
            GpuItem.Result inGuest =
                    guest.isEmpty()
                            ? MISSING
                            : checked(item, "in the guest", ours, guest.get(item.name()));
            ratios.get(0).add(onHost.wall() / ours.wall());
            ratios.get(1).add(onHost.cpu() / ours.cpu());
            ratios.get(2).add(inGuest.wall() / ours.wall());
            System.out.printf(
                    format,
                    item.name(),
                    number(1000 * ours.wall()),
                    number(1000 * onHost.wall()),
                    number(ratios.get(0).getLast()),
                    number(ratios.get(1).getLast()),
                    number(1000 * inGuest.wall()),
                    number(ratios.get(2).getLast()));
            Map<String, Double> seconds =
                    new LinkedHashMap<>(
                            Map.of(
                                    "simulator",
                                    ours.wall(),
                                    "hostPocl",
                                    onHost.wall(),
                                    "guestPocl",
                                    inGuest.wall()));
            seconds.values().removeIf(each -> each.isNaN());
            figures.put(item.name() + "-" + threads, seconds);
        }
        List<String> means =
                ratios.stream().map(each -> number(Ratio.geometricMean(each))).toList();
        System.out.printf(
                format, "geometric mean", "", "", means.get(0), means.get(1), "", means.get(2));
    }

    /** The devices may round differently. */
    private GpuItem.Result checked(
            GpuItem item, String where, GpuItem.Result ours, GpuItem.@Nullable Result peer) {
        if (peer == null
                || !(Math.abs(peer.checksum() - ours.checksum()) <= 1e-6 * ours.checksum())) {
            problems.add(
                    "%s: the simulator's result is %s, and PoCL's %s is %s"
                            .formatted(item.name(), ours, where, peer));
        }
        return peer == null ? MISSING : peer;
    }

    private static String number(double value) {
        return Double.isNaN(value)
                ? "-"
                : String.format(Locale.ROOT, value < 100 ? "%.2f" : "%.0f", value);
    }
}
