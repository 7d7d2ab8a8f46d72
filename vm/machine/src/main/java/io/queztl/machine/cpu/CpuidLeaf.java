package io.queztl.machine.cpu;

import java.util.List;

/**
 * What CPUID answers a vCPU for one leaf (SDM volume 2, CPUID; APM volume 3, appendix E). Bits that
 * follow what the guest does are as the accelerator finds them: OSXSAVE, whether the local APIC is
 * on, sizes by XCR0.
 *
 * @param leaf EAX before
 * @param subleaf ECX before; 0 where it does not matter
 * @param eax EAX after
 * @param ebx EBX after
 * @param ecx ECX after
 * @param edx EDX after
 */
public record CpuidLeaf(int leaf, int subleaf, int eax, int ebx, int ecx, int edx) {
    /** Whether the answer depends on ECX. */
    public static boolean hasSubleaves(int leaf) {
        return switch (leaf) {
            case 4, 7, 0xb, 0xd, 0xf, 0x10, 0x12, 0x14, 0x17, 0x18, 0x1d, 0x1e, 0x1f -> true;
            case 0x20, 0x23, 0x24, 0x8000_001d, 0x8000_0020, 0x8000_0026 -> true;
            default -> false;
        };
    }

    /** Returns one result of a leaf in a list; 0 if the list does not have the leaf. */
    public static int result(List<CpuidLeaf> leaves, int leaf, int subleaf, int register) {
        for (CpuidLeaf each : leaves) {
            if (each.leaf == leaf && each.subleaf == subleaf) {
                return each.result(register);
            }
        }
        return 0;
    }

    /** One of the results, by its number in {@link Feature.Register}. */
    public int result(int register) {
        return switch (register) {
            case Feature.Register.EAX -> eax;
            case Feature.Register.EBX -> ebx;
            case Feature.Register.ECX -> ecx;
            default -> edx;
        };
    }
}
