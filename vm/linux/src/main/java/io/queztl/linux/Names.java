package io.queztl.linux;

import java.lang.foreign.Arena;

/** What can be done to names of files and Java has no method for. */
public final class Names {
    private static final int AT_FDCWD = -100;
    private static final int RENAME_EXCHANGE = 2;
    private static final long SYS_RENAMEAT2 =
            System.getProperty("os.arch", "").equals("aarch64") ? 276 : 316;

    /** Not every C library has a function for the call. */
    private static final LibcFunction SYSCALL = LibcFunction.variadic("syscall");

    private Names() {}

    /**
     * Atomically exchanges the names of two files or folders ({@code renameat2(2)}): a lookup
     * always finds one of them, no matter when this process exits.
     *
     * @throws LinuxException if one of them does not exist, or the file system lacks support
     */
    public static void exchange(String one, String other) {
        try (Arena arena = Arena.ofConfined()) {
            SYSCALL.call(
                    "renameat2",
                    SYS_RENAMEAT2,
                    AT_FDCWD,
                    arena.allocateFrom(one).address(),
                    AT_FDCWD,
                    arena.allocateFrom(other).address(),
                    RENAME_EXCHANGE);
        }
    }
}
