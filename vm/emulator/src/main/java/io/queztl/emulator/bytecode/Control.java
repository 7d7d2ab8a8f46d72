package io.queztl.emulator.bytecode;

import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.decode.Row;
import java.util.Set;

/** Determines which instructions end a part, and how a region continues after them. */
final class Control {
    // What a row does to the flow of control: bits of Row.flow.
    private static final int ASKED = 1,
            COUNTED = 2,
            CALL = 4,
            JUMP = 8,
            OTHER = 16,
            PASSING_ROW = 32;

    /**
     * Instructions that end a block only for the interpreter's sake. A region continues after them
     * if nothing needs attention and RIP is the next instruction.
     */
    private static final Set<String> PASSING =
            Set.of(
                    "ControlRegisters.cli",
                    "ControlRegisters.sti",
                    "ControlRegisters.clac",
                    "ControlRegisters.stac",
                    "ControlRegisters.clts",
                    "ControlRegisters.movFromControl",
                    "Hints.serialize",
                    "SystemCalls.swapgs",
                    "SystemCalls.wrfsbase",
                    "SystemCalls.wrgsbase",
                    "Stack.popf",
                    "MsrAccess.rdmsr",
                    "MsrAccess.wrmsr");

    private Control() {}

    private static int flow(Insn i) {
        int f = i.row.flow;
        if (f == 0) {
            f = ASKED | flow(i.row);
            i.row.flow = f;
        }
        return f;
    }

    private static int flow(Row row) {
        String s = row.semantics;
        boolean passing =
                row.end
                        && (PASSING.contains(s)
                                || s.startsWith("Strings.")
                                || s.startsWith("InOut."));
        return switch (s) {
            case "Branch.loop", "Branch.jcxz" -> COUNTED | OTHER;
            case "Branch.loope", "Branch.loopne" -> COUNTED;
            case "Branch.call" -> CALL | JUMP;
            case "Branch.callIndirect" -> CALL | OTHER;
            case "Branch.jmp" -> JUMP;
            case "Branch.jmpIndirect", "Branch.ret", "Branch.retImmediate" -> OTHER;
            default -> passing ? PASSING_ROW : 0;
        };
    }

    /** Condition code 0–15 of a Jcc, SETcc or CMOVcc, or -1. */
    static int condition(Insn i) {
        return i.row.condition;
    }

    static boolean conditionalJump(Insn i) {
        return i.row.condition >= 0 && i.row.end;
    }

    /** LOOP, LOOPE, LOOPNE, JRCXZ. */
    static boolean countedJump(Insn i) {
        return (flow(i) & COUNTED) != 0;
    }

    static boolean call(Insn i) {
        return (flow(i) & CALL) != 0;
    }

    /** Branches with a displacement. */
    static boolean direct(Insn i) {
        return known(i) && (conditionalJump(i) || (flow(i) & (COUNTED | JUMP)) != 0);
    }

    /** True for branches that translated code makes itself. */
    static boolean known(Insn i) {
        int whole = i.mode64 ? 8 : 4;
        return i.operandSize == whole && (conditionalJump(i) || (flow(i) & (JUMP | OTHER)) != 0);
    }

    /** True for an {@code end} row after which a region may continue. */
    static boolean passing(Insn i) {
        return (flow(i) & PASSING_ROW) != 0;
    }

    /** True if the instruction after may come next. */
    static boolean fallsThrough(Insn i) {
        return !i.row.end
                || known(i) && (conditionalJump(i) || countedJump(i) || call(i))
                || passing(i);
    }
}
