package io.queztl.emulator.machinecode;

import java.util.Arrays;

/**
 * Writes x86-64 machine code front to back, with labels for jumps (SDM volume 2, chapter 2).
 *
 * <p>An opcode is an int: the opcode byte, above it the map (0, {@link #MAP_0F}, {@link #MAP_0F38},
 * {@link #MAP_0F3A}), above that a mandatory prefix. Sizes are in bytes. Registers are numbers, 0
 * for rax to 15 for r15; {@link #NONE} means no base or index.
 */
public final class Assembler {
    public static final int RAX = 0, RCX = 1, RDX = 2, RBX = 3, RSP = 4, RBP = 5, RSI = 6, RDI = 7;
    public static final int R9 = 9, R10 = 10, R11 = 11, R12 = 12, R15 = 15;
    public static final int NONE = -1;

    public static final int MAP_0F = 0x100, MAP_0F38 = 0x200, MAP_0F3A = 0x300;
    public static final int ADD = 0x03,
            SUB = 0x2B,
            CMP = 0x3B,
            LOAD = 0x8B,
            STORE = 0x89,
            LEA = 0x8D;
    public static final int LOAD_ZERO_EXTENDED_8 = MAP_0F | 0xB6,
            LOAD_ZERO_EXTENDED_16 = MAP_0F | 0xB7;

    /** Condition codes. */
    public static final int ABOVE_OR_EQUAL = 3,
            EQUAL = 4,
            NOT_EQUAL = 5,
            BELOW_OR_EQUAL = 6,
            ABOVE = 7;

    private static final int UNBOUND = -1;

    /** By their length, the first byte lowest. */
    private static final long[] NOPS = {
        0, 0x90, 0x9066, 0x1F0F, 0x401F0F, 0x441F0F, 0x441F0F66, 0x801F0F
    };

    private byte[] code = new byte[1 << 14];
    private int length;

    /** Positions of labels, or {@link #UNBOUND}. */
    private int[] labels = new int[64];

    private int labelCount;

    /** Position of a 32-bit displacement, then its label. */
    private int[] jumps = new int[256];

    private int jumpCount;

    /** Positions of the displacements that {@link #toRoutine} has written. */
    private int[] routineCalls = new int[256];

    private int routineCallCount;

    /** Starts anew. */
    public void clear() {
        length = 0;
        labelCount = 0;
        jumpCount = 0;
        routineCallCount = 0;
    }

    /** Bytes so far. */
    public int length() {
        return length;
    }

    /** The code with all its jumps filled in; good until the next {@link #clear}. */
    public byte[] finish() {
        for (int k = 0; k < jumpCount; k += 2) {
            int at = jumps[k];
            int target = labels[jumps[k + 1]];
            if (target == UNBOUND) {
                throw new IllegalStateException("a jump to a label without a place");
            }
            int32At(at, target - at - 4);
        }
        return code;
    }

    // ---- bytes

    public void int8(int value) {
        if (length + 16 > code.length) {
            code = Arrays.copyOf(code, 2 * code.length);
        }
        code[length++] = (byte) value;
    }

    public void int16(int value) {
        int8(value);
        int8(value >> 8);
    }

    public void int32(int value) {
        int8(value); // which makes room for more
        length += 3;
        int32At(length - 4, value);
    }

    public void int64(long value) {
        int32((int) value);
        int32((int) (value >> 32));
    }

    private void int32At(int at, int value) {
        byte[] c = code;
        c[at] = (byte) value;
        c[at + 1] = (byte) (value >> 8);
        c[at + 2] = (byte) (value >> 16);
        c[at + 3] = (byte) (value >> 24);
    }

    /** Fills up to a multiple of 8 with what never runs. */
    public void align() {
        while ((length & 7) != 0) {
            int8(0xCC);
        }
    }

    // ---- instructions

    /** One NOP of so many bytes, up to 7; none for 0. */
    public void nothing(int bytes) {
        for (int k = 0; k < bytes; k++) {
            int8((int) (NOPS[bytes] >> 8 * k));
        }
    }

    /** An instruction with two registers, or a register and an opcode extension in {@code reg}. */
    public void registers(int opcode, int size, int reg, int rm) {
        prefixes(opcode, size);
        rex(size, reg, NONE, rm, size == 1 && (reg > 3 || rm > 3));
        opcode(opcode);
        int8(0xC0 | (reg & 7) << 3 | rm & 7);
    }

    /** An instruction with a register, or an opcode extension, and memory. */
    public void memory(
            int opcode, int size, int reg, int base, int index, int scale, int displacement) {
        prefixes(opcode, size);
        rex(size, reg, index, base, size == 1 && reg > 3);
        opcode(opcode);
        operand(reg, base, index, scale, displacement);
    }

    /** Emits an instruction whose memory operand has a base register and no index. */
    public void memory(int opcode, int size, int reg, int base, int displacement) {
        memory(opcode, size, reg, base, NONE, 0, displacement);
    }

    /** Emits an instruction whose memory operand is in the frame. */
    public void frame(int opcode, int size, int reg, int offset) {
        memory(opcode, size, reg, RSP, NONE, 0, offset);
    }

    /** One of ADD, OR, ADC, SBB, AND, SUB, XOR, CMP (0 to 7) with an immediate. */
    public void immediate(int operation, int size, int rm, int value) {
        boolean isShort = value == (byte) value;
        registers(isShort ? 0x83 : 0x81, size, operation, rm);
        if (isShort) {
            int8(value);
        } else {
            int32(value);
        }
    }

    private void prefixes(int opcode, int size) {
        if (size == 2) {
            int8(0x66);
        }
        if (opcode >> 16 != 0) {
            int8(opcode >> 16);
        }
    }

    private void rex(int size, int reg, int index, int base, boolean always) {
        int rex = (size == 8 ? 8 : 0) | bit(reg) << 2 | bit(index) << 1 | bit(base);
        if (rex != 0 || always) {
            int8(0x40 | rex);
        }
    }

    /** Bit 3 of a register's number. */
    static int bit(int register) {
        return register == NONE ? 0 : register >> 3 & 1;
    }

    private void opcode(int opcode) {
        switch (opcode >> 8 & 3) {
            case 1 -> int8(0x0F);
            case 2 -> int16(0x380F);
            case 3 -> int16(0x3A0F);
            default -> {}
        }
        int8(opcode);
    }

    /** The ModRM byte of a memory operand and what belongs to it. */
    public void operand(int reg, int base, int index, int scale, int displacement) {
        int r = (reg & 7) << 3;
        int sib = scale << 6 | (index == NONE ? 4 : index & 7) << 3;
        if (base == NONE) {
            int8(r | 4);
            int8(sib | 5);
            int32(displacement);
            return;
        }
        boolean needsSib = index != NONE || (base & 7) == 4;
        int mod =
                displacement == 0 && (base & 7) != 5
                        ? 0
                        : displacement == (byte) displacement ? 1 : 2;
        int8(mod << 6 | r | (needsSib ? 4 : base & 7));
        if (needsSib) {
            int8(sib | base & 7);
        }
        if (mod == 1) {
            int8(displacement);
        } else if (mod == 2) {
            int32(displacement);
        }
    }

    // ---- labels and jumps

    public int label() {
        if (labelCount == labels.length) {
            labels = Arrays.copyOf(labels, 2 * labelCount);
        }
        labels[labelCount] = UNBOUND;
        return labelCount++;
    }

    public void bind(int label) {
        labels[label] = length;
    }

    /** Returns a label for a position outside the code, which then cannot be moved. */
    int labelAt(int position) {
        int label = label();
        labels[label] = position;
        return label;
    }

    /** Loads the address of a label into one of the first eight registers. */
    void loadAddress(int register, int label) {
        int8(0x48);
        int8(LEA);
        int8(register << 3 | 5);
        to(label);
    }

    /** Where a label is. */
    public int position(int label) {
        return labels[label];
    }

    public void jump(int label) {
        int8(0xE9);
        to(label);
    }

    public void jumpIf(int condition, int label) {
        int8(0x0F);
        int8(0x80 | condition);
        to(label);
    }

    /** A conditional jump of two bytes, to a position that is at most 126 bytes back. */
    void jumpBackIf(int condition, int position) {
        int8(0x70 | condition);
        int8(position - length - 1);
    }

    private void to(int label) {
        if (jumpCount == jumps.length) {
            jumps = Arrays.copyOf(jumps, 2 * jumpCount);
        }
        jumps[jumpCount++] = length;
        jumps[jumpCount++] = label;
        int32(0);
    }

    /** CALL (E8) or JMP (E9) to a position before or behind the code, counted from its start. */
    public void toRoutine(int opcode, int position) {
        int8(opcode);
        if (routineCallCount == routineCalls.length) {
            routineCalls = Arrays.copyOf(routineCalls, 2 * routineCallCount);
        }
        routineCalls[routineCallCount++] = length;
        int32(position - length - 4);
    }

    /** Returns the positions of the displacements that change when the code is moved. */
    int[] routineCalls() {
        return Arrays.copyOf(routineCalls, routineCallCount);
    }

    /** JMP, CALL or PUSH (opcode extension 4, 2 or 6) of an address in the frame. */
    public void throughFrame(int extension, int index, int offset) {
        memory(0xFF, 4, extension, RSP, index, 0, offset);
    }
}
