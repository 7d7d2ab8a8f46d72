package io.queztl.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/**
 * A pseudoterminal, which no session has as its own.
 *
 * @param master the end of whoever types and looks
 * @param terminal the end of the program
 */
record Pty(int master, int terminal) implements AutoCloseable {
    private static final int O_RDWR = 2;
    private static final int O_NOCTTY = 0400;

    static Pty open() {
        int master = (int) LibcFunction.ofInt("posix_openpt").call(O_RDWR | O_NOCTTY);
        LibcFunction.ofInt("grantpt").call(master);
        LibcFunction.ofInt("unlockpt").call(master);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment name = arena.allocate(64);
            LibcFunction.ofInt("ptsname_r").call(master, name.address(), 64);
            long path = name.address();
            return new Pty(
                    master, (int) LibcFunction.variadic("open").call(path, O_RDWR | O_NOCTTY));
        }
    }

    @Override
    public void close() {
        LibcFunction.close(terminal);
        LibcFunction.close(master);
    }
}
