package io.queztl.emulator.ops;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.machine.cpu.CpuIdentity;
import io.queztl.machine.cpu.Feature;

/**
 * KVM's steal time (Linux Documentation/virt/kvm/x86/msr.rst), of which only the flag "preempted"
 * is written. As under KVM, a halted vCPU has it. Linux then runs a woken thread on the waker's
 * vCPU if the waker is about to sleep, which takes less than half the time of waking another vCPU.
 *
 * <p>The flag is only a hint. So the feature is not in the CPUID of a saved state, and a guest that
 * has used it can continue on a CPU without it.
 */
public final class StealTime {
    /** MSR_KVM_STEAL_TIME: the guest-physical address of the record; bit 0 enables it. */
    static final int MSR = 0x4b56_4d03;

    private static final int RECORD_BYTES = 64, PREEMPTED = 16;
    private static final long ENABLED = 1, RESERVED = RECORD_BYTES - 2;

    private StealTime() {}

    /** Returns KVM's paravirtual features of a vCPU, given those of its CPUID table. */
    static int offer(Cpu c, int features) {
        boolean useful =
                c.shared.topology.cpus() > 1
                        && c.remote == null
                        && (features & CpuIdentity.PV_UNHALT) != 0;
        return useful ? features | 1 << Feature.KVM_STEAL_TIME.bit : features;
    }

    /** Writes the MSR; returns false for #GP(0). */
    static boolean write(Cpu c, long value) {
        if ((value & RESERVED) != 0) {
            return false;
        }
        c.msrs.stealTime = value;
        return true;
    }

    /** Sets or clears the flag, on the vCPU's own thread. */
    public static void markHalted(Cpu c, boolean halted) {
        long record = c.msrs.stealTime & ~ENABLED;
        if (record != c.msrs.stealTime
                && c.remote == null
                && c.shared.memory.isRam(record, RECORD_BYTES)) {
            c.shared.memory.write32(record + PREEMPTED, halted ? 1 : 0);
        }
    }
}
