package io.queztl.emulator.bytecode;

import static java.lang.constant.ConstantDescs.CD_boolean;
import static java.lang.constant.ConstantDescs.CD_int;
import static java.lang.constant.ConstantDescs.CD_long;
import static java.lang.constant.ConstantDescs.CD_void;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.cpu.GuestException;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.ops.Shift;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.Label;
import java.lang.constant.ClassDesc;
import java.lang.constant.MethodTypeDesc;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Emits the form that C2 compiles well: registers, flags and vectors stay in locals across parts,
 * and nothing is written to the CPU until it can be observed. An unusual case ends the region
 * ({@link #unusual}), and the interpreter runs the instruction. The reason is that C2 keeps no
 * value in a register in a loop that contains a call, however rare, and each call that writes
 * registers back ends many live ranges, on which C2 spends seconds or gives up. Memory is accessed
 * through {@link io.queztl.emulator.mmu.RawMemory}, which has nothing to inline, because C2 stops
 * inlining in long methods.
 */
final class HotEmitter extends Emitter {
    private static final ClassDesc ENTRY_CLASS = ClassDesc.of(RegionEntry.class.getName());
    private static final ClassDesc EXCEPTION_CLASS = ClassDesc.of(GuestException.class.getName());
    private static final ClassDesc SHIFT_CLASS = ClassDesc.of(Shift.class.getName());
    private static final ClassDesc ODDS = ClassDesc.of(Odds.class.getName());
    private static final MethodTypeDesc CALLEE =
            MethodTypeDesc.of(ENTRY_CLASS, CPU_CLASS, REGION_CLASS, CD_int, CD_long);
    private static final MethodTypeDesc JUMP_TO_RIP =
            MethodTypeDesc.of(CD_int, CPU_CLASS, REGION_CLASS, CD_int);
    private static final MethodTypeDesc CARRY =
            MethodTypeDesc.of(CD_long, CD_long, CD_long, CD_long, CD_int);
    private static final MethodTypeDesc CONDITION =
            MethodTypeDesc.of(CD_boolean, CD_long, CD_long, CD_int);

    private static final int COUNT = FORM;
    static final int READ_TLB = FORM + 1;
    static final int WRITE_TLB = FORM + 2;
    static final int VECTORS = FORM + 3;

    /** The entry of a called region. */
    private static final int CALLED = FORM + 4;

    // What the carry word is made of, if it is not made yet.
    private static final int CARRY_FIRST = FORM + 6;
    private static final int CARRY_SECOND = FORM + 8;
    private static final int CARRY_RESULT = FORM + 10;
    private static final int CARRY_KIND = FORM + 12;

    /** The local of the first lane of vector register 0; eight a register. */
    static final int LANES = FORM + 14;

    /** Locals from this index on are available as scratch space. */
    static final int FREE = LANES + 16 * 8;

    /** How the carry word is had: it is in {@link #FLAG_CARRY}. */
    private static final int WORD = 0;

    /** It is known at run time only. */
    static final int DYNAMIC = -1;

    private final Label returned;
    private final Map<Spill, Label> spills = new LinkedHashMap<>();

    /** {@link #unusual()} of the instruction at work, once something has asked for it. */
    private @Nullable Label unusual;

    /** What the CPU does not have. */
    private record Spill(long dirty, int carry) {}

    /** Registers in locals that the CPU does not have yet. */
    private long dirty;

    /** How the carry word is had: {@link #WORD}, {@link #DYNAMIC}, or as {@link Flags#carry}. */
    private int carry;

    /** The CPU has the flags of now. */
    private boolean flagsShown;

    /** Whether SSE and AVX instructions are known to be allowed, as bits 0 and 1. */
    private int checked;

    final HotMemory memory;
    final VectorLocals lanes;

    HotEmitter(CodeBuilder b, Plan plan) {
        super(b, plan);
        memory = new HotMemory(this);
        lanes = new VectorLocals(b, plan);
        returned = b.newLabel();
    }

    // ---- the method

    @Override
    void method() {
        super.method();
        spills();
        returned();
    }

    @Override
    void prologue() {
        super.prologue();
        b.iconst_0().istore(COUNT);
        b.aload(CPU).getfield(CPU_CLASS, "vec", LONGS).astore(VECTORS);
        b.lconst_0().lstore(CARRY_FIRST).lconst_0().lstore(CARRY_SECOND);
        b.lconst_0().lstore(CARRY_RESULT).iconst_0().istore(CARRY_KIND);
        reload();
    }

    @Override
    void enter(Part p) {
        available = 0;
        dirty = 0;
        carry = WORD;
        load(p.available);
        arriveAt(p);
    }

    @Override
    void begin(Part p) {
        available = p.available;
        dirty = p.dirty;
        carry = p.carry == Part.NOT_TOLD ? WORD : p.carry;
        checked = 0;
        flagsShown = false;
    }

    @Override
    void count(int instructions) {
        b.iinc(COUNT, instructions);
    }

    @Override
    void flushCount() {
        b.aload(CPU).dup().getfield(CPU_CLASS, "instructions", CD_long);
        b.iload(COUNT).i2l().ladd().putfield(CPU_CLASS, "instructions", CD_long);
    }

    @Override
    void mark(Insn i) {
        obtain(plan.needed(i));
        unusual = null;
    }

    @Override
    boolean emit(Insn i) {
        return new LaneRows(this).emit(i) || super.emit(i);
    }

    /** Has registers in locals. */
    private void obtain(long registers) {
        long missing = registers & ~available;
        load(missing);
        available |= missing;
    }

    /** The CPU has the registers; takes the flags from it. */
    private void reload() {
        available = 0;
        dirty = 0;
        checked = 0;
        readFlags();
        b.aload(CPU).getfield(CPU_CLASS, "mem", MMU_CLASS).astore(OBJECT);
        b.aload(OBJECT).getfield(MMU_CLASS, "readTlb", LONGS).astore(READ_TLB);
        b.aload(OBJECT).getfield(MMU_CLASS, "writeTlb", LONGS).astore(WRITE_TLB);
        if (plan.floating) {
            new LaneRows(this).askMode();
        }
    }

    @Override
    void later(Runnable stub) {
        long dirty = this.dirty;
        int carry = this.carry;
        boolean flagsShown = this.flagsShown;
        super.later(() -> {
            this.dirty = dirty;
            this.carry = carry;
            this.flagsShown = flagsShown;
            stub.run();
        });
    }

    // ---- registers

    private void load(long registers) {
        for (int r = 0; r < 16; r++) {
            if ((registers >> r & 1) != 0) {
                fromCpu(r);
                b.lstore(GENERAL + 2 * r);
            }
        }
        lanes.load(registers);
    }

    @Override
    void wrote(long registers) {
        available |= registers;
        dirty |= registers;
    }

    @Override
    void forget(long registers) {
        super.forget(registers);
        dirty &= ~registers;
    }

    @Override
    void join(long registers) {
        // All ways have the registers that an instruction needs in locals.
    }

    /** Before an SSE instruction: it may be forbidden. */
    void checkSse() {
        if ((checked & 1) == 0) {
            checked |= 1;
            b.aload(CPU).getfield(CPU_CLASS, "sseTrap", CD_int);
            rarely(unusual());
        }
    }

    /** Before an AVX instruction: it may be forbidden. */
    void checkAvx() {
        if ((checked & 2) == 0) {
            checked |= 2;
            b.aload(CPU).invokevirtual(CPU_CLASS, "avxForbidden", MethodTypeDesc.of(CD_boolean));
            rarely(unusual());
        }
    }

    /** Puts changed registers into the CPU. */
    private void writeBack() {
        writeBack(dirty);
        dirty = 0;
    }

    private void writeBack(long registers) {
        for (int r = 0; r < 16; r++) {
            if ((registers >> r & 1) != 0) {
                toCpu(r);
            }
        }
        lanes.store(registers);
    }

    // ---- flags

    @Override
    void writeFlags() {
        b.aload(CPU).lload(FLAG_RESULT).putfield(CPU_CLASS, "flagResult", CD_long);
        b.aload(CPU);
        carryWord();
        b.putfield(CPU_CLASS, "flagCarry", CD_long);
    }

    @Override
    void readFlags() {
        Label lazy = b.newLabel();
        Label words = b.newLabel();
        b.aload(CPU).getfield(CPU_CLASS, "flagOp", CD_int);
        rarely(lazy);
        b.labelBinding(words);
        later(() -> {
            b.labelBinding(lazy);
            b.aload(CPU);
            b.invokestatic(LAZY_FLAGS, "settle", MethodTypeDesc.of(CD_void, CPU_CLASS));
            b.goto_(words);
        });
        b.aload(CPU).getfield(CPU_CLASS, "flagResult", CD_long).lstore(FLAG_RESULT);
        b.aload(CPU).getfield(CPU_CLASS, "flagCarry", CD_long);
        setCarryWord();
    }

    @Override
    void resultWord(int size) {
        super.resultWord(size);
        flagsShown = false;
    }

    /** Pushes the carry word. */
    private void carryWord() {
        if (carry == WORD) {
            b.lload(FLAG_CARRY);
            return;
        }
        b.lload(CARRY_FIRST).lload(CARRY_SECOND).lload(CARRY_RESULT);
        if (carry == DYNAMIC) {
            b.lload(FLAG_CARRY).iload(CARRY_KIND);
            b.invokestatic(
                    REGION_CLASS,
                    "carry",
                    MethodTypeDesc.of(CD_long, CD_long, CD_long, CD_long, CD_long, CD_int));
        } else {
            b.loadConstant(carry >> 1);
            b.invokestatic(REGION_CLASS, (carry & 1) != 0 ? "subCarry" : "addCarry", CARRY);
        }
    }

    /** Pops the carry word. */
    void setCarryWord() {
        b.lstore(FLAG_CARRY);
        carry = WORD;
        flagsShown = false;
    }

    /** Pushes CF as 0 or 1. */
    void pushCarry() {
        carryWord();
        b.bipush(63).lushr();
    }

    @Override
    void setArithmetic(boolean subtraction, int size) {
        b.lload(FIRST).lstore(CARRY_FIRST);
        b.lload(SECOND).lstore(CARRY_SECOND);
        b.lload(RESULT).lstore(CARRY_RESULT);
        carry = size << 1 | (subtraction ? 1 : 0);
        flagsShown = false;
    }

    @Override
    void setLogic(int size) {
        b.lconst_0();
        setCarryWord();
    }

    @Override
    void setShift(String function, int count, int size) {
        if (flagsSeen()) {
            b.lload(FIRST).loadConstant(count).lload(RESULT).loadConstant(size);
            b.invokestatic(
                    SHIFT_CLASS,
                    function,
                    MethodTypeDesc.of(CD_long, CD_long, CD_int, CD_long, CD_int));
            setCarryWord();
        }
    }

    @Override
    void setCount(boolean up, int size) {
        if (flagsSeen()) {
            carryWord();
            b.lload(FLAG_RESULT).loadConstant(size);
            b.invokestatic(
                    FLAGS_CLASS,
                    up ? "incCarry" : "decCarry",
                    MethodTypeDesc.of(CD_long, CD_long, CD_long, CD_int));
            setCarryWord();
        }
    }

    @Override
    void setBit() {
        if (flagsSeen()) {
            carryWord();
            b.lload(FIRST);
            b.invokestatic(FLAGS_CLASS, "withCf", MethodTypeDesc.of(CD_long, CD_long, CD_long));
            setCarryWord();
        }
    }

    /** The carry word after a rotation whose result is in {@link #RESULT}. */
    void setRotation(String function, int size) {
        if (flagsSeen()) {
            carryWord();
            b.lload(RESULT).loadConstant(size);
            b.invokestatic(
                    SHIFT_CLASS, function, MethodTypeDesc.of(CD_long, CD_long, CD_long, CD_int));
            setCarryWord();
        }
    }

    /** The carry word after a multiplication of the operands. */
    void setProduct(ClassDesc owner, int size) {
        if (flagsSeen()) {
            carryWord();
            b.lload(FIRST).lload(SECOND).loadConstant(size);
            b.invokestatic(
                    owner,
                    "imulCarry",
                    MethodTypeDesc.of(CD_long, CD_long, CD_long, CD_long, CD_int));
            setCarryWord();
        }
    }

    @Override
    void jumpOnWords(int condition, Label target) {
        b.lload(FLAG_RESULT);
        carryWord();
        b.loadConstant(condition >> 1).invokestatic(FLAGS_CLASS, "condition", CONDITION);
        if ((condition & 1) != 0) {
            b.ifeq(target);
        } else {
            b.ifne(target);
        }
    }

    // ---- going on

    @Override
    void arriveAt(Part to) {
        obtain(to.available);
        long lost = dirty & ~to.available;
        plan.bring(to, dirty, lost, to.flagsSeenOnEntry ? carry : Part.NOT_TOLD);
        writeBack(lost);
        dirty &= ~lost;
        if (to.carry == DYNAMIC && carry != DYNAMIC) {
            b.loadConstant(carry).istore(CARRY_KIND);
        }
    }

    @Override
    void rarely(Label target) {
        b.invokestatic(ODDS, "mostlyZero", MethodTypeDesc.of(CD_boolean, CD_int));
        b.ifeq(target);
    }

    /** Jumps if the long on the stack is 0, which is rare. */
    void rarelyZero(Label target) {
        b.invokestatic(ODDS, "mostlySet", MethodTypeDesc.of(CD_boolean, CD_long));
        b.ifeq(target);
    }

    /**
     * Where the region is left for the interpreter to run the instruction at work, of which nothing
     * is done yet, and those behind it in its block.
     */
    Label unusual() {
        Label l = unusual;
        if (l == null) {
            Insn i = part.insns[index];
            l = exit(Exit.Kind.UNUSUAL, part.distance + i.offset, part.insns.length - index);
            unusual = l;
        }
        return l;
    }

    @Override
    Label spill() {
        return spills.computeIfAbsent(new Spill(dirty, carry), s -> b.newLabel());
    }

    private void spills() {
        spills.forEach((s, l) -> {
            b.labelBinding(l);
            carry = s.carry;
            writeBack(s.dirty);
            writeFlags();
            b.goto_(leaveLabel());
        });
    }

    @Override
    void showAll() {
        writeBack();
        writeFlags();
        flushCount();
    }

    @Override
    void ret(Insn i) {
        load(() -> register(Cpu.RSP), 8);
        b.lstore(RIP);
        canonical(i);
        boolean more = i.row.semantics.equals("Branch.retImmediate");
        moveStack(8 + (more ? i.immediate & 0xffff : 0));
        writeBack();
        writeFlags();
        b.goto_(returned);
    }

    private void returned() {
        b.labelBinding(returned);
        b.aload(CPU).lload(RIP).putfield(CPU_CLASS, "rip", CD_long);
        flushCount();
        b.loadConstant(Region.RETURNED).ireturn();
    }

    /** An address that may not be canonical: the interpreter's own way finds out. */
    private void canonical(Insn i) {
        Label odd = b.newLabel();
        b.lload(RIP).bipush(16).lshl().bipush(16).lshr();
        b.lload(RIP).lcmp().ifne(odd);
        later(() -> {
            b.labelBinding(odd);
            generalJump(i);
        });
    }

    @Override
    void leaveIfCodeWritten() {
        // Stores to code are not as usual.
    }

    // ---- memory

    @Override
    void load(Runnable address, int size) {
        memory.load(address, size);
    }

    @Override
    void store(Runnable address, int size, Runnable value) {
        memory.store(address, size, value);
    }

    @Override
    void loadForUpdate(Insn i) {
        memory.loadForUpdate(() -> address(i), i.size);
    }

    @Override
    void update(int size) {
        memory.update(size);
    }

    @Override
    void push() {
        register(Cpu.RSP);
        b.ldc(8L).lsub().lstore(ADDRESS);
        store(() -> b.lload(ADDRESS), 8, () -> b.lload(VALUE));
        b.lload(ADDRESS);
        setRegister(Cpu.RSP);
    }

    @Override
    void pop() {
        load(() -> register(Cpu.RSP), 8);
        b.lstore(VALUE);
        moveStack(8);
    }

    private void moveStack(long bytes) {
        register(Cpu.RSP);
        b.ldc(bytes).ladd();
        setRegister(Cpu.RSP);
    }

    // ---- semantics called as they are

    @Override
    void show(boolean flags) {
        noteAt();
        flushCount();
        b.iconst_0().istore(COUNT);
        writeBack();
        if (!flagsShown) {
            writeFlags();
            flagsShown = true;
        }
    }

    @Override
    void called(int register, long vectors) {
        if (register >= 0) {
            forget(1L << (register >= 20 ? register - 20 : register));
        }
        forget(vectors);
    }

    /** Runs the executor of an instruction; locals are stale afterwards. */
    private void run(Insn i) {
        show(true);
        blockRip();
        if (i.row.end) {
            b.aload(CPU);
            rip(part.distance + i.end);
            b.putfield(CPU_CLASS, "rip", CD_long);
        }
        pushInsn();
        b.astore(OBJECT);
        b.aload(OBJECT).getfield(INSN_CLASS, "exec", EXEC_CLASS);
        b.aload(CPU).aload(OBJECT);
        b.invokeinterface(EXEC_CLASS, "exec", MethodTypeDesc.of(CD_void, CPU_CLASS, INSN_CLASS));
    }

    @Override
    void general(Insn i) {
        run(i);
        reload();
        // It may have written to the code of this region.
        Label l = exitBehind();
        pushValid();
        b.ifeq(l);
    }

    @Override
    void generalOrLeave(Insn i) {
        run(i);
        Label out = b.newLabel();
        b.aload(CPU).getfield(CPU_CLASS, "rip", CD_long);
        rip(part.distance + i.end);
        b.lcmp().ifne(out);
        b.aload(CPU).getfield(CPU_CLASS, "attention", CD_int).ifne(out);
        pushValid();
        b.ifeq(out);
        later(() -> {
            b.labelBinding(out);
            b.loadConstant(Region.LEFT).ireturn();
        });
        reload();
        continueAt(part.next());
    }

    @Override
    void generalJump(Insn i) {
        run(i);
        b.aload(CPU).aload(THIS).loadConstant(computedExit());
        b.invokestatic(REGION_CLASS, "jumpToRip", JUMP_TO_RIP).ireturn();
    }

    // ---- calls

    @Override
    void call(Insn i) {
        rip(part.target());
        b.lstore(RIP);
        callRip(i);
    }

    @Override
    void callIndirect(Insn i) {
        canonical(i);
        callRip(i);
    }

    /** Calls the region at the address in {@link #RIP}, and continues after the call. */
    private void callRip(Insn i) {
        int behind = part.distance + i.end;
        int n = calls.size();
        calls.add(new CallSite(0, behind, at()));
        rip(behind);
        b.lstore(VALUE);
        push();
        writeBack();
        writeFlags();
        b.aload(CPU).lload(RIP).putfield(CPU_CLASS, "rip", CD_long);
        flushCount();
        b.iconst_0().istore(COUNT);
        Label slow = b.newLabel();
        Label odd = b.newLabel();
        Label back = b.newLabel();
        Label start = b.newLabel();
        Label end = b.newLabel();
        Label fault = b.newLabel();
        b.aload(CPU).aload(THIS).loadConstant(n).lload(RIP);
        b.invokestatic(REGION_CLASS, "callee", CALLEE).astore(CALLED);
        b.aload(CALLED).ifnull(slow);
        b.aload(CPU).getfield(CPU_CLASS, "rip", CD_long).lstore(RIP);
        b.labelBinding(start);
        b.aload(CALLED).getfield(ENTRY_CLASS, "region", REGION_CLASS);
        b.aload(CPU).aload(CALLED).getfield(ENTRY_CLASS, "index", CD_int);
        b.lload(RIP).aload(CALLED).getfield(ENTRY_CLASS, "distance", CD_int).i2l().lsub();
        b.invokevirtual(REGION_CLASS, "run", RUN);
        b.labelBinding(end);
        b.dup().istore(OUTCOME);
        rarely(odd);
        b.aload(CPU).getfield(CPU_CLASS, "rip", CD_long);
        rip(behind);
        b.lcmp();
        rarely(odd);
        pushValid();
        b.ifeq(odd);
        b.aload(CPU).dup().getfield(CPU_CLASS, "depth", CD_int);
        b.iconst_1().isub().putfield(CPU_CLASS, "depth", CD_int);
        b.aload(CPU).aload(THIS).putfield(CPU_CLASS, "running", REGION_CLASS);
        b.labelBinding(back);
        b.exceptionCatch(start, end, fault, EXCEPTION_CLASS);
        later(() -> {
            b.labelBinding(fault);
            b.pop().aload(CPU).aload(CALLED).lload(RIP);
            b.invokestatic(
                    REGION_CLASS,
                    "faultOf",
                    MethodTypeDesc.of(CD_int, CPU_CLASS, ENTRY_CLASS, CD_long));
            b.istore(OUTCOME).goto_(odd);
            b.labelBinding(slow);
            b.loadConstant(Region.LEFT).istore(OUTCOME);
            b.labelBinding(odd);
            b.aload(CPU).aload(THIS).aload(CALLED).iload(OUTCOME);
            b.lload(GENERAL + 2 * Cpu.RSP);
            rip(behind);
            b.lload(PAGE);
            b.invokestatic(
                    REGION_CLASS,
                    "afterCall",
                    MethodTypeDesc.of(
                            CD_int,
                            CPU_CLASS,
                            REGION_CLASS,
                            ENTRY_CLASS,
                            CD_int,
                            CD_long,
                            CD_long,
                            CD_long));
            b.dup().istore(OUTCOME).ifeq(back);
            b.iload(OUTCOME).ireturn();
        });
        reload();
        continueAt(part.next());
    }
}
