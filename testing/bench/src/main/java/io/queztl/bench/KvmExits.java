package io.queztl.bench;

import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.machine.bus.Bus;
import io.queztl.machine.bus.BusDevice;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.AcceleratorProvider;
import io.queztl.machine.cpu.ControlRegisters;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.GeneralRegisters;
import io.queztl.machine.cpu.SegmentRegisters;
import io.queztl.machine.cpu.SegmentState;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.VcpuExit;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.VmParameters;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.time.TimerThread;
import io.queztl.machine.time.VmClock;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.Writer;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.ServiceLoader;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * {@code --exits}: what it costs that a guest under KVM reaches a device, beside a C program whose
 * device does nothing. Both run the same two instructions in turn, and CPU time counts, so that
 * other work on the host matters little. Any {@code /dev/kvm} will do, also one that runs no
 * ordinary kernels.
 */
final class KvmExits {
    private static final int EXITS = 10_000, WARM_UP = 200;

    private static final int WARM_UPS = 2000;

    /** Short alternating runs: the only way to expose both to equal background load on the host. */
    private static final int ROUNDS = 10;

    private static final int RAM = 2 << 20, DEVICE = RAM, PORT = 0x10;
    private static final int TABLES = 0x10000, PORT_CODE = 0x1000, MEMORY_CODE = 0x2000;
    private static final int LOOP_CODE = 0x3000, KICKS = 2000;

    private final Bus ports = new Bus();
    private final Bus mmio = new Bus();
    private final Counter counter = new Counter();
    private final ThreadMXBean threads = ManagementFactory.getThreadMXBean();

    private KvmExits() {
        ports.add(PORT, 1, counter);
        mmio.add(DEVICE, 0x1000, counter);
    }

    /** Stops the vCPU after so many writes. */
    private static final class Counter implements BusDevice {
        private int left;
        private Runnable stop = () -> {};

        @Override
        public long read(long offset, int size) {
            return 0;
        }

        @Override
        public void write(long offset, int size, long value) {
            if (--left == 0) {
                stop.run();
            }
        }
    }

    /** Prints a line for each kind of access. */
    static void run(Path folder, int repeats, PrintStream out)
            throws IOException, InterruptedException {
        Path source = folder.resolve("exits.c");
        Path program = folder.resolve("exits");
        try (InputStream in = KvmExits.class.getResourceAsStream("exits.c")) {
            if (in == null) {
                throw new IOException("exits.c is missing");
            }
            Files.copy(in, source);
        }
        Tool.run(List.of("gcc", "-O2", "-o", program.toString(), source.toString()));
        Process peer = new ProcessBuilder(program.toString()).start();
        try (Writer to = peer.outputWriter(StandardCharsets.US_ASCII);
                BufferedReader from = peer.inputReader(StandardCharsets.US_ASCII)) {
            new KvmExits().compare(to, from, repeats, out);
        } finally {
            peer.destroy();
        }
    }

    private void compare(Writer to, BufferedReader from, int repeats, PrintStream out)
            throws IOException, InterruptedException {
        long begun = System.nanoTime();
        Accelerator kvm =
                ServiceLoader.load(AcceleratorProvider.class)
                        .findFirst()
                        .orElseThrow(() -> new IOException("the accelerator is missing"))
                        .open(
                                new SoftwareAccelerator().cpuModels().getLast().features(),
                                SoftwareAccelerator::spare,
                                1);
        try (TimerThread timers = new TimerThread(new VmClock());
                GuestMemory memory = new GuestMemory(RAM);
                VmCpus cpus =
                        kvm.create(
                                new VmParameters(
                                        memory,
                                        mmio,
                                        ports,
                                        timers,
                                        1,
                                        kvm.cpuModels().getFirst()))) {
            load(memory);
            Vcpu vcpu = cpus.vcpus().getFirst();
            long made = System.nanoTime();
            counter.stop = vcpu::kick;
            double _ = measure(vcpu, PORT_CODE, 1);
            out.printf(
                    Locale.ROOT,
                    "a VM     %6.1f ms, then %.1f ms until it has left for the first time%n",
                    (made - begun) / 1e6,
                    (System.nanoTime() - made) / 1e6);
            // Often and briefly, as a VM does it: what is entered once is compiled for its loop
            // alone.
            for (int n = 0; n < WARM_UPS; n++) {
                measure(vcpu, n % 2 == 0 ? PORT_CODE : MEMORY_CODE, WARM_UP);
            }
            for (String kind : List.of("port", "memory")) {
                int code = kind.equals("port") ? PORT_CODE : MEMORY_CODE;
                List<Double> ours = new ArrayList<>();
                List<Double> theirs = new ArrayList<>();
                for (int n = 0; n < ROUNDS * repeats; n++) {
                    to.write("%s %d%n".formatted(kind, EXITS));
                    to.flush();
                    String line = from.readLine();
                    if (line == null) {
                        throw new IOException("KVM does not run the C program's guest");
                    }
                    theirs.add(Double.parseDouble(line));
                    ours.add(measure(vcpu, code, EXITS));
                }
                double a = Ratio.median(ours);
                double b = Ratio.median(theirs);
                out.printf(
                        Locale.ROOT,
                        "%-8s %6.0f ns, in C %6.0f ns: %.3f times as much%n",
                        kind,
                        a,
                        b,
                        a / b);
            }
            kicks(vcpu, to, from, out);
        }
    }

    /** How long it takes until a guest is left that runs on and on. */
    private static void kicks(Vcpu vcpu, Writer to, BufferedReader from, PrintStream out)
            throws IOException, InterruptedException {
        vcpu.restore(start(vcpu.state(), LOOP_CODE));
        List<Double> ours = new ArrayList<>();
        AtomicLong left = new AtomicLong();
        Thread runner =
                Thread.ofPlatform()
                        .start(() -> {
                            for (int n = 0; n < KICKS; n++) {
                                VcpuExit _ = vcpu.run();
                                left.set(System.nanoTime());
                                while (left.get() != 0) {
                                    Thread.onSpinWait();
                                }
                            }
                        });
        for (int n = 0; n < KICKS; n++) {
            LockSupport.parkNanos(100_000);
            long before = System.nanoTime();
            vcpu.kick();
            while (left.get() == 0) {
                Thread.onSpinWait();
            }
            ours.add((double) (left.get() - before));
            left.set(0);
        }
        runner.join();
        to.write("kick %d%n".formatted(KICKS));
        to.flush();
        double b = Double.parseDouble(from.readLine());
        double a = Ratio.median(ours);
        out.printf(
                Locale.ROOT, "kick     %6.0f ns, in C %6.0f ns: %.3f times as much%n", a, b, a / b);
    }

    /** Nanoseconds of CPU time for each exit. */
    private double measure(Vcpu vcpu, int code, int exits) throws IOException {
        vcpu.restore(start(vcpu.state(), code));
        counter.left = exits;
        long before = threads.getCurrentThreadCpuTime();
        VcpuExit exit = vcpu.run();
        long after = threads.getCurrentThreadCpuTime();
        if (!(exit instanceof VcpuExit.Kicked)) {
            throw new IOException("the guest has ended: " + exit);
        }
        return (double) (after - before) / exits;
    }

    private static void load(GuestMemory memory) {
        memory.write64(TABLES, TABLES + 0x1000 | 7);
        memory.write64(TABLES + 0x1000, TABLES + 0x2000 | 7);
        memory.write64(TABLES + 0x2000, 0x87);
        memory.write64(TABLES + 0x2008, DEVICE | 0x87);
        // l: out 0x10, al; jmp l
        memory.write(PORT_CODE, HexFormat.of().parseHex("e610ebfc"));
        // l: mov [rdi], eax; jmp l
        memory.write(MEMORY_CODE, HexFormat.of().parseHex("8907ebfc"));
        // l: jmp l
        memory.write(LOOP_CODE, HexFormat.of().parseHex("ebfe"));
    }

    /** In 64-bit mode at CPL 0. */
    private static CpuState start(CpuState s, int code) {
        SegmentState text = new SegmentState(8, 0, -1, 0xa09b);
        SegmentState data = new SegmentState(16, 0, -1, 0xc093);
        SegmentState task = new SegmentState(0, 0, 0xffff, 0x8b);
        SegmentState none = new SegmentState(0, 0, 0, 0);
        SegmentRegisters.Table empty = new SegmentRegisters.Table(0, 0);
        long[] registers = new long[GeneralRegisters.COUNT];
        registers[7] = DEVICE;
        return new CpuState(
                s.cpuid(),
                GeneralRegisters.of(registers),
                code,
                2,
                new SegmentRegisters(data, text, data, data, data, data, none, task, empty, empty),
                new ControlRegisters(0x8001_0033L, 0, TABLES, 0x620, 0, 0x501, s.control().xcr0()),
                s.debug(),
                s.tsc(),
                s.msrs(),
                s.xsave(),
                CpuState.Events.NONE);
    }
}
