package io.queztl.emulator.oracle;

import static io.queztl.testkit.oracle.CaseLayout.CODE;
import static io.queztl.testkit.oracle.CaseLayout.CODE_LENGTH;
import static io.queztl.testkit.oracle.CaseLayout.DATA_ADDRESS;
import static io.queztl.testkit.oracle.CaseLayout.DATA_BYTES;
import static io.queztl.testkit.oracle.CaseLayout.FXSAVE;
import static io.queztl.testkit.oracle.CaseLayout.READ_ONLY_ADDRESS;
import static io.queztl.testkit.oracle.CaseLayout.RFLAGS;
import static io.queztl.testkit.oracle.CaseLayout.RIP;
import static io.queztl.testkit.oracle.CaseLayout.WINDOW;
import static io.queztl.testkit.oracle.CaseLayout.WINDOW_ADDRESS;
import static io.queztl.testkit.oracle.CaseLayout.WINDOW_BYTES;
import static io.queztl.testkit.oracle.CaseLayout.YMM_HIGH;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.testkit.oracle.CaseLayout;
import io.queztl.testkit.oracle.Segments;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/** Fills in random register states that make sense for an instruction. */
final class StateMaker {
    private static final ValueLayout.OfLong LONG = ValueLayout.JAVA_LONG_UNALIGNED;
    private static final ValueLayout.OfInt INT = ValueLayout.JAVA_INT_UNALIGNED;
    private static final ValueLayout.OfShort SHORT = ValueLayout.JAVA_SHORT_UNALIGNED;

    /** Bytes of a state area with x87, SSE and AVX. */
    private static final int XSAVE_BYTES = 832;

    private static final int RAX = 0;
    private static final int RCX = 1;
    private static final int RDX = 2;
    private static final int RBX = 3;
    private static final int RSP = 4;
    private static final int RBP = 5;
    private static final int RSI = 6;
    private static final int RDI = 7;

    private final Dice dice;
    private final ValuePools pools;
    private final long[] r = new long[16];

    StateMaker(Dice dice, ValuePools pools) {
        this.dice = dice;
        this.pools = pools;
    }

    /** Where in the window a memory operand lies: aligned for vectors, mostly. */
    static int targetOffset(IsaRow row, Dice dice) {
        if (row.savesState()) {
            int alignment = row.selectsState() ? 64 : 16;
            int bytes = row.selectsState() ? XSAVE_BYTES : 512;
            int places = (WINDOW_BYTES - bytes) / alignment + 1;
            return dice.below(places) * alignment + (dice.percent(5) ? 8 : 0);
        }
        int o = 64 + dice.below(WINDOW_BYTES - 192);
        if (row.vector() || row.x87() || row.mnemonic().startsWith("CMPXCHG")) {
            return dice.percent(88) ? o & -16 : o;
        }
        return dice.percent(60) ? o & -8 : o;
    }

    private static boolean floats(String m) {
        return m.endsWith("PS") || m.endsWith("SS") || m.contains("PS2") || m.contains("SS2");
    }

    private static boolean doubles(String m) {
        return m.endsWith("PD") || m.endsWith("SD") || m.contains("PD2") || m.contains("SD2");
    }

    /** Writes the state before at {@code s}, an offset in {@code m}. */
    void make(Form f, MemorySegment m, long s) {
        IsaRow row = f.row;
        String name = row.mnemonic();
        boolean vector = row.vector();
        boolean x87 = row.x87();

        byte[] pool = pools.integers;
        if (vector) {
            int k = dice.below(100);
            if (floats(name)) {
                pool = k < 85 ? pools.floats : k < 92 ? pools.doubles : pools.integers;
            } else if (doubles(name)) {
                pool = k < 85 ? pools.doubles : k < 92 ? pools.floats : pools.integers;
            } else {
                pool = k < 80 ? pools.integers : k < 90 ? pools.floats : pools.doubles;
            }
        } else if (x87) {
            int k = dice.below(4);
            pool =
                    k == 0
                            ? pools.floats
                            : k == 1 ? pools.doubles : k == 2 ? pools.extended : pools.integers;
        }
        copy(pool, m, s + WINDOW, WINDOW_BYTES, 16);
        fp(m, s, vector, x87, pool);

        for (int i = 0; i < 16; i++) {
            r[i] = getLong(pools.integers, dice.below(ValuePools.BYTES / 8) * 8);
        }
        stackPointer(f, RSP, dice.percent(2) ? badAddress(f) : frame());
        long flags =
                0x202 | dice.next() & 0x8D5 | (dice.percent(row.string() ? 40 : 5) ? 0x400 : 0);
        implicit(f, name, m, s);
        memoryOperand(f, m, s);
        if (f.vectorIndex != Form.NONE && dice.percent(95)) {
            indices(f, m, s);
        }

        for (int i = 0; i < 16; i++) {
            if (f.legacy) {
                r[i] = i < 8 ? r[i] & 0xffff_ffffL : 0;
            }
            m.set(LONG, s + 8 * i, r[i]);
        }
        m.set(LONG, s + RIP, f.rip);
        m.set(LONG, s + RFLAGS, flags);
        CodeMode mode = f.mode;
        int[] selectors = {mode.es(), mode.cs(), mode.ss(), mode.ds(), 0, 0};
        for (int k = 0; k < 6; k++) {
            m.set(SHORT, s + CaseLayout.SELECTORS + 2 * k, (short) selectors[k]);
        }
        m.set(LONG, s + CaseLayout.SEGMENTS, row.loadsSegments() ? 1 : 0);
        m.set(LONG, s + CODE_LENGTH, f.length);
        MemorySegment.copy(f.code, 0, m, ValueLayout.JAVA_BYTE, s + CODE, 16);
    }

    /** Registers and stack contents that an instruction uses without naming them. */
    private void implicit(Form f, String name, MemorySegment m, long s) {
        long window = WINDOW_ADDRESS;
        if (f.row.string()) {
            r[RSI] = offset(f, window + 200 + dice.below(600) - f.segmentBase());
            r[RDI] = offset(f, window + 200 + dice.below(600) - f.mode.base(Cpu.ES));
            r[RCX] = offset(f, dice.below(20));
            if (dice.percent(2)) {
                r[dice.percent(50) ? RSI : RDI] = badAddress(f);
            }
            return;
        }
        switch (name) {
            // No parts that only the host has.
            case "XSAVE", "XSAVEOPT", "XSAVEC", "XRSTOR" -> r[RAX] = dice.below(8);
            case "XLAT", "XLATB" ->
                    r[RBX] = offset(f, window + 128 + dice.below(500) - f.segmentBase());
            case "MASKMOVDQU", "MASKMOVQ", "VMASKMOVDQU" -> {
                long target = dice.percent(5) ? badAddress(f) : window + 64 + dice.below(800);
                r[RDI] = offset(f, target - f.segmentBase());
            }
            case "ENTER", "LEAVE" -> {
                if (!dice.percent(3)) {
                    stackPointer(f, RBP, frame());
                }
            }
            case "DIV", "IDIV" -> {
                // Random dividends nearly always overflow.
                if (dice.percent(70)) {
                    long high = dice.percent(60) ? 0 : dice.percent(60) ? -1 : dice.between(0, 100);
                    r[RDX] = high;
                    if (f.operandSize == 4) {
                        r[RAX] = dice.percent(50) ? r[RAX] : ValuePools.integer(dice);
                    }
                    if (f.row.opcode() == 0xF6) {
                        r[RAX] = r[RAX] & ~0xff00L | (high & 1) << 8;
                    }
                }
            }
            case "SHL", "SHR", "SAR", "ROL", "ROR", "RCL", "RCR", "SHLD", "SHRD" -> {
                if (dice.percent(80)) {
                    r[RCX] = dice.percent(30) ? dice.below(2) : dice.below(70);
                }
            }
            case "BT", "BTS", "BTR", "BTC" -> {
                if (f.memory && f.row.extension() < 0) {
                    r[f.modrmReg] = dice.between(-400, 400);
                }
            }
            case "LOOP", "LOOPE", "LOOPNE", "JCXZ", "JECXZ", "JRCXZ" -> {
                if (dice.percent(50)) {
                    r[RCX] = dice.below(3) | (dice.percent(30) ? dice.next() << 32 : 0);
                }
            }
            case "POPF", "POPFD", "POPFQ" -> {
                // Neither TF nor AC: the host would trap in the oracle itself.
                onStack(f, m, s, 0, f.operandSize, dice.next() & ~0x40100L);
            }
            case "POP" -> {
                if (f.row.loadsSegments()) {
                    onStack(f, m, s, 0, 2, f.mode.dataSelector(dice));
                }
            }
            case "RETF" -> {
                int n = f.operandSize;
                int cs = f.mode.codeSelector(dice);
                onStack(f, m, s, 0, n, Form.branchTarget(Segments.base(cs), dice));
                onStack(f, m, s, n, n, cs | upper(n));
            }
            case "IRET" -> {
                int n = f.operandSize;
                int cs = f.mode.codeSelector(dice);
                int ss = f.mode.dataSelector(dice);
                onStack(f, m, s, 0, n, Form.branchTarget(Segments.base(cs), dice));
                onStack(f, m, s, n, n, cs | upper(n));
                // Neither TF nor AC: the host would trap in the oracle itself.
                onStack(f, m, s, 2 * n, n, dice.next() & ~0x40100L);
                onStack(f, m, s, 3 * n, n, frame() - Segments.base(ss));
                onStack(f, m, s, 4 * n, n, ss | upper(n));
            }
            case "RET" -> {
                if (!dice.percent(10)) {
                    onStack(f, m, s, 0, f.operandSize, branchTarget(f));
                }
            }
            default -> {}
        }
    }

    /** An address on the stack. */
    private long frame() {
        return WINDOW_ADDRESS + 256 + dice.below(512) / 8 * 8;
    }

    /** Points a register to a place on the stack; what is above a pointer of 16 bits is random. */
    private void stackPointer(Form f, int register, long address) {
        long offset = address - f.mode.base(Cpu.SS);
        r[register] = f.mode.stack16() ? offset & 0xffff | dice.next() << 16 : offset;
    }

    /** An offset, or count, for the address size, below something random. */
    private long offset(Form f, long value) {
        int bits = 8 * f.addressSize;
        return bits == 64 ? value : value & (1L << bits) - 1 | dice.next() << bits;
    }

    /** Puts a value above the top of the stack, if that is in the window. */
    private void onStack(Form f, MemorySegment m, long s, int offset, int size, long value) {
        long pointer = f.mode.stack16() ? r[RSP] & 0xffff : r[RSP];
        long at = pointer + f.mode.base(Cpu.SS) + offset - WINDOW_ADDRESS;
        if (at < 0 || at > WINDOW_BYTES - 8) {
            return;
        }
        for (int k = 0; k < size; k++) {
            m.set(ValueLayout.JAVA_BYTE, s + WINDOW + at + k, (byte) (value >>> 8 * k));
        }
    }

    /** What lies above the selector in a wider operand, which nobody looks at. */
    private long upper(int size) {
        return size == 2 ? 0 : dice.next() << 16;
    }

    private long branchTarget(Form f) {
        long t = Form.branchTarget(f.mode.base(Cpu.CS), dice);
        if (f.legacy && dice.percent(50)) {
            t |= dice.next() << 32;
        }
        return t;
    }

    /** Points the memory operand into the window, or now and then to where it faults. */
    private void memoryOperand(Form f, MemorySegment m, long s) {
        IsaRow row = f.row;
        String name = row.mnemonic();
        boolean branch =
                row.opcode() == 0xFF
                        && row.map() == 0
                        && (row.extension() == 2 || row.extension() == 4);
        // Which of two faults of a CALL comes first differs between vendors.
        boolean twoFaults = !f.mode.stack16() && r[RSP] >>> 12 != WINDOW_ADDRESS >>> 12;
        boolean selects = row.loadsSegments() || row.looksAtDescriptors();
        if (!f.memory) {
            if (selects && f.row.modrm()) {
                r[f.modrmRm] = f.mode.dataSelector(dice) | upper(8);
            } else if (branch && (twoFaults || dice.percent(85))) {
                r[f.modrmRm] = branchTarget(f);
            }
            return;
        }
        int offset = f.base == Form.NONE ? f.fixedOffset : targetOffset(row, dice);
        long target = (dice.percent(3) ? badAddress(f) : WINDOW_ADDRESS + offset) - f.segmentBase();
        if (f.addressSize == 2) {
            if (f.base16 != Form.NONE) {
                long at = f.index16 == Form.NONE ? 0 : r[f.index16];
                long low = target - f.displacement - at & 0xffff;
                r[f.base16] = r[f.base16] & ~0xffffL | low;
            }
        } else {
            if (f.base == Form.NONE) {
                if (f.index != Form.NONE) {
                    int k = dice.below(4);
                    r[f.index] = k | (f.addressSize == 4 ? dice.next() << 32 : 0);
                    offset += k << f.scale;
                }
            } else if (f.index == f.base) {
                // Only some targets can be had; a fault elsewhere is as good.
                r[f.base] = (target - f.displacement) / (1L + (1L << f.scale));
                offset =
                        (int)
                                (r[f.base] * (1L + (1L << f.scale))
                                        + f.displacement
                                        + f.segmentBase()
                                        - WINDOW_ADDRESS);
            } else {
                long at = f.index == Form.NONE ? 0 : r[f.index] << f.scale;
                r[f.base] = target - f.displacement - at;
                if (f.addressSize == 4 && !f.legacy) {
                    r[f.base] = r[f.base] & 0xffff_ffffL | dice.next() << 32;
                }
            }
        }
        if (offset < 0 || offset > WINDOW_BYTES - 16) {
            return;
        }
        long at = s + WINDOW + offset;
        if (selects && row.operands().contains("M")) {
            int n = Math.min(f.operandSize, 4);
            boolean code = row.semantics().startsWith("FarTransfer");
            int selector = code ? f.mode.codeSelector(dice) : f.mode.dataSelector(dice);
            m.set(INT, at, (int) Form.branchTarget(Segments.base(selector), dice));
            m.set(SHORT, at + n, (short) selector);
        } else if (selects) {
            m.set(SHORT, at, (short) f.mode.dataSelector(dice));
        } else if (branch && (twoFaults || dice.percent(90))) {
            m.set(LONG, at, branchTarget(f));
        } else if (name.equals("CMPXCHG") && dice.percent(50)) {
            m.set(LONG, at, r[RAX]);
        } else if (name.equals("CMPXCHG8B") && dice.percent(60)) {
            m.set(INT, at, (int) r[RAX]);
            m.set(INT, at + 4, (int) r[RDX]);
        } else if (name.equals("CMPXCHG16B") && dice.percent(60)) {
            m.set(LONG, at, r[RAX]);
            m.set(LONG, at + 8, r[RDX]);
        } else if (name.endsWith("LDMXCSR")) {
            // AMD's misaligned-access bit, which a model without that feature has not.
            int random = m.get(INT, at) & ~(1 << 17);
            m.set(INT, at, dice.percent(90) ? dice.below(0x10000) : random);
        } else if (row.savesState()) {
            m.set(SHORT, at, (short) control());
            m.set(INT, at + 24, dice.percent(90) ? dice.below(0x10000) : dice.below(0x20000));
            if (row.selectsState() && offset <= WINDOW_BYTES - XSAVE_BYTES) {
                // Which parts are there, in the standard form or the compacted one.
                m.asSlice(at + 512, 64).fill((byte) 0);
                m.set(LONG, at + 512, (long) dice.below(8));
                m.set(LONG, at + 520, dice.percent(70) ? 0 : Long.MIN_VALUE | dice.below(8));
            }
        } else if (name.equals("FLDCW") && dice.percent(80)) {
            m.set(SHORT, at, (short) control());
        } else if (name.equals("FBLD") && dice.percent(80)) {
            for (int i = 0; i < 9; i++) {
                m.set(ValueLayout.JAVA_BYTE, at + i, (byte) (dice.below(10) << 4 | dice.below(10)));
            }
        }
    }

    /** Small indices for a gather. */
    private void indices(Form f, MemorySegment m, long s) {
        boolean quad = (f.row.opcode() & 1) != 0;
        for (int k = 0; k < 4; k++) {
            long q = dice.between(-8, 8);
            if (!quad) {
                q = q & 0xffff_ffffL | (long) dice.between(-8, 8) << 32;
            }
            long at = k < 2 ? FXSAVE + 160 + 8 * k : YMM_HIGH + 8 * (k - 2);
            m.set(LONG, s + at + 16 * f.vectorIndex, q);
        }
    }

    /** An address whose access faults, or only a write does. */
    private long badAddress(Form f) {
        // CPUs differ in whether they look at GS offsets before the base is added.
        return switch (dice.below(f.legacy || f.override != Form.NONE ? 4 : 6)) {
            case 0 -> READ_ONLY_ADDRESS + 64 + dice.below(3000);
            case 1 -> DATA_ADDRESS + DATA_BYTES - dice.below(8);
            case 2 -> 0x2000_0000L + dice.below(0x10000);
            case 3 -> dice.below(0x1000);
            case 4 -> 0x8000_0000_0000L << dice.below(16) | dice.below(0x1000);
            default -> 0xffff_8000_0000_0000L + dice.below(0x1000);
        };
    }

    private void fp(MemorySegment m, long s, boolean vector, boolean x87, byte[] pool) {
        long fx = s + FXSAVE;
        copy(pool, m, fx + 160, 256, 16);
        copy(pools.integers, m, s + YMM_HIGH, 256, 16);
        int control = 0x37F;
        int status = 0;
        int tags = 0xff;
        if (x87) {
            control = control();
            status = dice.percent(50) ? 0 : (int) dice.next() & 0x4700;
            int exceptions = dice.percent(60) ? 0 : (int) dice.next() & 0x7f;
            if (!dice.percent(10)) {
                exceptions &= control; // nothing pending
            }
            if ((exceptions & ~control & 0x3f) != 0) {
                exceptions |= 0x8080;
            }
            status |= exceptions | dice.below(8) << 11;
            tags = dice.percent(60) ? 0xff : (int) dice.next() & 0xff;
        } else if (vector) {
            // MMX instructions must not care.
            status = dice.below(8) << 11;
            tags = (int) dice.next() & 0xff;
        }
        m.set(LONG, fx, control | (long) status << 16 | (long) tags << 32);
        m.set(LONG, fx + 8, 0L);
        m.set(LONG, fx + 16, 0L);
        int mxcsr = 0x1F80;
        if (vector) {
            if (dice.percent(50)) {
                mxcsr |= dice.below(4) << 13;
            }
            if (dice.percent(12)) {
                mxcsr |= 0x40;
            }
            if (dice.percent(12)) {
                mxcsr |= 0x8000;
            }
            if (dice.percent(30)) {
                mxcsr |= dice.below(64);
            }
            if (dice.percent(8)) {
                mxcsr &= ~(dice.below(64) << 7);
            }
        }
        m.set(INT, fx + 24, mxcsr);
        m.set(INT, fx + 28, 0);
        int from = dice.below((ValuePools.BYTES - 128) / 16) * 16;
        byte[] registers = x87 || dice.percent(50) ? pools.extended : pool;
        for (int i = 0; i < 8; i++) {
            m.set(LONG, fx + 32 + 16 * i, getLong(registers, from + 16 * i));
            m.set(LONG, fx + 40 + 16 * i, getLong(registers, from + 16 * i + 8) & 0xffff);
        }
    }

    private int control() {
        int c = 0x7F;
        c |= dice.pick(3, 3, 3, 2, 0, dice.below(4)) << 8;
        c |= dice.pick(0, 0, dice.below(4)) << 10;
        if (dice.percent(10)) {
            c &= ~dice.below(64);
        }
        return c;
    }

    private void copy(byte[] pool, MemorySegment m, long at, int bytes, int alignment) {
        int from = dice.below((ValuePools.BYTES - bytes) / alignment) * alignment;
        MemorySegment.copy(pool, from, m, ValueLayout.JAVA_BYTE, at, bytes);
    }

    private static final VarHandle LONGS =
            MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

    private static long getLong(byte[] pool, int at) {
        return (long) LONGS.get(pool, at);
    }
}
