package io.queztl.emulator.mmu;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;

/** What a vCPU reads and writes at guest-physical addresses without RAM: devices, its own APIC. */
final class DeviceAccess {
    private final Cpu c;

    DeviceAccess(Cpu c) {
        this.c = c;
    }

    private boolean isLocalApic(long physical) {
        long apic = c.interrupts.apicBase();
        return (physical & Mmu.PAGE) == (apic & Mmu.PAGE) && (apic & 0xC00) == 0x800;
    }

    private void note() {
        c.counters.devices++;
        Journal j = c.mem.journal;
        if (j != null) {
            j.device();
        }
    }

    long read(long physical, int size) {
        note();
        if (isLocalApic(physical)) {
            return c.interrupts.readRegister((int) physical & 0xfff, size) & Flags.mask(size);
        }
        return c.readDevice(c.shared.mmio, physical, size);
    }

    void write(long physical, int size, long value) {
        note();
        value &= Flags.mask(size);
        if (isLocalApic(physical)) {
            c.interrupts.writeRegister((int) physical & 0xfff, size, value);
        } else {
            c.writeDevice(c.shared.mmio, physical, size, value);
        }
    }
}
