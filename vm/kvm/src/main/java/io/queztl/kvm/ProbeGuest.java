package io.queztl.kvm;

import io.queztl.linux.LinuxException;
import io.queztl.machine.bus.Bus;
import io.queztl.machine.bus.BusDevice;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.AcceleratorException;
import io.queztl.machine.cpu.ControlRegisters;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.GeneralRegisters;
import io.queztl.machine.cpu.SegmentRegisters;
import io.queztl.machine.cpu.SegmentState;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.VcpuExit;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.VmParameters;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.time.Timers;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A VM for one step of the {@link SelfTest}. Its first vCPU starts in 64-bit mode at CPL 0, and
 * ends by {@link #REPORT} or by a fault, for which there is no handler. Its linear addresses:
 *
 * <pre>
 *   0 to 2 MiB   the RAM
 *   2 to 4 MiB   the RAM again, read-only
 *   4 to 6 MiB   the highest physical addresses; a device answers in the last page
 * </pre>
 */
final class ProbeGuest implements AutoCloseable {
    /** Where the first vCPU starts, and where programs keep their data. */
    static final int CODE = 0x1000, DATA = 0x7000;

    /** Add this to an address in RAM for a read-only page. */
    static final int READ_ONLY = 2 << 20;

    /** What the device returns. */
    static final int DEVICE_VALUE = 0x5eed_1e55;

    static final int KERNEL_CODE = 0x08, KERNEL_DATA = 0x10;

    /** The one vector that has a handler, which reports 0. */
    static final int VECTOR = 0x40;

    /** {@code out 0x10, eax; l: hlt; jmp l} */
    static final String REPORT = "e710f4ebfd";

    /** SYSCALL's target, with {@link #REPORT}. */
    private static final int SYSTEM_CALL = 0x2000;

    /** With {@code xor eax, eax} and {@link #REPORT}. */
    private static final int HANDLER = 0x2100;

    /** Where the operand of LGDT is. */
    private static final int GDT_POINTER = 0x7300;

    private static final int RAM = 2 << 20, PAGE = 4096;
    private static final int GDT = 0x3000, IDT = 0x4000, STACK = 0x6000, TABLES = 0x10000;
    private static final int PORT = 0x10;
    private static final int STAR = 0xc000_0081, LSTAR = 0xc000_0082, FMASK = 0xc000_0084;
    private static final long OSXSAVE = 1 << 18;

    /** AMD's CPUs before Zen reserve the 12 GiB below 1 TiB for HyperTransport. */
    private static final long HYPERTRANSPORT = 0xfd_0000_0000L;

    private static final long POLL_NANOS = 100_000;

    final GuestMemory memory;
    final VmCpus cpus;

    private final Duration patience;
    private final Consumer<String> errors;
    private final List<Thread> threads = new ArrayList<>();
    private volatile boolean stopping;
    private volatile boolean ended;
    private volatile @Nullable Integer reported;

    /**
     * Creates the VM.
     *
     * @param patience how long each wait may take
     * @param errors receives the accelerator's reason if a vCPU cannot continue, on that vCPU's
     *     thread
     */
    ProbeGuest(
            Accelerator accelerator,
            CpuModel model,
            int count,
            Timers timers,
            Duration patience,
            Consumer<String> errors) {
        this.errors = errors;
        this.patience = patience;
        long top = 1L << model.identity().physicalBits();
        top = top == 1L << 40 ? HYPERTRANSPORT : top;
        Bus ports = new Bus();
        Bus mmio = new Bus();
        Device device = new Device();
        ports.add(PORT, Integer.BYTES, device);
        mmio.add(top - PAGE, PAGE, device);
        memory = new GuestMemory(RAM);
        try {
            cpus = accelerator.create(new VmParameters(memory, mmio, ports, timers, count, model));
        } catch (RuntimeException e) {
            memory.close();
            throw e;
        }
        writeTables(top);
    }

    private final class Device implements BusDevice {
        @Override
        public long read(long offset, int size) {
            return DEVICE_VALUE;
        }

        @Override
        public void write(long offset, int size, long value) {
            reported = (int) value;
            stopping = true;
            first().kick();
        }
    }

    private void writeTables(long top) {
        memory.write64(TABLES, TABLES + PAGE | 7);
        memory.write64(TABLES + PAGE, TABLES + 2 * PAGE | 7);
        memory.write64(TABLES + 2 * PAGE, 0x87);
        memory.write64(TABLES + 2 * PAGE + 8, 0x81);
        memory.write64(TABLES + 2 * PAGE + 16, top - RAM | 0x83);
        memory.write64(GDT + KERNEL_CODE, 0x00af_9b00_0000_ffffL);
        memory.write64(GDT + KERNEL_DATA, 0x00cf_9300_0000_ffffL);
        memory.write64(GDT + 0x18, 0x00cf_9b00_0000_ffffL); // 32-bit code
        memory.write64(GDT_POINTER, (long) GDT << 16 | 0x1f);
        memory.write64(IDT + 16 * VECTOR, 0x8e00L << 32 | KERNEL_CODE << 16 | HANDLER);
        write(SYSTEM_CALL, REPORT);
        write(HANDLER, "31c0" + REPORT);
    }

    /** Writes machine code. */
    void write(int address, String hex) {
        memory.write(address, HexFormat.of().parseHex(hex));
    }

    Vcpu first() {
        return cpus.vcpus().getFirst();
    }

    /** Runs all vCPUs, the first from an address. */
    void start(long rip) {
        CpuState s = first().state();
        SegmentState code = new SegmentState(KERNEL_CODE, 0, -1, 0xa09b);
        SegmentState data = new SegmentState(KERNEL_DATA, 0, -1, 0xc093);
        SegmentState task = new SegmentState(0, 0, 0xffff, 0x8b);
        SegmentState none = new SegmentState(0, 0, 0, 0);
        TreeMap<Integer, Long> msrs = new TreeMap<>(s.msrs());
        msrs.put(STAR, (long) KERNEL_DATA << 48 | (long) KERNEL_CODE << 32);
        msrs.put(LSTAR, (long) SYSTEM_CALL);
        msrs.put(FMASK, 0L);
        long[] general = new long[GeneralRegisters.COUNT];
        general[4] = STACK;
        long cr4 = 0x620 | (Feature.of(s.cpuid()).contains(Feature.XSAVE) ? OSXSAVE : 0);
        resume(
                new CpuState(
                        s.cpuid(),
                        GeneralRegisters.of(general),
                        rip,
                        2,
                        new SegmentRegisters(
                                data,
                                code,
                                data,
                                data,
                                data,
                                data,
                                none,
                                task,
                                new SegmentRegisters.Table(GDT, 0x1f),
                                new SegmentRegisters.Table(IDT, PAGE - 1)),
                        new ControlRegisters(
                                0x8001_0033L, 0, TABLES, cr4, 0, 0x501, s.control().xcr0()),
                        s.debug(),
                        s.tsc(),
                        msrs,
                        s.xsave(),
                        CpuState.Events.NONE));
    }

    /** Continues a guest that has stopped in another VM. */
    void continueFrom(ProbeGuest other, CpuState state) {
        MemorySegment.copy(other.memory.ram(), 0, memory.ram(), 0, RAM);
        resume(state);
    }

    private void resume(CpuState state) {
        first().restore(state);
        for (Vcpu vcpu : cpus.vcpus()) {
            threads.add(
                    Thread.ofPlatform().daemon().name("queztl-self-test").start(() -> run(vcpu)));
        }
    }

    private void run(Vcpu vcpu) {
        try {
            while (!stopping) {
                VcpuExit exit = vcpu.run();
                if (exit instanceof VcpuExit.Halted) {
                    LockSupport.parkNanos(POLL_NANOS);
                } else if (exit instanceof VcpuExit.Failure(String reason)) {
                    errors.accept(reason);
                    return;
                } else if (!(exit instanceof VcpuExit.Kicked)) {
                    return;
                }
            }
        } catch (LinuxException | AcceleratorException e) {
            errors.accept(String.valueOf(e.getMessage()));
        } finally {
            ended = true;
        }
    }

    /** Waits until a condition holds or a vCPU has stopped, and returns the condition. */
    boolean await(BooleanSupplier condition) throws TimeoutException {
        long start = System.nanoTime();
        while (!ended && !condition.getAsBoolean()) {
            if (System.nanoTime() - start > patience.toNanos()) {
                throw new TimeoutException();
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        return condition.getAsBoolean();
    }

    /** Waits for the guest's end, and returns whether it has reported this value. */
    boolean reports(int value) throws TimeoutException {
        boolean _ = await(() -> false);
        Integer actual = reported;
        return actual != null && actual == value;
    }

    /** Kicks the vCPUs, and waits until their threads have ended. */
    void stop() throws TimeoutException {
        stopping = true;
        cpus.vcpus().forEach(Vcpu::kick);
        try {
            for (Thread thread : threads) {
                if (!thread.join(patience)) {
                    throw new TimeoutException();
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new TimeoutException();
        }
    }

    /** If a vCPU cannot be stopped, the VM is left to the end of the process. */
    @Override
    public void close() throws TimeoutException {
        stop();
        cpus.close();
        memory.close();
    }
}
