package io.queztl.emulator.interpret;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.cpu.HostFlags;
import io.queztl.emulator.decode.Insn;

/**
 * Notes the flags that a round of the lock-step check leaves undefined (SDM volume 1, appendix A).
 * The interpreter gives them AMD's values and machine code the host's, so on another vendor's host
 * they may differ.
 */
final class VendorFlags {
    private static final int OF = Flags.OF, SF = Flags.SF, AF = Flags.AF, PF = Flags.PF;

    private final boolean differ;
    private int undefined;
    private boolean exported;

    VendorFlags(Cpu c) {
        differ = c.shared.hostCode != null && !HostFlags.isLikeAmd();
    }

    /** Begins a round. */
    void clear() {
        undefined = 0;
        exported = false;
    }

    /** Notes the next instruction of the round. */
    void note(Insn i) {
        if (!differ) {
            return;
        }
        String name = i.row.mnemonic;
        exported |=
                undefined != 0
                        && (name.startsWith("PUSHF")
                                || name.startsWith("INT")
                                || name.equals("LAHF")
                                || name.equals("SYSCALL"));
        undefined |=
                switch (name) {
                    case "SHL", "SAL", "SHR", "SAR", "SHLD", "SHRD" ->
                            OF | AF | (i.size < 4 ? Flags.CF : 0);
                    case "ROL", "ROR", "RCL", "RCR" -> OF;
                    case "MUL", "IMUL" -> SF | Flags.ZF | AF | PF;
                    case "DIV", "IDIV" -> Flags.ARITHMETIC;
                    case "BSF", "BSR" -> Flags.ARITHMETIC & ~Flags.ZF;
                    case "BT", "BTS", "BTR", "BTC", "TZCNT", "LZCNT" -> OF | SF | AF | PF;
                    case "ANDN", "BLSI", "BLSMSK", "BLSR", "BZHI" -> AF | PF;
                    case "BEXTR" -> SF | AF | PF;
                    default -> 0;
                };
    }

    /** Returns the bits of RFLAGS that may differ at the end of the round. */
    int undefined() {
        return undefined;
    }

    /** Whether the round may have copied such bits into a register or into memory. */
    boolean areExported() {
        return exported;
    }
}
