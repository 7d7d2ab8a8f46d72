package io.queztl.emulator.bytecode;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.decode.Insn;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.Label;

/** What ends a part: branches, calls, returns, and rows that the interpreter ends a block with. */
final class ControlRows {
    private final Emitter e;
    private final CodeBuilder b;

    ControlRows(Emitter e) {
        this.e = e;
        this.b = e.b;
    }

    void emit(Insn i) {
        if (!Control.known(i)) {
            if (Control.passing(i)) {
                e.generalOrLeave(i);
            } else {
                e.generalJump(i);
            }
            return;
        }
        switch (i.row.semantics) {
            case "Branch.jmp" -> e.continueAt(e.part.target());
            case "Branch.jmpIndirect" -> {
                e.operand(i, 0);
                b.lstore(Emitter.RIP);
                e.jumpIndirect();
            }
            case "Branch.call" -> e.call(i);
            case "Branch.callIndirect" -> {
                e.operand(i, 0);
                b.lstore(Emitter.RIP);
                e.callIndirect(i);
            }
            case "Branch.ret", "Branch.retImmediate" -> e.ret(i);
            case "Branch.jcxz" -> {
                e.register(Cpu.RCX, i.addressSize);
                b.lconst_0().lcmp().ifeq(e.branchTarget(e.part.target()));
                e.continueAt(e.part.next());
            }
            case "Branch.loop" -> {
                e.register(Cpu.RCX, i.addressSize);
                b.lconst_1().lsub();
                e.setRegister(Cpu.RCX, i.addressSize);
                e.register(Cpu.RCX, i.addressSize);
                b.lconst_0().lcmp().ifne(e.branchTarget(e.part.target()));
                e.continueAt(e.part.next());
            }
            default -> {
                Label taken = e.branchTarget(e.part.target());
                new Conditions(e).jump(Control.condition(i), taken);
                e.continueAt(e.part.next());
            }
        }
    }
}
