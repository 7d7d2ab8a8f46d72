package io.queztl.emulator.cpu;

import io.queztl.emulator.fpu.FloatStatus;
import io.queztl.emulator.mmu.RawMemory;

/**
 * x87 state (SDM volume 1, chapter 8). Registers are indexed physically, R0–R7; ST(i) is R((top+i)
 * mod 8). The MMX registers MM0–MM7 are the significands of R0–R7.
 */
public final class X87 {
    /** The x87 unit's arithmetic. */
    public final FloatStatus floatStatus = new FloatStatus();

    /** 64-bit significands of R0–R7, explicit integer bit included; MM0–MM7. */
    public final long[] significand = new long[8];

    /** Sign (bit 15) and exponent (bits 14:0) of R0–R7. */
    public final int[] signExponent = new int[8];

    /** Control word. */
    public int control = 0x37F;

    /** Status word without TOP. */
    public int status;

    /** TOP, 0–7. */
    public int top;

    /** Bit i is set if Ri is empty: the abridged tag word, inverted. */
    public int empty = 0xFF;

    /** Opcode of the last non-control instruction, 11 bits. */
    public int lastOpcode;

    /** What {@link #lastOpcode} is for an opcode byte and a ModRM byte. */
    public static int opcode(int opcode, int modrm) {
        return opcode << 8 & 0x700 | modrm & 0xff;
    }

    /** Writes control, status and tag word and the registers to host memory, as FXSAVE does. */
    public void writeImage(long address) {
        RawMemory host = RawMemory.HOST;
        host.putShort(address, (short) control);
        host.putShort(address + 2, (short) (status & ~0x3800 | top << 11));
        host.putShort(address + 4, (short) (~empty & 0xff));
        for (int k = 0; k < 8; k++) {
            int register = top + k & 7;
            host.putLong(address + 32 + 16 * k, significand[register]);
            host.putLong(address + 40 + 16 * k, signExponent[register] & 0xffff);
        }
    }

    /** Reads what {@link #writeImage} writes. */
    public void readImage(long address) {
        RawMemory host = RawMemory.HOST;
        control = host.getShort(address) & 0xffff;
        int word = host.getShort(address + 2) & 0xffff;
        top = word >> 11 & 7;
        status = word & ~0x3800;
        empty = ~host.getByte(address + 4) & 0xff;
        for (int k = 0; k < 8; k++) {
            int register = top + k & 7;
            significand[register] = host.getLong(address + 32 + 16 * k);
            signExponent[register] = host.getShort(address + 40 + 16 * k) & 0xffff;
        }
    }

    /** The address of the last non-control instruction. */
    public long lastInstruction;

    /** Its code segment selector. */
    public int lastInstructionSelector;

    /** Its memory operand's address. */
    public long lastData;

    /** Its data segment selector. */
    public int lastDataSelector;
}
