package io.queztl.emulator.bytecode;

import static java.lang.constant.ConstantDescs.CD_boolean;
import static java.lang.constant.ConstantDescs.CD_int;
import static java.lang.constant.ConstantDescs.CD_long;
import static java.lang.constant.ConstantDescs.CD_void;

import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.mmu.TranslatedAccess;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.Label;
import java.lang.constant.ClassDesc;
import java.lang.constant.MethodTypeDesc;

/**
 * The form that C1 is quick with: as little code as can be. The CPU has all registers at any time;
 * a local is only a copy that saves a load, until the next call. Flags are left as what they are a
 * function of ({@link LazyFlags}). Memory accesses, calls and exits are calls of static methods,
 * which get the number of the instruction for the case that it faults.
 */
final class PlainEmitter extends Emitter {
    private static final ClassDesc ACCESS_CLASS = ClassDesc.of(TranslatedAccess.class.getName());
    private static final MethodTypeDesc LOAD =
            MethodTypeDesc.of(CD_long, CPU_CLASS, CD_long, CD_int);
    private static final MethodTypeDesc STORE =
            MethodTypeDesc.of(CD_boolean, CPU_CLASS, CD_long, CD_long, CD_int);
    private static final MethodTypeDesc PUSH =
            MethodTypeDesc.of(CD_boolean, CPU_CLASS, CD_long, CD_int);
    private static final MethodTypeDesc POP = MethodTypeDesc.of(CD_long, CPU_CLASS, CD_int);
    private static final MethodTypeDesc CALL =
            MethodTypeDesc.of(CD_int, CPU_CLASS, REGION_CLASS, CD_int, CD_long);
    private static final MethodTypeDesc CALL_TO =
            MethodTypeDesc.of(CD_int, CPU_CLASS, REGION_CLASS, CD_int, CD_long, CD_long);
    private static final MethodTypeDesc RET =
            MethodTypeDesc.of(CD_int, CPU_CLASS, REGION_CLASS, CD_int, CD_long, CD_int);
    private static final MethodTypeDesc GENERAL_CALL =
            MethodTypeDesc.of(CD_boolean, CPU_CLASS, REGION_CLASS, CD_int, CD_long);

    PlainEmitter(CodeBuilder b, Plan plan) {
        super(b, plan);
    }

    @Override
    void enter(Part p) {}

    @Override
    void begin(Part p) {
        if (!p.continues) {
            available = 0;
        }
    }

    @Override
    void count(int instructions) {
        b.aload(CPU).dup().getfield(CPU_CLASS, "instructions", CD_long);
        b.ldc((long) instructions).ladd().putfield(CPU_CLASS, "instructions", CD_long);
    }

    @Override
    void mark(Insn i) {}

    @Override
    void arriveAt(Part to) {}

    @Override
    void rarely(Label target) {
        b.ifne(target);
    }

    @Override
    Label spill() {
        return leaveLabel();
    }

    @Override
    void flushCount() {}

    @Override
    void showAll() {}

    // ---- registers

    @Override
    void fromCpu(int r) {
        super.fromCpu(r);
        b.dup2().lstore(GENERAL + 2 * r);
        available |= 1L << r;
    }

    @Override
    void wrote(long registers) {
        available |= registers;
        toCpu(Long.numberOfTrailingZeros(registers));
    }

    /** After a call: no local's value is worth preserving across it. */
    private void forgetAll() {
        available = 0;
    }

    // ---- flags

    @Override
    void writeFlags() {
        b.aload(CPU);
        b.invokestatic(LAZY_FLAGS, "settle", MethodTypeDesc.of(CD_void, CPU_CLASS));
        forgetAll();
    }

    @Override
    void readFlags() {
        forgetAll();
    }

    private void remember(String field, int local) {
        b.aload(CPU).lload(local).putfield(CPU_CLASS, field, CD_long);
    }

    private void operation(int op) {
        b.aload(CPU).loadConstant(op).putfield(CPU_CLASS, "flagOp", CD_int);
    }

    @Override
    void setArithmetic(boolean subtraction, int size) {
        if (flagsSeen()) {
            remember("flagFirst", FIRST);
            remember("flagSecond", SECOND);
            operation((subtraction ? LazyFlags.SUB : LazyFlags.ADD) | size);
        }
    }

    @Override
    void setLogic(int size) {
        if (flagsSeen()) {
            remember("flagFirst", RESULT);
            operation(LazyFlags.LOGIC | size);
        }
    }

    @Override
    void setShift(String carry, int count, int size) {
        if (flagsSeen()) {
            remember("flagFirst", FIRST);
            b.aload(CPU).ldc((long) count).putfield(CPU_CLASS, "flagSecond", CD_long);
            int op =
                    switch (carry) {
                        case "shlCarry" -> LazyFlags.SHL;
                        case "shrCarry" -> LazyFlags.SHR;
                        default -> LazyFlags.SAR;
                    };
            operation(op | size);
        }
    }

    @Override
    void setCount(boolean up, int size) {
        if (flagsSeen()) {
            remember("flagCounted", FLAG_RESULT);
            b.aload(CPU).dup().getfield(CPU_CLASS, "flagOp", CD_int);
            b.loadConstant(LazyFlags.BASE).iand();
            b.loadConstant((up ? LazyFlags.INC : LazyFlags.DEC) | size << 8).ior();
            b.putfield(CPU_CLASS, "flagOp", CD_int);
        }
    }

    @Override
    void setBit() {
        if (flagsSeen()) {
            b.aload(CPU).lload(FIRST);
            b.invokestatic(LAZY_FLAGS, "bit", MethodTypeDesc.of(CD_void, CPU_CLASS, CD_long));
            forgetAll();
        }
    }

    @Override
    void jumpOnWords(int condition, Label target) {
        b.aload(CPU).loadConstant(condition >> 1);
        b.invokestatic(LAZY_FLAGS, "condition", MethodTypeDesc.of(CD_boolean, CPU_CLASS, CD_int));
        forgetAll();
        if ((condition & 1) != 0) {
            b.ifeq(target);
        } else {
            b.ifne(target);
        }
    }

    // ---- memory

    @Override
    void load(Runnable address, int size) {
        load("load", address, size);
    }

    private void load(String name, Runnable address, int size) {
        b.aload(CPU);
        address.run();
        b.loadConstant(at()).invokestatic(ACCESS_CLASS, name + size * 8, LOAD);
        forgetAll();
    }

    @Override
    void store(Runnable address, int size, Runnable value) {
        b.aload(CPU);
        address.run();
        value.run();
        b.loadConstant(at()).invokestatic(ACCESS_CLASS, "store" + size * 8, STORE);
        b.istore(CODE_WRITTEN);
        forgetAll();
    }

    @Override
    void loadForUpdate(Insn i) {
        address(i);
        b.lstore(ADDRESS);
        load("loadForUpdate", () -> b.lload(ADDRESS), i.size);
        b.lstore(FIRST);
    }

    @Override
    void update(int size) {
        store(() -> b.lload(ADDRESS), size, () -> b.lload(RESULT));
    }

    @Override
    void push() {
        b.aload(CPU).lload(VALUE).loadConstant(at());
        b.invokestatic(REGION_CLASS, "push", PUSH).istore(CODE_WRITTEN);
        forgetAll();
    }

    @Override
    void pop() {
        b.aload(CPU).loadConstant(at()).invokestatic(REGION_CLASS, "pop", POP).lstore(VALUE);
        forgetAll();
    }

    @Override
    void leaveIfCodeWritten() {
        b.iload(CODE_WRITTEN).ifne(exitBehind());
    }

    // ---- semantics called as they are

    private void call(String name) {
        b.aload(CPU).aload(THIS).loadConstant(at()).lload(PAGE);
        b.invokestatic(REGION_CLASS, name, GENERAL_CALL);
        forgetAll();
    }

    @Override
    void general(Insn i) {
        call("general");
        b.ifne(exitBehind());
    }

    @Override
    void generalOrLeave(Insn i) {
        Label out = b.newLabel();
        call("generalAtEnd");
        b.ifne(out);
        later(() -> {
            b.labelBinding(out);
            b.loadConstant(Region.LEFT).ireturn();
        });
        continueAt(part.next());
    }

    @Override
    void generalJump(Insn i) {
        b.aload(CPU).aload(THIS).loadConstant(computedExit()).lload(PAGE);
        b.invokestatic(REGION_CLASS, "generalJump", CALL).ireturn();
    }

    @Override
    void show(boolean flags) {
        noteAt();
        if (flags) {
            writeFlags();
        }
    }

    @Override
    void called(int register, long vectors) {
        forgetAll();
    }

    // ---- calls

    @Override
    void call(Insn i) {
        call(i, part.target());
        b.invokestatic(REGION_CLASS, "call", CALL);
        behindCall();
    }

    @Override
    void callIndirect(Insn i) {
        call(i, 0);
        b.lload(RIP).invokestatic(REGION_CLASS, "callTo", CALL_TO);
        behindCall();
    }

    private void call(Insn i, int target) {
        b.aload(CPU).aload(THIS).loadConstant(calls.size()).lload(PAGE);
        calls.add(new CallSite(target, part.distance + i.end, at()));
    }

    private void behindCall() {
        Label out = b.newLabel();
        b.dup().istore(OUTCOME).ifne(out);
        later(() -> {
            b.labelBinding(out);
            b.iload(OUTCOME).ireturn();
        });
        forgetAll();
        continueAt(part.next());
    }

    @Override
    void ret(Insn i) {
        boolean more = i.row.semantics.equals("Branch.retImmediate");
        b.aload(CPU).aload(THIS).loadConstant(at()).lload(PAGE);
        b.loadConstant(8 + (more ? (int) i.immediate & 0xffff : 0));
        b.invokestatic(REGION_CLASS, "ret", RET).ireturn();
    }

    @Override
    void join(long registers) {
        available = registers;
    }
}
