package io.queztl.kvm;

import io.queztl.linux.LinuxException;
import io.queztl.machine.bus.Bus;
import io.queztl.machine.bus.BusDevice;
import io.queztl.machine.cpu.AcceleratorException;
import io.queztl.machine.cpu.ControlRegisters;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.GeneralRegisters;
import io.queztl.machine.cpu.SegmentRegisters;
import io.queztl.machine.cpu.SegmentState;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.VmParameters;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.time.Clock;
import io.queztl.machine.time.Timers;
import io.queztl.machine.time.VmClock;
import java.util.EnumSet;
import java.util.HexFormat;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;

/**
 * Finds out whether KVM can run an ordinary kernel here. A device {@code /dev/kvm} alone does not
 * say so: inside some virtual machines it belongs to a KVM that only runs kernels made for it, and
 * interprets the others.
 *
 * <p>The test is a guest that makes a system call. Where kernels are interpreted, it arrives, and
 * still has only the rights of a program.
 */
final class KvmProbe {
    /** What came out. */
    enum Verdict {
        /** Guests run. */
        USABLE,
        /** There is no {@code /dev/kvm}. */
        MISSING,
        /** This user may not open it. */
        FORBIDDEN,
        /** Another hypervisor has the CPU's virtualization. */
        BUSY,
        /** It does not run ordinary kernels, or lacks what Queztl needs of it. */
        UNFIT
    }

    /** The guest ends at once, or never. */
    private static final long PATIENCE_MILLIS = 5_000;

    private static final int RAM = 2 << 20;
    private static final int TABLES = 0x10000, KERNEL = 0x1000, USER = 0x1100, ENTRY = 0x1200;
    private static final int PORT = 0x10;
    private static final int KERNEL_CODE = 0x08, KERNEL_DATA = 0x10;
    private static final int STAR = 0xc000_0081, LSTAR = 0xc000_0082, FMASK = 0xc000_0084;

    /** {@code mov ecx, 0x1100; mov r11d, 2; sysretq}: execution continues in user mode. */
    private static final String LEAVE = "b90011000041bb02000000480f07";

    /** {@code syscall; l: jmp l} */
    private static final String SYSTEM_CALL = "0f05ebfe";

    /** {@code out 0x10, al; l: jmp l}, which stops it. */
    private static final String ARRIVED = "e610ebfe";

    private KvmProbe() {}

    /** Tries it; takes some milliseconds. */
    static Verdict run() {
        try {
            KvmAccelerator kvm = new KvmAccelerator(EnumSet.allOf(Feature.class), null);
            return runs(kvm) ? Verdict.USABLE : Verdict.UNFIT;
        } catch (LinuxException e) {
            return of(e);
        } catch (AcceleratorException e) {
            return e.getCause() instanceof LinuxException cause ? of(cause) : Verdict.UNFIT;
        } catch (IllegalArgumentException e) {
            return Verdict.UNFIT;
        }
    }

    private static Verdict of(LinuxException e) {
        return switch (e.errno()) {
            case Refusal.ENOENT, Refusal.ENXIO, Refusal.ENODEV -> Verdict.MISSING;
            case Refusal.EACCES, Refusal.EPERM -> Verdict.FORBIDDEN;
            case Refusal.EBUSY -> Verdict.BUSY;
            default -> Verdict.UNFIT;
        };
    }

    /** Notes that the guest has come as far as this, and stops it. */
    private static final class Finish implements BusDevice {
        Runnable stop = () -> {};
        boolean reached;

        @Override
        public long read(long offset, int size) {
            return 0;
        }

        @Override
        public void write(long offset, int size, long value) {
            reached = true;
            stop.run();
        }
    }

    /** The guest has a clock and nothing else. */
    private static final class NoTimers implements Timers {
        private final VmClock clock = new VmClock();

        @Override
        public Clock clock() {
            return clock;
        }

        @Override
        public Timer timer(Runnable action) {
            throw new UnsupportedOperationException();
        }
    }

    private static boolean runs(KvmAccelerator kvm) {
        Bus ports = new Bus();
        Finish finish = new Finish();
        ports.add(PORT, 1, finish);
        CpuModel model = kvm.cpuModels().getFirst();
        try (GuestMemory memory = new GuestMemory(RAM);
                VmCpus cpus =
                        kvm.create(
                                new VmParameters(
                                        memory, new Bus(), ports, new NoTimers(), 1, model))) {
            load(memory);
            Vcpu vcpu = cpus.vcpus().getFirst();
            vcpu.restore(start(vcpu.state()));
            finish.stop = vcpu::kick;
            Thread guard = Thread.ofPlatform().daemon().start(() -> stopLater(vcpu));
            try {
                vcpu.run();
                return finish.reached && vcpu.state().segments().cs().selector() == KERNEL_CODE;
            } finally {
                guard.interrupt();
                join(guard);
            }
        }
    }

    private static void stopLater(Vcpu vcpu) {
        try {
            TimeUnit.MILLISECONDS.sleep(PATIENCE_MILLIS);
            vcpu.kick();
        } catch (InterruptedException e) {
            // The guest has ended before.
        }
    }

    private static void join(Thread thread) {
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static void load(GuestMemory memory) {
        memory.write64(TABLES, TABLES + 0x1000 | 7);
        memory.write64(TABLES + 0x1000, TABLES + 0x2000 | 7);
        memory.write64(TABLES + 0x2000, 0x87); // the first 2 MiB, user-accessible
        memory.write(KERNEL, HexFormat.of().parseHex(LEAVE));
        memory.write(USER, HexFormat.of().parseHex(SYSTEM_CALL));
        memory.write(ENTRY, HexFormat.of().parseHex(ARRIVED));
    }

    /** In 64-bit mode at CPL 0. */
    private static CpuState start(CpuState s) {
        SegmentState code = new SegmentState(KERNEL_CODE, 0, -1, 0xa09b);
        SegmentState data = new SegmentState(KERNEL_DATA, 0, -1, 0xc093);
        SegmentState task = new SegmentState(0, 0, 0xffff, 0x8b);
        SegmentState none = new SegmentState(0, 0, 0, 0);
        SegmentRegisters.Table empty = new SegmentRegisters.Table(0, 0);
        TreeMap<Integer, Long> msrs = new TreeMap<>(s.msrs());
        msrs.put(STAR, (long) KERNEL_DATA << 48 | (long) KERNEL_CODE << 32);
        msrs.put(LSTAR, (long) ENTRY);
        msrs.put(FMASK, 0L);
        return new CpuState(
                s.cpuid(),
                GeneralRegisters.of(new long[GeneralRegisters.COUNT]),
                KERNEL,
                2,
                new SegmentRegisters(data, code, data, data, data, data, none, task, empty, empty),
                new ControlRegisters(0x8001_0033L, 0, TABLES, 0x620, 0, 0x501, s.control().xcr0()),
                s.debug(),
                s.tsc(),
                msrs,
                s.xsave(),
                CpuState.Events.NONE);
    }
}
