package io.queztl.emulator.ops;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.CpuidTable;
import io.queztl.machine.cpu.CpuTrait;

/**
 * The MSRs that control speculation, which a guest has seen if it began under KVM (SDM volume 4;
 * APM volume 2, 3.2.9). The software CPU stores their values for the guest's return to KVM, and
 * does nothing else with them.
 */
final class SpeculationMsrs {
    private static final int SPEC_CTRL = 0x48, PRED_CMD = 0x49, FLUSH_CMD = 0x10b, TSX_CTRL = 0x122;
    private static final int VIRT_SPEC_CTRL = 0xc001_011f;

    private SpeculationMsrs() {}

    /** Whether the CPU has the MSR, and it holds a value. */
    static boolean isReadable(Cpu c, int msr) {
        CpuidTable cpuid = c.cpuid;
        return switch (msr) {
            case SPEC_CTRL ->
                    cpuid.has(CpuTrait.SPEC_CTRL)
                            || cpuid.has(CpuTrait.STIBP)
                            || cpuid.has(CpuTrait.SSBD)
                            || cpuid.has(CpuTrait.AMD_IBRS)
                            || cpuid.has(CpuTrait.AMD_STIBP)
                            || cpuid.has(CpuTrait.AMD_SSBD);
            case CpuTrait.CAPABILITIES_MSR, TSX_CTRL -> cpuid.has(CpuTrait.ARCH_CAPABILITIES);
            case VIRT_SPEC_CTRL -> cpuid.has(CpuTrait.VIRT_SSBD);
            default -> false;
        };
    }

    /** Returns false if the CPU has no such MSR, or it is read-only. */
    static boolean write(Cpu c, int msr, long value) {
        CpuidTable cpuid = c.cpuid;
        if (msr == PRED_CMD) {
            return cpuid.has(CpuTrait.SPEC_CTRL)
                    || cpuid.has(CpuTrait.AMD_IBPB)
                    || cpuid.has(CpuTrait.SBPB);
        }
        if (msr == FLUSH_CMD) {
            return cpuid.has(CpuTrait.FLUSH_L1D);
        }
        if (msr == CpuTrait.CAPABILITIES_MSR || !isReadable(c, msr)) {
            return false;
        }
        c.msrs.others.put(msr, value);
        return true;
    }
}
