package io.queztl.emulator;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.CpuidTable;
import io.queztl.emulator.cpu.Shared;
import io.queztl.machine.bus.Bus;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.time.VmClock;

/** A CPU by itself, for tests of what single instructions do. */
public final class SingleCpu {
    private SingleCpu() {}

    /** Makes one with all features, no devices and no interrupts. */
    public static Cpu with(GuestMemory memory) {
        return new Cpu(
                0,
                new Shared(memory, new Bus(), 1),
                new Bus(),
                new QuietInterrupts(),
                new VmClock(),
                CpuidTable.max());
    }
}
