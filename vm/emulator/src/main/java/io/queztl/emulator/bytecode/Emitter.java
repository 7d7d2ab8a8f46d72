package io.queztl.emulator.bytecode;

import static java.lang.constant.ConstantDescs.CD_Object;
import static java.lang.constant.ConstantDescs.CD_boolean;
import static java.lang.constant.ConstantDescs.CD_int;
import static java.lang.constant.ConstantDescs.CD_long;
import static java.lang.constant.ConstantDescs.CD_void;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.decode.Operand;
import io.queztl.emulator.jvm.HotSpot;
import io.queztl.emulator.mmu.Mmu;
import io.queztl.emulator.mmu.RawMemory;
import io.queztl.emulator.ops.Semantics;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.Label;
import java.lang.classfile.instruction.SwitchCase;
import java.lang.constant.ClassDesc;
import java.lang.constant.MethodTypeDesc;
import java.util.ArrayList;
import java.util.List;

/**
 * The frame of a region's method: what lives in which Java local, how operands are had, and where
 * execution goes. The two forms of a region differ in what they leave in the CPU and when: {@link
 * PlainEmitter}, {@link HotEmitter}.
 */
abstract class Emitter {
    static final ClassDesc CPU_CLASS = ClassDesc.of(Cpu.class.getName());
    static final ClassDesc MMU_CLASS = ClassDesc.of(Mmu.class.getName());
    static final ClassDesc INSN_CLASS = ClassDesc.of(Insn.class.getName());
    static final ClassDesc REGION_CLASS = ClassDesc.of(Region.class.getName());
    static final ClassDesc FLAGS_CLASS = ClassDesc.of(Flags.class.getName());
    static final ClassDesc LAZY_FLAGS = ClassDesc.of(LazyFlags.class.getName());
    static final ClassDesc EXEC_CLASS =
            ClassDesc.of(Semantics.class.getName()).nested(Semantics.Exec.class.getSimpleName());
    static final ClassDesc LONGS = CD_long.arrayType();

    /** What raw accesses go through. */
    static final ClassDesc RAW =
            HotSpot.INTERNALS
                    ? ClassDesc.of("jdk.internal.misc.Unsafe")
                    : ClassDesc.of(RawMemory.class.getName());

    /** {@link Region#run}. */
    static final MethodTypeDesc RUN = MethodTypeDesc.of(CD_int, CPU_CLASS, CD_int, CD_long);

    private static final MethodTypeDesc JUMP =
            MethodTypeDesc.of(CD_int, CPU_CLASS, REGION_CLASS, CD_int, CD_long);
    private static final MethodTypeDesc JUMP_TO =
            MethodTypeDesc.of(CD_int, CPU_CLASS, REGION_CLASS, CD_int, CD_long, CD_long);

    // Java locals. The first four are the method's own.
    static final int THIS = 0;
    static final int CPU = 1;
    static final int ENTRY = 2;
    static final int PAGE = 3;
    static final int REGISTERS = 5;

    /** An object on its way. */
    static final int OBJECT = 6;

    /** What raw accesses go through. */
    static final int ACCESS = 7;

    /** Number of the exit that is taken. */
    private static final int EXIT = 8;

    static final int OUTCOME = 9;
    static final int GENERAL = 10;
    static final int FLAG_RESULT = 42;
    static final int FLAG_CARRY = 44;

    /** Operands of the last instruction that set flags, zero-extended. */
    static final int FIRST = 46;

    static final int SECOND = 48;

    /** Its result, not cut to size. */
    static final int RESULT = 50;

    static final int ADDRESS = 52;
    static final int VALUE = 54;
    static final int RIP = 56;
    static final int CODE_WRITTEN = 58;

    /** Locals from here on are free for the two forms. */
    static final int FORM = 60;

    final CodeBuilder b;
    final Plan plan;
    final List<Exit> exits = new ArrayList<>();
    final List<CallSite> calls = new ArrayList<>();
    private final Label leave;
    private final List<Runnable> stubs = new ArrayList<>();

    // The instruction at work.
    Part part;
    int index;
    FlagUse.Source source = FlagUse.Source.WORDS;

    /** Operand size of the instruction that {@link #source} speaks of. */
    int flagSize = 8;

    /** Registers whose locals hold the guest's values, as {@link RegisterUse} has them. */
    long available;

    Emitter(CodeBuilder b, Plan plan) {
        this.b = b;
        this.plan = plan;
        this.part = plan.entry;
        leave = b.newLabel();
    }

    static Emitter of(CodeBuilder b, Plan plan) {
        return plan.hot ? new HotEmitter(b, plan) : new PlainEmitter(b, plan);
    }

    // ---- the method

    void method() {
        warmUp();
        prologue();
        for (Part p : plan.parts) {
            p.label = b.newLabel();
        }
        enter();
        for (Part p : plan.parts) {
            part(p);
        }
        for (int k = 0; k < stubs.size(); k++) {
            stubs.get(k).run();
        }
        leave();
    }

    /** Without a CPU it returns at once: see {@link Region#warmUp}. */
    private void warmUp() {
        Label real = b.newLabel();
        b.aload(CPU).ifnonnull(real);
        for (int k = HotSpot.available() ? Region.WARM_UP_NOPS : 0; k < Region.WARM_UP_NOPS; k++) {
            b.nop();
        }
        b.loadConstant(Region.LEFT).ireturn();
        b.labelBinding(real);
    }

    /** Gets what the whole method uses into locals. */
    void prologue() {
        b.aload(CPU).getfield(CPU_CLASS, "r", LONGS).astore(REGISTERS);
        if (HotSpot.INTERNALS) {
            b.invokestatic(RAW, "getUnsafe", MethodTypeDesc.of(RAW));
        } else {
            b.getstatic(RAW, "HOST", RAW);
        }
        b.astore(ACCESS);
    }

    /** Goes to the part that the region is entered at. */
    private void enter() {
        List<SwitchCase> cases = new ArrayList<>();
        for (int k = 1; k < plan.entries.size(); k++) {
            cases.add(SwitchCase.of(k, b.newLabel()));
        }
        Label first = b.newLabel();
        if (!cases.isEmpty()) {
            b.iload(ENTRY).tableswitch(1, cases.size(), first, cases);
        }
        for (int k = 0; k < plan.entries.size(); k++) {
            Part p = plan.entries.get(k);
            b.labelBinding(k == 0 ? first : cases.get(k - 1).target());
            enter(p);
            b.goto_(label(p));
        }
    }

    /** Execution comes to a part from outside. */
    abstract void enter(Part p);

    static Label label(Part p) {
        Label l = p.label;
        if (l == null) {
            throw new IllegalStateException("part without label");
        }
        return l;
    }

    private void part(Part p) {
        part = p;
        if (!p.continues) {
            source = FlagUse.Source.WORDS;
        }
        begin(p);
        b.labelBinding(label(p));
        count(p.insns.length);
        for (index = 0; index < p.insns.length; index++) {
            Insn i = p.insns[index];
            if (index == p.insns.length - 1 && i.row.end) {
                mark(i);
                new ControlRows(this).emit(i);
                return;
            }
            instruction(i);
        }
        index = p.insns.length - 1;
        continueAt(p.next());
    }

    /** What is where when a part begins. */
    abstract void begin(Part p);

    abstract void count(int instructions);

    private void instruction(Insn i) {
        mark(i);
        if (!emit(i)) {
            general(i);
        }
        if (FlagUse.effect(i) != FlagUse.Effect.NONE && Control.condition(i) < 0) {
            flagSize = i.size;
        }
        source = FlagUse.after(i, source, plan.hot);
    }

    /** Before an instruction. */
    abstract void mark(Insn i);

    /** Emits an instruction that does not end a part, or returns false. */
    boolean emit(Insn i) {
        return new IntegerRows(this).emit(i)
                || new VectorRows(this).emit(i)
                || new CallRows(this).emit(i);
    }

    boolean flagsSeen() {
        return part.flagsSeen[index];
    }

    /** Number of the instruction in the region. */
    int at() {
        return part.first + index;
    }

    // ---- going on

    /** Goes to a part of the region, or leaves towards it; nothing is on the stack. */
    void continueAt(int distance) {
        Part to = plan.at(distance);
        if (to == null) {
            b.goto_(exit(Exit.Kind.LINKED, distance, 0));
            return;
        }
        arriveAt(to);
        if (to.distance <= part.distance) {
            attention(distance);
        } else if (to.distance == part.next() && plan.after(part) == to) {
            return;
        }
        b.goto_(label(to));
    }

    /** Before execution goes to a part: it finds what it counts on. */
    abstract void arriveAt(Part to);

    /** Where a taken forward or backward branch goes. */
    Label branchTarget(int distance) {
        Part to = plan.at(distance);
        if (to == null) {
            return exit(Exit.Kind.LINKED, distance, 0);
        }
        arriveAt(to);
        if (to.distance > part.distance) {
            return label(to);
        }
        Label l = b.newLabel();
        later(() -> {
            b.labelBinding(l);
            attention(distance);
            b.goto_(label(to));
        });
        return l;
    }

    /** Jumps if the int on the stack is not 0, which is rare. */
    abstract void rarely(Label target);

    /** Leaves if something needs attention. */
    private void attention(int distance) {
        Label go = exit(Exit.Kind.LEFT, distance, 0);
        b.aload(CPU).getfield(CPU_CLASS, "attention", CD_int);
        rarely(go);
    }

    /** A stub that leaves with RIP at a distance from the entry's page. */
    Label exit(Exit.Kind kind, int distance, int notDone) {
        Label l = b.newLabel();
        int n = exits.size();
        exits.add(new Exit(kind, distance, notDone, at()));
        Label to = spill();
        later(() -> {
            b.labelBinding(l);
            b.loadConstant(n).istore(EXIT);
            b.goto_(to);
        });
        return l;
    }

    /** Where exits go that leave the CPU behind by what it is behind by now. */
    abstract Label spill();

    /** What {@link #spill} of a CPU that has everything is. */
    Label leaveLabel() {
        return leave;
    }

    private void leave() {
        b.labelBinding(leave);
        flushCount();
        b.aload(CPU).aload(THIS).iload(EXIT).lload(PAGE);
        b.invokestatic(REGION_CLASS, "jump", JUMP).ireturn();
    }

    /** The CPU gets to know how many instructions were done. */
    abstract void flushCount();

    /** Goes to the address in {@link #RIP}, which may be that of a part. */
    void jumpIndirect() {
        List<Part> inside = plan.targets(part);
        if (!inside.isEmpty()) {
            Label outside = b.newLabel();
            b.aload(CPU).getfield(CPU_CLASS, "attention", CD_int);
            rarely(outside);
            b.lload(RIP).lload(PAGE).lsub().lstore(VALUE);
            b.lload(VALUE).lload(VALUE).l2i().i2l().lcmp().ifne(outside);
            List<SwitchCase> cases = new ArrayList<>();
            for (Part to : inside) {
                Label l = b.newLabel();
                cases.add(SwitchCase.of(to.distance, l));
                later(() -> {
                    b.labelBinding(l);
                    arriveAt(to);
                    b.goto_(label(to));
                });
            }
            b.lload(VALUE).l2i().lookupswitch(outside, cases);
            b.labelBinding(outside);
        }
        showAll();
        b.aload(CPU).aload(THIS).loadConstant(computedExit()).lload(PAGE).lload(RIP);
        b.invokestatic(REGION_CLASS, "jumpTo", JUMP_TO).ireturn();
    }

    /** Number of a new exit to an address that is computed. */
    int computedExit() {
        exits.add(new Exit(Exit.Kind.LINKED, 0, 0, at()));
        return exits.size() - 1;
    }

    /** Gives the CPU everything. */
    abstract void showAll();

    /** CALL, direct. */
    abstract void call(Insn i);

    /** CALL of the address in {@link #RIP}. */
    abstract void callIndirect(Insn i);

    abstract void ret(Insn i);

    /** Pushes the linear address at a distance from the entry's page. */
    void rip(int distance) {
        b.lload(PAGE).ldc((long) distance).ladd();
    }

    /** Leaves behind the current instruction if the flag in {@link #CODE_WRITTEN} is set. */
    abstract void leaveIfCodeWritten();

    /** Where to leave behind the instruction at work. */
    Label exitBehind() {
        Insn i = part.insns[index];
        return exit(Exit.Kind.LEFT, part.distance + i.end, part.insns.length - index - 1);
    }

    /** Code that is out of the way, for the state of things as it is now. */
    void later(Runnable stub) {
        Part part = this.part;
        int index = this.index;
        FlagUse.Source source = this.source;
        int flagSize = this.flagSize;
        long available = this.available;
        stubs.add(() -> {
            this.part = part;
            this.index = index;
            this.source = source;
            this.flagSize = flagSize;
            this.available = available;
            stub.run();
        });
    }

    // ---- registers

    /** Pushes all 64 bits of a general register. */
    void register(int r) {
        if (r == Cpu.ZERO) {
            b.lconst_0();
        } else if (r == Cpu.BLOCK_RIP) {
            rip(part.distance);
        } else if ((available >> r & 1) != 0) {
            b.lload(GENERAL + 2 * r);
        } else {
            fromCpu(r);
        }
    }

    /** Pushes a general register of the CPU's. */
    void fromCpu(int r) {
        if (HotSpot.INTERNALS) {
            b.aload(ACCESS).aload(REGISTERS).ldc(Mmu.ARRAY + 8L * r);
            b.invokevirtual(RAW, "getLong", MethodTypeDesc.of(CD_long, CD_Object, CD_long));
        } else {
            b.aload(REGISTERS).loadConstant(r).laload();
        }
    }

    /** Puts the local of a general register into the CPU. */
    void toCpu(int r) {
        if (HotSpot.INTERNALS) {
            b.aload(ACCESS).aload(REGISTERS).ldc(Mmu.ARRAY + 8L * r).lload(GENERAL + 2 * r);
            b.invokevirtual(
                    RAW, "putLong", MethodTypeDesc.of(CD_void, CD_Object, CD_long, CD_long));
        } else {
            b.aload(REGISTERS).loadConstant(r).lload(GENERAL + 2 * r).lastore();
        }
    }

    /** Pushes a general register, zero-extended; 20–23 are AH, CH, DH, BH. */
    void register(int r, int size) {
        if (r >= 20) {
            register(r - 20);
            b.bipush(8).lushr();
        } else {
            register(r);
        }
        zeroExtend(size);
    }

    /** Cuts the value on the stack to a size. */
    void zeroExtend(int size) {
        if (size < 8) {
            b.ldc(Flags.mask(size)).land();
        }
    }

    /** Sign-extends the value on the stack. */
    void signExtend(int size) {
        switch (size) {
            case 4 -> b.l2i().i2l();
            case 2 -> b.l2i().i2s().i2l();
            case 1 -> b.l2i().i2b().i2l();
            default -> {}
        }
    }

    /** Pops a value into all of a general register. */
    void setRegister(int r) {
        b.lstore(GENERAL + 2 * r);
        wrote(1L << r);
    }

    /** Notes that locals of registers hold what the guest has written. */
    abstract void wrote(long registers);

    /**
     * Ways of execution meet inside an instruction; {@code registers} is what was {@link
     * #available} where they parted, without what one of them changed.
     */
    abstract void join(long registers);

    /** Forgets what locals say of registers, which the CPU has now. */
    void forget(long registers) {
        available &= ~registers;
    }

    /** Pops a value, with anything above its size, into a general register. */
    void setRegister(int r, int size) {
        switch (size) {
            case 8 -> setRegister(r);
            case 4 -> {
                zeroExtend(4);
                setRegister(r);
            }
            default -> {
                zeroExtend(size);
                int full = r;
                long hole = Flags.mask(size);
                if (r >= 20) {
                    full = r - 20;
                    b.bipush(8).lshl();
                    hole <<= 8;
                }
                register(full);
                b.ldc(~hole).land().lor();
                setRegister(full);
            }
        }
    }

    // ---- flags

    /** Emits code that brings the CPU's flag words up to date. */
    abstract void writeFlags();

    /** The CPU has new flag words. */
    abstract void readFlags();

    /** The result word, from {@link #RESULT}. */
    void resultWord(int size) {
        b.lload(RESULT);
        signExtend(size);
        b.lstore(FLAG_RESULT);
    }

    /** The flags are those of an addition or subtraction of what is in the operands' locals. */
    abstract void setArithmetic(boolean subtraction, int size);

    /** The flags are those of a logical operation whose result is in its local. */
    abstract void setLogic(int size);

    /**
     * The flags are those of a shift by a constant.
     *
     * @param carry the function of {@link io.queztl.emulator.ops.Shift} that makes the carry word
     */
    abstract void setShift(String carry, int count, int size);

    /** The flags are those of INC or DEC; the result is in its local. */
    abstract void setCount(boolean up, int size);

    /** CF is the bit in {@link #FIRST}. */
    abstract void setBit();

    /** Jumps if a condition (0–15, as in Jcc) of flags holds of which nothing is known. */
    abstract void jumpOnWords(int condition, Label target);

    // ---- operands

    /** Pushes the linear address of the memory operand. */
    void address(Insn i) {
        effectiveAddress(i);
        if (i.segment >= Cpu.FS) {
            b.aload(CPU).getfield(CPU_CLASS, "effectiveBase", LONGS);
            b.loadConstant(i.segment).laload().ladd();
        }
    }

    /** Pushes the offset of the memory operand in its segment. */
    void effectiveAddress(Insn i) {
        boolean any = false;
        long displacement = i.displacement;
        if (i.base == Cpu.BLOCK_RIP) {
            rip((int) (part.distance + displacement));
            displacement = 0;
            any = true;
        } else if (i.base != Cpu.ZERO) {
            register(i.base);
            any = true;
        }
        if (i.index != Cpu.ZERO) {
            register(i.index);
            if (i.scale != 0) {
                b.loadConstant(i.scale).lshl();
            }
            if (any) {
                b.ladd();
            }
            any = true;
        }
        if (displacement != 0 || !any) {
            b.ldc(displacement);
            if (any) {
                b.ladd();
            }
        }
        if (i.addressSize == 4) {
            zeroExtend(4);
        }
    }

    /** Loads, zero-extended, from the address that {@code address} pushes. */
    abstract void load(Runnable address, int size);

    /** Stores what {@code value} pushes; {@link #CODE_WRITTEN} says if that was code. */
    abstract void store(Runnable address, int size, Runnable value);

    /**
     * Puts the memory operand of an update into {@link #FIRST}, and what {@link #update} needs into
     * {@link #ADDRESS}; a fault is that of a write.
     */
    abstract void loadForUpdate(Insn i);

    /** Ends an update with {@link #RESULT}; {@link #CODE_WRITTEN} says if that was code. */
    abstract void update(int size);

    /** Pushes {@link #VALUE} on the guest's stack. */
    abstract void push();

    /** Pops a quadword off the guest's stack into {@link #VALUE}. */
    abstract void pop();

    /** True if operand {@code n}, counted from 0, is in memory. */
    static boolean inMemory(Insn i, int n) {
        Operand.Kind k = i.row.operands.get(n).kind();
        return i.mem
                && (k == Operand.Kind.RM || k == Operand.Kind.MEMORY || k == Operand.Kind.OFFSET);
    }

    /** Pushes operand {@code n}, counted from 0, as semantics get it. */
    void operand(Insn i, int n) {
        Operand o = i.row.operands.get(n);
        int size = i.operandSize(n);
        switch (o.kind()) {
            case IMMEDIATE, ONE -> b.ldc(i.immediate);
            default -> {
                if (inMemory(i, n)) {
                    load(() -> address(i), size);
                } else {
                    register(i.register(n), size);
                }
            }
        }
    }

    /** Puts two operands into {@link #FIRST} and {@link #SECOND}; one in memory comes first. */
    void operands(Insn i, int first, int second) {
        if (inMemory(i, second)) {
            operand(i, second);
            b.lstore(SECOND);
            operand(i, first);
            b.lstore(FIRST);
        } else {
            operand(i, first);
            b.lstore(FIRST);
            operand(i, second);
            b.lstore(SECOND);
        }
    }

    /** True if the translator can push an operand. */
    static boolean pushable(Insn i, int n) {
        return switch (i.row.operands.get(n).kind()) {
            case RM, REG, VVVV, OPCODE_REG, FIXED, OFFSET, MEMORY, IMMEDIATE, ONE -> true;
            default -> false;
        };
    }

    // ---- semantics called as they are

    /** Runs an instruction as the interpreter does. */
    abstract void general(Insn i);

    /**
     * Runs an instruction that ends a part, then continues after it or exits with the CPU as it is.
     */
    abstract void generalOrLeave(Insn i);

    /** Runs one that ends a part, and goes to where RIP is then. */
    abstract void generalJump(Insn i);

    /** Before semantics that may fault are called: the CPU has what they use. */
    abstract void show(boolean flags);

    /** Notes which instruction is at work, for faults. */
    void noteAt() {
        b.aload(CPU).loadConstant(at()).putfield(CPU_CLASS, "at", CD_int);
    }

    /** Tells the CPU where the instruction's block begins. */
    void blockRip() {
        b.aload(REGISTERS).loadConstant(Cpu.BLOCK_RIP);
        rip(part.distance);
        b.lastore();
    }

    /** Pushes the instruction at work. */
    void pushInsn() {
        b.aload(THIS).getfield(REGION_CLASS, "insns", INSN_CLASS.arrayType());
        b.loadConstant(at()).aaload();
    }

    /** Pushes whether the region's code is as it was. */
    void pushValid() {
        b.aload(THIS).getfield(REGION_CLASS, "valid", CD_boolean);
    }

    /** Semantics were called, which wrote a general register, unless -1, and {@code vectors}. */
    abstract void called(int register, long vectors);
}
