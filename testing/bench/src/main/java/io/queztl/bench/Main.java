package io.queztl.bench;

import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.guests.kernel.KernelStore;
import io.queztl.guests.kernel.OwnKernel;
import io.queztl.guests.stock.StockGuest;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.OperatingSystemMXBean;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * {@code ./dev bench}: runs one kernel and set of programs alternately under Queztl and QEMU's TCG,
 * and large programs also on the host and under gVisor, and reports Queztl's speedup. Exits with
 * status 1 if an item fails or its result differs from the peer's, and 2 for invalid arguments.
 */
public final class Main {
    private static final String NO_QEMU =
            "There is no %s to compare with (Debian package qemu-system-x86); only Queztl is measured.";

    private static final String NO_I386 =
            "gcc makes no 32-bit programs here (Debian package gcc-multilib); those items are left out.";

    private static final int BOOT_LIMIT_SECONDS = 300;
    private static final int GROUP_LIMIT_SECONDS = 3600;
    private static final int AOT_LIMIT_SECONDS = 180;

    private final Options options;
    private final Path folder;
    private final CacheFolder cache = CacheFolder.of(new Home(System.getenv()));
    private final Path bootInitrd;

    /** The uncompressed kernel, or the compressed one if {@link Vmlinux} cannot unpack it. */
    private Path kernel;

    private Main(Options options, Path folder) {
        this.options = options;
        this.folder = folder;
        kernel = folder.resolve("vmlinux");
        bootInitrd = folder.resolve("boot.cpio");
    }

    /** Runs the benchmarks; the working directory is the root of the checkout. */
    public static void main(String[] arguments) throws InterruptedException {
        List<String> words = List.of(arguments);
        if (words.contains("--help") || words.contains("-h")) {
            System.out.print(Options.USAGE);
            return;
        }
        if (words.contains("--list")) {
            list(words);
            return;
        }
        Options options;
        try {
            options = Options.parse(words);
        } catch (IllegalArgumentException e) {
            System.err.println("bench: " + e.getMessage() + "; --help lists the options.");
            System.exit(2);
            return;
        }
        System.exit(run(options));
    }

    private static void list(List<String> words) {
        if (words.contains("--gpu")) {
            GpuItem.ALL.forEach(item -> System.out.println(item.name()));
            return;
        }
        if (words.contains("--jobs") || words.contains("--warm-jobs")) {
            Job.ALL.forEach(job -> System.out.printf("%-22s %s%n", job.name(), job.summary()));
            return;
        }
        boolean io = words.contains("--io");
        boolean rbd = words.contains("--rbd");
        if (!words.contains("--large")) {
            Suite.all(io, rbd)
                    .forEach(i -> System.out.printf("%-22s %s%n", i.name(), i.command(false)));
        }
        if (!io && !rbd && !words.contains("--small")) {
            LargeItem.ALL.forEach(i -> System.out.printf("%-22s %s%n", i.name(), i.summary()));
        }
    }

    private static int run(Options options) throws InterruptedException {
        try {
            Path folder = Files.createTempDirectory("queztl-bench");
            // Ctrl-C too leaves nothing behind.
            Runtime.getRuntime().addShutdownHook(new Thread(() -> FileTrees.deleteQuietly(folder)));
            return new Main(options, folder).run();
        } catch (IOException | CommandException e) {
            System.err.println("bench: " + e.getMessage());
            return 1;
        }
    }

    private int run() throws IOException, InterruptedException {
        if (options.exits()) {
            KvmExits.run(folder, options.repeats(), System.out);
            return 0;
        }
        if (options.migrate()) {
            return migrations();
        }
        if (options.dsm()) {
            warnIfBusy();
            return conclude(List.of(), DsmBench.run(options.repeats(), System.out));
        }
        if (options.jobs()) {
            prepare();
            JobReport report = new JobBench(options, folder).run(cache);
            System.out.print(report.text());
            return conclude(printed(report.problems()), report.figures());
        }
        if (options.gpu()) {
            warnIfBusy();
            GpuBench bench = new GpuBench(options, folder);
            return conclude(printed(bench.run(cache)), bench.figures());
        }
        List<Item> items = Suite.selected(options);
        List<String> boots = new ArrayList<>(Suite.selectedBoots(options));
        OwnKernel own = KernelStore.of(new Home(System.getenv())).find(null);
        if (own == null && boots.remove(Suite.BOOT_OWN)) {
            System.out.println("boot-own is left out; 'queztl kernel build' makes its kernel.");
        }
        List<LargeItem> large = LargeItem.selected(options);
        if (items.isEmpty() && boots.isEmpty() && large.isEmpty()) {
            System.err.println("bench: --only matches no item; --list lists them.");
            return 2;
        }
        StockGuest stock = prepare();
        Map<String, Object> figures = new LinkedHashMap<>();
        List<String> problems = new ArrayList<>();
        if (!items.isEmpty() || !boots.isEmpty()) {
            problems.addAll(runSmall(items, boots, stock, own, figures));
        }
        if (!large.isEmpty()) {
            LargeBench bench = new LargeBench(options, cache, stock, kernel, folder);
            if (options.soakMinutes() > 0) {
                problems.addAll(printed(bench.soak(large)));
            } else {
                LargeReport report = bench.compare(large);
                System.out.print(report.text());
                figures.put("large", report.figures());
                problems.addAll(report.problems());
            }
        }
        return conclude(problems, figures);
    }

    /** Writes the figures if the options ask for it, and returns the exit status. */
    private int conclude(List<String> problems, Map<String, Object> figures) throws IOException {
        Path json = options.json();
        if (json != null && !figures.isEmpty()) {
            Files.writeString(json, Json.write(figures) + "\n");
        }
        return problems.isEmpty() ? 0 : 1;
    }

    /** Writes the kernel and the initramfs of a boot, and makes the AOT cache. */
    private StockGuest prepare() throws IOException, InterruptedException {
        StockGuest stock = StockGuest.obtain(cache, Main::progress);
        kernel = Vmlinux.unpack(stock.kernel(), kernel);
        GuestImage.writeBoot(bootInitrd, stock.busybox());
        System.out.printf("kernel %s%n", stock.release());
        warnIfBusy();
        if (options.queztl()) {
            prepareAotCache();
        }
        return stock;
    }

    private static List<String> printed(List<String> problems) {
        problems.forEach(p -> System.out.println("PROBLEM: " + p));
        return problems;
    }

    /**
     * Runs boots and items that are warmed up, prints their report, and returns what is wrong.
     *
     * @param figures receives the report's figures
     */
    private List<String> runSmall(
            List<Item> selected,
            List<String> boots,
            StockGuest stock,
            @Nullable OwnKernel own,
            Map<String, Object> figures)
            throws IOException, InterruptedException {
        List<Item> items = selected;
        Path tree = null;
        List<Path> programs = new ArrayList<>();
        List<Machine.Disk> disks = List.of();
        if (options.io()) {
            tree = DebianTree.IO.obtain(cache, Main::progress);
            disks = options.rbd() ? RbdSuite.makeDisks(folder) : IoSuite.makeDisks(folder);
        } else if (!items.isEmpty()) {
            tree = DebianTree.TOOLS.obtain(cache, Main::progress);
            programs.add(GuestProgram.compile(folder));
            items = add32BitProgram(items, programs);
        }
        if (options.soakMinutes() > 0 && tree != null) {
            Path initrd = folder.resolve("soak.cpio");
            GuestImage.writeSuite(initrd, stock.busybox(), tree, programs, items, options);
            List<String> names = items.stream().map(Item::name).toList();
            return printed(
                    Soak.run(new Machine(kernel, initrd), names, options, new Measurements()));
        }

        Map<Contestant, Measurements> results = new EnumMap<>(Contestant.class);
        if (options.queztl()) {
            results.put(Contestant.QUEZTL, new Measurements());
        }
        if (options.peer() && Tool.exists(Contestant.QEMU)) {
            results.put(Contestant.TCG, new Measurements());
        } else if (options.peer()) {
            System.out.println(NO_QEMU.formatted(Contestant.QEMU));
        }
        if (options.restore()) {
            Path full = folder.resolve("full.cpio");
            GuestImage.writeFull(full, stock.busybox());
            new Restores(kernel, full, folder).run(boots, options.repeats(), results);
        } else {
            for (String boot : boots) {
                Path entered =
                        switch (boot) {
                            case Suite.BOOT -> kernel;
                            case Suite.BOOT_OWN -> Objects.requireNonNull(own).kernel();
                            default -> stock.kernel();
                        };
                for (int i = 0; i < options.repeats(); i++) {
                    runAll(results, new Machine(entered, bootInitrd), boot, BOOT_LIMIT_SECONDS);
                }
            }
        }
        Measurements host = new Measurements();
        for (Item.Group group : Item.Group.values()) {
            List<Item> some = items.stream().filter(i -> i.group() == group).toList();
            if (some.isEmpty() || tree == null) {
                continue;
            }
            Path initrd = folder.resolve("suite.cpio");
            if (!options.io()) {
                GuestImage.writeSuite(initrd, stock.busybox(), tree, programs, some, options);
                runOnHost(initrd, host);
            } else {
                GuestImage.writeIo(initrd, stock, tree, some, options);
            }
            if (group == Item.Group.NETWORK) {
                runNetwork(results, initrd);
            } else {
                runAll(results, new Machine(kernel, initrd, disks), null, GROUP_LIMIT_SECONDS);
            }
        }
        Report report = new Report(boots, items, results, host);
        System.out.print(report.text());
        if (options.rbd()) {
            System.out.print(RbdSuite.rates(items, results, options.quick()));
        }
        figures.putAll(report.figures());
        return report.problems();
    }

    private void runOnHost(Path initrd, Measurements host) throws InterruptedException {
        try {
            HostRoot.runSuite(
                    initrd, GROUP_LIMIT_SECONDS, host, line -> echo(Platform.HOST.label(), line));
        } catch (IOException e) {
            System.out.println("The host's column is left out: " + e.getMessage());
        }
    }

    private int migrations() throws IOException, InterruptedException {
        if (Migrations.selected(options).isEmpty()) {
            System.err.println(
                    "bench: --only matches no item; they are idle-512m, busy-512m, idle-4096m and busy-4096m.");
            return 2;
        }
        StockGuest stock = prepare();
        Path echo = folder.resolve("echo.cpio");
        GuestImage.writeEcho(echo, stock, GuestProgram.compileSingle(folder, "echo"));
        if (options.peer() && !Tool.exists(Contestant.QEMU)) {
            System.out.println(NO_QEMU.formatted(Contestant.QEMU));
        }
        Migrations.run(new Machine(kernel, echo), folder, options, System.out);
        return 0;
    }

    /** Returns the items that can be run: without a 32-bit program not those that need it. */
    private List<Item> add32BitProgram(List<Item> items, List<Path> programs)
            throws InterruptedException {
        if (items.stream().noneMatch(i -> i.group() == Item.Group.I386)) {
            return items;
        }
        try {
            programs.add(GuestProgram.compile32(folder));
            return items;
        } catch (IOException e) {
            System.out.println(NO_I386);
            return items.stream().filter(i -> i.group() != Item.Group.I386).toList();
        }
    }

    private void runNetwork(Map<Contestant, Measurements> results, Path initrd)
            throws IOException, InterruptedException {
        try (HostNetwork host = HostNetwork.open()) {
            Machine machine =
                    new Machine(kernel, initrd, List.of(), host.networks(), host.prefix());
            if (!host.hasTap()) {
                System.out.println("Items with a TAP interface fail: they need root.");
            }
            runAll(results, machine, null, GROUP_LIMIT_SECONDS);
        }
    }

    /** One boot under each contestant; one that does not get to init shows in the report. */
    private void runAll(
            Map<Contestant, Measurements> results,
            Machine machine,
            @Nullable String boot,
            long limitSeconds)
            throws InterruptedException {
        for (Map.Entry<Contestant, Measurements> e : results.entrySet()) {
            Contestant contestant = e.getKey();
            try {
                contestant.run(
                        machine,
                        boot,
                        limitSeconds,
                        e.getValue(),
                        p -> {},
                        line -> echo(contestant.label(), line));
            } catch (IOException x) {
                System.out.println(x.getMessage());
            }
        }
    }

    private void echo(String label, String line) {
        if (options.verbose()) {
            System.out.println(label + ": " + line);
        } else if (line.contains("BENCH warm ")) {
            System.err.println(label + line.replaceFirst(".*BENCH warm", ""));
        }
    }

    /** Wall times on a machine with other work to do are worth little; CPU times, more. */
    private static void warnIfBusy() {
        OperatingSystemMXBean system = ManagementFactory.getOperatingSystemMXBean();
        double load = system.getSystemLoadAverage();
        if (load > system.getAvailableProcessors() / 2.0) {
            System.out.printf(
                    Locale.ROOT,
                    "The machine is busy (load %.1f on %d CPUs): trust the CPU ratios more than"
                            + " the wall ratios.%n",
                    load,
                    system.getAvailableProcessors());
        }
    }

    /** Announces a slow step. */
    static void progress(String line) {
        System.err.println(line + " ...");
    }

    /**
     * The first run after a build records what the AOT cache is made of, and a process in the
     * background makes it once that run ends. Neither must be measured.
     */
    private void prepareAotCache() throws IOException, InterruptedException {
        if (System.getenv().getOrDefault("QUEZTL_AOT", "on").equals("off")) {
            return;
        }
        progress("one run for the AOT cache");
        long start = System.currentTimeMillis();
        Tool.run(List.of("./queztl", "run", "--exec", "true"));
        Path aot = cache.folder("aot");
        for (int i = 0; isAtWork(aot, start); i++) {
            if (i == AOT_LIMIT_SECONDS) {
                System.out.println("The AOT cache is not ready; Queztl starts without.");
                return;
            }
            TimeUnit.SECONDS.sleep(1);
        }
    }

    /** Whether there is anything new but finished caches. */
    private static boolean isAtWork(Path cache, long start) throws IOException {
        try (Stream<Path> files = Files.list(cache)) {
            return files.anyMatch(file ->
                    !file.toString().endsWith(".aot") && file.toFile().lastModified() >= start);
        }
    }
}
