package io.queztl.emulator.ops;

import static io.queztl.machine.cpu.Feature.Register.EAX;
import static io.queztl.machine.cpu.Feature.Register.EBX;
import static io.queztl.machine.cpu.Feature.Register.ECX;
import static io.queztl.machine.cpu.Feature.Register.EDX;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.decode.Insn;
import io.queztl.machine.cpu.CpuidLeaf;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.XsaveLayout;

/** CPUID: the vCPU's table, and the bits in it that follow what the guest does. */
public final class Cpuid {
    private static final int OSXSAVE = 1 << 27, APIC = 1 << 9;
    private static final int CR4_OSXSAVE = 1 << 18;
    private static final int APIC_ENABLED = 1 << 11;

    private Cpuid() {}

    /** CPUID. */
    public static void cpuid(Cpu c, Insn i) {
        int[] out = new int[4];
        leaf(c, (int) c.r[Cpu.RAX], (int) c.r[Cpu.RCX], out);
        c.r[Cpu.RAX] = out[EAX] & 0xffff_ffffL;
        c.r[Cpu.RBX] = out[EBX] & 0xffff_ffffL;
        c.r[Cpu.RCX] = out[ECX] & 0xffff_ffffL;
        c.r[Cpu.RDX] = out[EDX] & 0xffff_ffffL;
        if (c.shared.unseenWrites) {
            // The serializing instruction that programs use before they run new code.
            c.attend(Cpu.ATTENTION_FETCHES);
        }
    }

    /** Puts EAX, EBX, ECX and EDX of a leaf into {@code out}, which must be zero. */
    public static void leaf(Cpu c, int leaf, int subleaf, int[] out) {
        CpuidLeaf found = c.cpuid.find(leaf, subleaf);
        if (found != null) {
            for (int register = EAX; register <= EDX; register++) {
                out[register] = found.result(register);
            }
        }
        switch (leaf) {
            case 1 -> {
                out[ECX] = out[ECX] & ~OSXSAVE | ((c.cr4 & CR4_OSXSAVE) != 0 ? OSXSAVE : 0);
                out[EDX] &= apic(c);
            }
            case 0x8000_0001 -> out[EDX] &= apic(c);
            case 0x4000_0001 -> out[EAX] = StealTime.offer(c, out[EAX]);
            case 0xb -> {
                // Behind the last level, too.
                out[ECX] = out[ECX] & ~0xff | subleaf & 0xff;
                out[EDX] = c.shared.topology.apicId(c.index);
            }
            case 0xd -> {
                if (subleaf == 0 && found != null) {
                    out[EBX] = XsaveLayout.standardSize(c.xcr0);
                } else if (subleaf == 1 && c.has(Feature.XSAVEC)) {
                    out[EBX] = XsaveLayout.compactedSize(c.xcr0);
                }
            }
            default -> {}
        }
    }

    /** A mask without the bit of the local APIC if that is off. */
    private static int apic(Cpu c) {
        return (c.interrupts.apicBase() & APIC_ENABLED) != 0 ? -1 : ~APIC;
    }

    /** Family, model and stepping, as they are in RDX after reset. */
    static int signature(Cpu c) {
        CpuidLeaf leaf = c.cpuid.find(1, 0);
        return leaf == null ? 0 : leaf.eax();
    }
}
