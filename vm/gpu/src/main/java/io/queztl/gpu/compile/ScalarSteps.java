package io.queztl.gpu.compile;

import io.queztl.gpu.compile.Operand.Immediate;
import io.queztl.gpu.compile.Operand.Register;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;

/** Integer operations in general registers. They may use rax and rcx. */
record ScalarSteps(Steps steps, Assembler code) {
    private static final int RAX = Assembler.RAX;
    private static final int RCX = Assembler.RCX;

    static boolean computes(Node node) {
        return !node.wide && node.op.compareTo(Op.ADD) >= 0 && node.op.compareTo(Op.SELECT) <= 0;
    }

    static boolean compares(Op op) {
        return op == Op.EQUAL || op == Op.LESS || op == Op.UNSIGNED_LESS;
    }

    /** The processor's condition for a comparison, or for the choice of a minimum or maximum. */
    static int condition(Op op) {
        return switch (op) {
            case EQUAL -> Assembler.EQUAL;
            case LESS, MAX -> Assembler.LESS;
            case MIN -> Assembler.NOT_LESS;
            case UNSIGNED_MIN -> Assembler.NOT_BELOW;
            default -> Assembler.BELOW;
        };
    }

    Virtual apply(Op op, Virtual... in) {
        Virtual zero = steps.scalar(0);
        if (op == Op.ADD && (in[0] == zero || in[1] == zero)) {
            return in[0] == zero ? in[1] : in[0];
        }
        if (op == Op.SHL && in[0] == zero) {
            return zero;
        }
        return steps.value(false, Steps.ANY, (result, x) -> emit(op, result, x), in);
    }

    /** Sets the flags for a branch. */
    void compare(Virtual a, Virtual b) {
        steps.effect(Step.Kind.EFFECT, Steps.ANY, (_, x) -> compare(x[0], x[1]), a, b);
    }

    private void compare(Operand a, Operand b) {
        code.arithmetic(Assembler.CMP, inRegister(a, RAX), b);
    }

    private int inRegister(Operand operand, int scratch) {
        if (operand instanceof Register(int number)) {
            return number;
        }
        code.move(scratch, operand);
        return scratch;
    }

    private void emit(Op op, int result, Operand[] in) {
        Register target = new Register(result);
        boolean swap = op.commutative() && in[1].equals(target);
        Operand a = in[swap ? 1 : 0];
        Operand b = in[swap ? 0 : 1];
        int work = b.equals(target) || op == Op.SELECT ? RAX : result;
        if (compares(op)) {
            compare(a, b);
            code.scalar(0x0f90 | condition(op), 0, new Register(RAX)); // setcc
            code.scalar(0x0fb6, result, new Register(RAX)); // movzx
            code.scalar(0xf7, 3, target); // neg
            return;
        }
        code.move(work, op == Op.SELECT ? b : a);
        switch (op) {
            case ADD -> code.arithmetic(Assembler.ADD, work, b);
            case SUB -> code.arithmetic(Assembler.SUB, work, b);
            case AND -> code.arithmetic(Assembler.AND, work, b);
            case OR -> code.arithmetic(Assembler.OR, work, b);
            case XOR -> code.arithmetic(Assembler.XOR, work, b);
            case MUL -> code.multiply(work, b);
            case MUL_HIGH -> {
                code.scalar64(0x0faf, work, new Register(inRegister(b, RCX))); // imul
                code.scalar64(0xc1, 5, new Register(work)); // shr
                code.emit(32);
            }
            case SHL -> shift(4, work, b);
            case SHR -> shift(5, work, b);
            case SAR -> shift(7, work, b);
            case ROTATE -> shift(0, work, b);
            case SELECT -> {
                code.arithmetic(Assembler.CMP, inRegister(a, RCX), new Immediate(0));
                moveIf(Assembler.EQUAL, work, in[2]);
            }
            default -> {
                code.arithmetic(Assembler.CMP, work, b);
                moveIf(condition(op), work, b);
            }
        }
        code.move(result, new Register(work));
    }

    private void moveIf(int condition, int register, Operand source) {
        code.scalar(0x0f40 | condition, register, new Register(inRegister(source, RCX)));
    }

    private void shift(int kind, int register, Operand count) {
        if (count instanceof Immediate(int value)) {
            code.scalar(0xc1, kind, new Register(register));
            code.emit(value & 31);
        } else {
            code.move(RCX, count);
            code.scalar(0xd3, kind, new Register(register));
        }
    }
}
