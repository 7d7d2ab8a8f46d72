package io.queztl.emulator.ops;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.svm.GuestMode;
import io.queztl.emulator.svm.SavedRegisters;

/**
 * The instructions of AMD's SVM (APM volume 3): by them a guest runs guests of its own. The address
 * of a control block is in RAX.
 */
public final class Virtualization {
    /** EFER.SVME. */
    private static final int ENABLED = 1 << 12;

    private Virtualization() {}

    private static void check(Cpu c) {
        // A hypervisor that lets its guest have them would need three worlds.
        if ((c.efer & ENABLED) == 0 || !c.protectedMode || c.guest != null) {
            throw c.ud();
        }
        ControlRegisters.requireSupervisor(c);
    }

    private static long block(Cpu c, Insn i) {
        check(c);
        long address = Moves.truncate(c.r[Cpu.RAX], i.addressSize);
        if ((address & 4095) != 0 || !c.shared.memory.isRam(address, 4096)) {
            throw c.gp(0);
        }
        return address;
    }

    /** VMRUN: the next instruction is the guest's; the one after this is for when it has left. */
    public static void vmrun(Cpu c, Insn i) {
        GuestMode.enter(c, block(c, i));
    }

    /** VMLOAD. */
    public static void vmload(Cpu c, Insn i) {
        SavedRegisters.load(c, block(c, i));
    }

    /** VMSAVE. */
    public static void vmsave(Cpu c, Insn i) {
        SavedRegisters.save(c, block(c, i));
    }

    /** STGI. */
    public static void stgi(Cpu c, Insn i) {
        check(c);
        c.gif = true;
        c.attend(Cpu.ATTENTION_INTERRUPT);
    }

    /** CLGI. */
    public static void clgi(Cpu c, Insn i) {
        check(c);
        c.gif = false;
    }

    /** INVLPGA: drops all that is known of guests, and not the one page. */
    public static void invlpga(Cpu c, Insn i) {
        check(c);
        c.innerSpace = null;
    }
}
