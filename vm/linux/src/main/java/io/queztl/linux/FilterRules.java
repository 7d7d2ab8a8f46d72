package io.queztl.linux;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * Builds a seccomp filter from rules, of which the first that matches decides (seccomp(2)). The
 * caller installs it.
 */
public final class FilterRules {
    /** Offsets of 32-bit words in {@code struct seccomp_data}. */
    public static final int NUMBER = 0, ARCHITECTURE = 4, ADDRESS_LOW = 8, ADDRESS_HIGH = 12;

    /** The value at {@link #ARCHITECTURE} for a 64-bit call on x86. */
    public static final int X86_64 = 0xc000_003e;

    /**
     * Actions: run the call; wait for a {@link SystemCallListener}; raise SIGSYS; end the process.
     */
    public static final int ALLOW = 0x7fff_0000,
            NOTIFY = 0x7fc0_0000,
            TRAP = 0x3_0000,
            KILL = 0x8000_0000;

    /** Size of {@code struct sock_filter}. */
    public static final int INSTRUCTION_BYTES = 8;

    private static final int LOAD = 0x20, AND = 0x54, EQUAL = 0x15, RETURN = 0x06;
    private static final int MAX_INSTRUCTIONS = 512;

    private final ByteBuffer program =
            ByteBuffer.allocate(MAX_INSTRUCTIONS * INSTRUCTION_BYTES)
                    .order(ByteOrder.LITTLE_ENDIAN);

    /**
     * A condition: the word at an offset of {@code struct seccomp_data} has a value in the bits of
     * a mask.
     */
    public record Is(int offset, int mask, int value) {
        /** For the whole word. */
        public Is(int offset, int value) {
            this(offset, -1, value);
        }

        private int instructions() {
            return mask == -1 ? 2 : 3;
        }
    }

    /** Returns the offset of the lower half of an argument; the first has the index 0. */
    public static int argument(int index) {
        return 16 + 8 * index;
    }

    /** Adds a rule that matches if all conditions hold. */
    public FilterRules when(int action, Is... conditions) {
        int left = 1;
        for (Is each : conditions) {
            left += each.instructions();
        }
        for (Is each : conditions) {
            left -= each.instructions();
            add(LOAD, 0, each.offset);
            if (each.mask != -1) {
                add(AND, 0, each.mask);
            }
            add(EQUAL, left, each.value);
        }
        add(RETURN, 0, action);
        return this;
    }

    /** Adds the action for all other calls, and returns the filter's instructions. */
    public byte[] otherwise(int action) {
        add(RETURN, 0, action);
        return Arrays.copyOf(program.array(), program.position());
    }

    private void add(int code, int skippedIfFalse, int operand) {
        program.putShort((short) code).put((byte) 0).put((byte) skippedIfFalse).putInt(operand);
    }
}
