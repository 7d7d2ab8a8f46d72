package io.queztl.bench;

import io.queztl.bench.Measurements.Cost;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * {@code --restore}: how long a saved guest takes to resume, from the start of the monitor's
 * process to the next line that the guest prints. The guest has written to nearly all of its
 * memory, and prints a line every hundredth of a second. Items with "-pool" measure this with a
 * process of {@code queztl pool --any} waiting; those with "-first" end when the guest has run its
 * first instruction.
 */
final class Restores {
    /** The guests' memory in MiB. */
    private static final int[] SIZES = {256, 1024};

    /** What the kernel, its page tables and busybox take, and a little more. */
    private static final int LEFT_MIB = 180;

    private static final String POOL = "-pool";
    private static final String FIRST = "-first";
    private static final String FULL = "BENCH full";
    private static final String ALIVE = "BENCH alive";
    private static final int LIMIT_SECONDS = 600;

    private final Path kernel;
    private final Path initrd;
    private final Path folder;

    /**
     * @param initrd of {@link GuestImage#writeFull}
     * @param folder for the snapshots; its creator deletes it and the sockets in it
     */
    Restores(Path kernel, Path initrd, Path folder) {
        this.kernel = kernel;
        this.initrd = initrd;
        this.folder = folder;
    }

    /** The items' names. */
    static List<String> names() {
        List<String> names = new ArrayList<>();
        for (int size : SIZES) {
            names.add(name(size));
            names.add(name(size) + FIRST);
            names.add(name(size) + POOL);
            names.add(name(size) + POOL + FIRST);
        }
        return names;
    }

    private static String name(int mebibytes) {
        return "restore-%dm".formatted(mebibytes);
    }

    /** What the init of the guest writes to, so that there is something to save. */
    static int fullMebibytes(int memory) {
        return memory - LEFT_MIB;
    }

    /** Measures the requested items, with each contestant in turn. */
    void run(List<String> wanted, int repeats, Map<Contestant, Measurements> results)
            throws IOException, InterruptedException {
        for (int size : SIZES) {
            List<String> items =
                    wanted.stream().filter(name -> name.startsWith(name(size))).toList();
            if (items.isEmpty()) {
                continue;
            }
            Map<Contestant, List<String>> saved = new EnumMap<>(Contestant.class);
            for (Contestant each : results.keySet()) {
                saved.put(each, save(each, size));
            }
            for (int i = 0; i < repeats; i++) {
                for (String item : items) {
                    for (Map.Entry<Contestant, List<String>> each : saved.entrySet()) {
                        Measurements measurements = results.get(each.getKey());
                        if (measurements != null) {
                            measurements.add(item, cost(each.getKey(), each.getValue(), item));
                        }
                    }
                }
            }
        }
    }

    /** Waits for what a measurement ends with. */
    @FunctionalInterface
    private interface Sign {
        void await(Process vm) throws IOException;
    }

    private Cost cost(Contestant contestant, List<String> command, String item)
            throws IOException, InterruptedException {
        Sign sign =
                !item.endsWith(FIRST)
                        ? vm -> awaitLine(vm, ALIVE)
                        : contestant == Contestant.TCG
                                ? vm -> FirstInstruction.awaitQemu(vm, monitor())
                                : vm -> FirstInstruction.awaitQueztl(vm, socket(item));
        return contestant == Contestant.QUEZTL && item.contains(POOL)
                ? fromPool(command, sign)
                : untilSign(command, sign, Restores::cpuTime);
    }

    /** The CPU time is that of the process that waits, from then on. */
    private Cost fromPool(List<String> command, Sign sign)
            throws IOException, InterruptedException {
        Tool.run(queztl("pool", "--any"));
        try {
            List<ProcessHandle> waiting =
                    ProcessHandle.allProcesses().filter(Restores::isOfPool).toList();
            Duration before = cpuTime(waiting);
            return untilSign(command, sign, vm -> cpuTime(waiting).minus(before));
        } finally {
            Tool.run(queztl("pool", "rm", "--any"));
        }
    }

    private static boolean isOfPool(ProcessHandle process) {
        return process.info().commandLine().orElse("").contains("-Dqueztl.pool=");
    }

    private static Duration cpuTime(List<ProcessHandle> processes) {
        return processes.stream()
                .map(each -> each.info().totalCpuDuration().orElse(Duration.ZERO))
                .reduce(Duration.ZERO, Duration::plus);
    }

    /** A command of it, with sockets and snapshots that are not the user's. */
    private List<String> queztl(String... arguments) {
        List<String> words = new ArrayList<>();
        words.addAll(List.of("env", "XDG_DATA_HOME=" + folder, "XDG_RUNTIME_DIR=" + folder));
        words.add(Path.of("").toAbsolutePath().resolve("queztl").toString());
        words.addAll(List.of(arguments));
        return words;
    }

    private Path socket(String item) {
        return folder.resolve("queztl/%s.sock".formatted(vmName(item)));
    }

    private Path monitor() {
        return folder.resolve("monitor");
    }

    /** Saves a guest and returns the arguments that restore it. */
    private List<String> save(Contestant contestant, int size)
            throws IOException, InterruptedException {
        return switch (contestant) {
            case QUEZTL -> saveQueztl(size);
            case TCG -> saveQemu(size);
        };
    }

    private String append(int size) {
        return "quiet full=" + fullMebibytes(size);
    }

    private List<String> saveQueztl(int size) throws IOException, InterruptedException {
        String name = vmName(name(size));
        Process vm =
                start(
                        queztl(
                                "run",
                                "--name=" + name,
                                "--memory=" + size + "M",
                                "--kernel=" + kernel,
                                "--initrd=" + initrd,
                                "--append=" + append(size)));
        try {
            awaitLine(vm, FULL);
            Tool.run(queztl("snapshot", name, name));
        } finally {
            vm.destroyForcibly().waitFor();
        }
        return queztl("restore", "--name=" + name, name);
    }

    private static String vmName(String item) {
        return "bench-" + item.replaceAll("\\D", "");
    }

    private List<String> saveQemu(int size) throws IOException, InterruptedException {
        Path disk = folder.resolve("state%d.qcow2".formatted(size));
        Tool.run(List.of("qemu-img", "create", "-q", "-f", "qcow2", disk.toString(), "1M"));
        List<String> line =
                new ArrayList<>(
                        List.of(
                                Contestant.QEMU,
                                "-accel",
                                "tcg",
                                "-cpu",
                                "max",
                                "-m",
                                size + "M",
                                "-display",
                                "none",
                                "-serial",
                                "stdio",
                                "-nic",
                                "none",
                                "-kernel",
                                kernel.toString(),
                                "-initrd",
                                initrd.toString(),
                                "-append",
                                "console=ttyS0 " + append(size),
                                "-drive",
                                "if=none,format=qcow2,file=" + disk,
                                "-monitor",
                                "unix:%s,server=on,wait=off".formatted(monitor())));
        Process vm = start(line);
        try {
            awaitLine(vm, FULL);
            try (SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
                channel.connect(UnixDomainSocketAddress.of(monitor()));
                String order = "savevm bench\nquit\n";
                channel.write(ByteBuffer.wrap(order.getBytes(StandardCharsets.US_ASCII)));
                if (!vm.waitFor(LIMIT_SECONDS, TimeUnit.SECONDS)) {
                    throw new IOException("QEMU does not save its guest");
                }
            }
        } finally {
            vm.destroyForcibly().waitFor();
        }
        Files.deleteIfExists(monitor());
        line.addAll(List.of("-loadvm", "bench"));
        return line;
    }

    private static Duration cpuTime(Process vm) {
        return vm.info().totalCpuDuration().orElse(Duration.ZERO);
    }

    /**
     * Starts a monitor, waits for a sign of its guest, and ends it.
     *
     * @param cpu says what it has used of CPUs by then
     */
    private static Cost untilSign(List<String> command, Sign sign, Function<Process, Duration> cpu)
            throws IOException, InterruptedException {
        long start = System.nanoTime();
        Process vm = start(command);
        try {
            sign.await(vm);
            double wall = (System.nanoTime() - start) / 1e9;
            return new Cost(wall, cpu.apply(vm).toNanos() / 1e9);
        } finally {
            vm.destroyForcibly().waitFor();
        }
    }

    private static Process start(List<String> command) throws IOException {
        Process vm =
                new ProcessBuilder(command)
                        .redirectErrorStream(true)
                        .redirectInput(Path.of("/dev/null").toFile())
                        .start();
        // Ctrl-C on the benchmark must not leave a monitor behind.
        Runtime.getRuntime().addShutdownHook(new Thread(vm::destroyForcibly));
        return vm;
    }

    /** Reads what comes until there is such a line, and then no more: the guest prints on. */
    private static void awaitLine(Process vm, String wanted) throws IOException {
        BufferedReader out = vm.inputReader(StandardCharsets.ISO_8859_1);
        StringBuilder said = new StringBuilder();
        for (String line = out.readLine(); line != null; line = out.readLine()) {
            if (line.contains(wanted)) {
                return;
            }
            said.append(line).append('\n');
        }
        throw new IOException("a guest has ended without '%s': %s".formatted(wanted, said));
    }
}
