package io.queztl.emulator.machinecode;

import io.queztl.emulator.ops.Approximation;
import io.queztl.linux.NativeCode;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/**
 * Whether RCPPS and RSQRTPS of the host give what {@link Approximation} does: then machine code may
 * have them. Where they do not, a guest would see other results once its code is hot, or when it
 * moves to another host.
 */
final class HostApproximation {
    /** Four operands, their reciprocals, those of their roots. */
    private static final int GROUP = 48;

    private static final int FRACTIONS = 1 << 12;

    /** For each group from rdi to one that begins with 0. */
    private static final byte[] CODE = {
        0x0F,
        0x10,
        0x07, // movups xmm0, [rdi]
        0x0F,
        0x53,
        (byte) 0xC8, // rcpps xmm1, xmm0
        0x0F,
        0x11,
        0x4F,
        0x10, // movups [rdi + 16], xmm1
        0x0F,
        0x52,
        (byte) 0xC8, // rsqrtps xmm1, xmm0
        0x0F,
        0x11,
        0x4F,
        0x20, // movups [rdi + 32], xmm1
        0x48,
        (byte) 0x83,
        (byte) 0xC7,
        GROUP, // add rdi, 48
        (byte) 0x83,
        0x3F,
        0x00, // cmp dword [rdi], 0
        0x75,
        (byte) 0xE6, // jne
        (byte) 0xC3
    };

    private HostApproximation() {}

    /** Asked once, and only if some guest has such instructions. */
    private static final class Answer {
        static final boolean SAME = compare();
    }

    static boolean isOurs() {
        return Answer.SAME;
    }

    /** Tries all upper halves of the fraction, of even and odd exponents. */
    private static boolean compare() {
        NativeCode code = new NativeCode(4096);
        MemorySegment.copy(CODE, 0, code.code(), ValueLayout.JAVA_BYTE, 0, CODE.length);
        int count = 2 * FRACTIONS;
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment groups = arena.allocate((long) GROUP * (count / 4 + 1), 16);
            for (int k = 0; k < count; k++) {
                groups.set(ValueLayout.JAVA_INT, at(k), operand(k));
            }
            code.call(groups);
            for (int k = 0; k < count; k++) {
                int x = operand(k);
                if (groups.get(ValueLayout.JAVA_INT, at(k) + 16) != Approximation.reciprocal(x)
                        || groups.get(ValueLayout.JAVA_INT, at(k) + 32)
                                != Approximation.reciprocalRoot(x)) {
                    return false;
                }
            }
        }
        return true;
    }

    private static long at(int k) {
        return (long) GROUP * (k >> 2) + 4 * (k & 3);
    }

    /** With lower bits that must not matter. */
    private static int operand(int k) {
        return (0x7f << 23) + (k << 11) | k * 0x9E37 & 0x7ff;
    }
}
