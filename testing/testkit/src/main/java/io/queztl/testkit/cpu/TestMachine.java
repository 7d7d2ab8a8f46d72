package io.queztl.testkit.cpu;

import io.queztl.machine.bus.Bus;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.GeneralRegisters;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.VmParameters;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.time.TimerThread;
import io.queztl.machine.time.VmClock;
import io.queztl.testkit.vector.Vector;
import io.queztl.testkit.vector.VectorMachine;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;

/**
 * A machine for {@link AcceleratorContract}: that of {@link VectorMachine} in 64-bit mode at CPL 0,
 * with more memory, time and devices. The first GiB is mapped one to one.
 */
final class TestMachine implements AutoCloseable {
    static final long RAM = 32 << 20;

    /** From here to the end of the RAM is nothing. */
    static final long FREE = 4 << 20;

    /** No RAM is here. */
    static final long DEVICE = 128 << 20;

    private static final long LARGE_PAGES = 0x12000;
    private static final int CODE = 0x1000;
    private static final long HANDLERS = 0x6000;
    private static final Vector START =
            Vector.parse("vector start\nmode long\ncpl 0\ncode F4").getFirst();

    final GuestMemory memory;
    final Bus mmio = new Bus();
    final Bus ports = new Bus();
    final VmCpus cpus;
    private final TimerThread timers = new TimerThread(new VmClock());
    private final List<VcpuRunner> runners = new ArrayList<>();

    TestMachine(Accelerator accelerator, int count) {
        this(accelerator, count, accelerator.cpuModels().getLast());
    }

    TestMachine(Accelerator accelerator, int count, CpuModel model) {
        this(accelerator, count, model, RAM);
    }

    /** A machine that boots with {@link #RAM}, and can plug the rest. */
    TestMachine(Accelerator accelerator, int count, CpuModel model, long allBytes) {
        memory = new GuestMemory(allBytes);
        memory.bootBytes(RAM);
        cpus = accelerator.create(new VmParameters(memory, mmio, ports, timers, count, model));
        VectorMachine.tables(memory, START);
        for (long page = 1; page < 512; page++) {
            memory.write64(LARGE_PAGES + 8 * page, page << 21 | 0x87);
        }
    }

    /** Makes the virtual address {@link #DEVICE} that of 2 MiB at a guest-physical one. */
    void mapAtDevice(long guestPhysical) {
        memory.write64(LARGE_PAGES + 8 * (DEVICE >> 21), guestPhysical | 0x87);
    }

    Vcpu vcpu(int index) {
        return cpus.vcpus().get(index);
    }

    /** Starts a vCPU on machine code, with all registers 0 except its stack pointer. */
    void start(int index, String code) {
        start(index, code, new long[GeneralRegisters.COUNT]);
    }

    /** Starts a vCPU with initial values for the general registers that are not 0. */
    void start(int index, String code, long[] registers) {
        long address = FREE - (index + 1L) * CODE;
        memory.write(address, HexFormat.of().parseHex(code));
        CpuState state = VectorMachine.initial(START, vcpu(index).state());
        long[] all = registers.clone();
        all[4] = address + CODE;
        vcpu(index).restore(state.with(GeneralRegisters.of(all), address, 2));
    }

    /** Replaces the handler of an interrupt, and of the next ones if it has over 16 bytes. */
    void handler(int vector, String code) {
        memory.write(HANDLERS + 16L * vector, HexFormat.of().parseHex(code));
    }

    /** Runs a vCPU on a thread of its own. */
    VcpuRunner run(int index) {
        VcpuRunner runner = new VcpuRunner(vcpu(index));
        runners.add(runner);
        return runner;
    }

    @Override
    public void close() {
        runners.forEach(VcpuRunner::close);
        cpus.close();
        timers.close();
        memory.close();
    }
}
