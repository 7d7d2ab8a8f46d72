package io.queztl.emulator.nativemode;

import static io.queztl.emulator.machinecode.Assembler.MAP_0F;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RDI;
import static io.queztl.emulator.machinecode.Assembler.RSI;

import io.queztl.emulator.machinecode.Assembler;
import io.queztl.emulator.mmu.RawMemory;
import io.queztl.linux.NativeCode;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/**
 * Searches memory for two-byte opcodes, with SSE2. Each page of code is searched whenever a process
 * maps it, and Java code that C2 has not compiled takes longer for that than the mapping does.
 */
final class OpcodeSearch {
    /** The bytes that are searched in one step. */
    static final int STEP = 16;

    /** Offsets in the arguments; each pattern is a step full of one byte. */
    private static final int FROM = 0, TO = 8, ESCAPES = 16, OPCODES = 32;

    private static final int MOVUPS = MAP_0F | 0x10,
            ANDPS = MAP_0F | 0x54,
            ORPS = MAP_0F | 0x56,
            XORPS = MAP_0F | 0x57,
            PCMPEQB = MAP_0F | 0x74,
            PMOVMSKB = MAP_0F | 0xD7;

    private final NativeCode code = new NativeCode(StubLayout.PAGE);
    private final MemorySegment arguments;

    /** For the opcodes that have these bytes behind 0F. One thread uses it. */
    OpcodeSearch(int... opcodes) {
        arguments = Arena.ofAuto().allocate(OPCODES + (long) STEP * opcodes.length, STEP);
        Assembler a = new Assembler();
        int loop = a.label();
        int done = a.label();
        a.memory(Assembler.LOAD, 8, RSI, RDI, FROM);
        a.bind(loop);
        a.memory(Assembler.CMP, 8, RSI, RDI, TO);
        a.jumpIf(Assembler.ABOVE_OR_EQUAL, done);
        a.registers(XORPS, 4, 0, 0);
        for (int n = 0; n < opcodes.length; n++) {
            compare(a, 1, OPCODES + STEP * n, opcodes[n]);
            a.registers(ORPS, 4, 0, 1);
        }
        compare(a, 0, ESCAPES, 0x0F);
        a.registers(ANDPS, 4, 0, 1);
        a.int8(0x66);
        a.registers(PMOVMSKB, 4, RAX, 0);
        a.registers(0x85, 4, RAX, RAX); // test eax, eax
        a.jumpIf(Assembler.NOT_EQUAL, done);
        a.memory(Assembler.LEA, 8, RSI, RSI, STEP);
        a.jump(loop);
        a.bind(done);
        a.memory(Assembler.STORE, 8, RSI, RDI, FROM);
        a.int8(0xC3); // ret
        MemorySegment.copy(a.finish(), 0, code.code(), ValueLayout.JAVA_BYTE, 0, a.length());
    }

    /** Marks in xmm1 which bytes from a distance on have a value. */
    private void compare(Assembler a, int distance, int pattern, int value) {
        arguments.asSlice(pattern, STEP).fill((byte) value);
        a.memory(MOVUPS, 4, 1, RSI, distance);
        a.int8(0x66);
        a.memory(PCMPEQB, 4, 1, RDI, pattern);
    }

    /**
     * Returns the offset of the first step in which one begins, or {@code to}.
     *
     * @param to whole steps behind {@code from}; the byte there is read too
     */
    int next(long address, int from, int to) {
        long at = arguments.address();
        RawMemory.HOST.putLong(at + FROM, address + from);
        RawMemory.HOST.putLong(at + TO, address + to);
        code.call(at);
        return (int) (RawMemory.HOST.getLong(at + FROM) - address);
    }
}
