package io.queztl.linux;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.ref.Reference;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The terminal behind a file descriptor: {@code isatty(3)}, {@code termios(3)} and {@code
 * tty_ioctl(4)}. Everything is a polite no outside Linux.
 */
public final class Terminal {
    /** Rows and columns, as the terminal says; 0 where it does not know. */
    public record Size(int rows, int columns) {}

    // struct termios is 60 bytes with glibc and with musl, on x86-64 and on Arm; room to spare.
    private static final int TERMIOS_BYTES = 256;
    private static final long OUTPUT_FLAGS_OFFSET = 4;
    private static final int OPOST = 1;
    private static final int TCSADRAIN = 1;
    private static final long TIOCGWINSZ = 0x5413;

    private final int descriptor;

    /**
     * @param descriptor 0 for standard input, 1 for standard output
     */
    public Terminal(int descriptor) {
        this.descriptor = descriptor;
    }

    /** True if the descriptor is open on a terminal. */
    public boolean isTerminal() {
        return mayBeTerminal() && Mmap.available() && Calls.ISATTY.once(descriptor) == 1;
    }

    /** Spares most commands in scripts their only native call, a tenth of their CPU time. */
    private boolean mayBeTerminal() {
        try {
            String file = Files.readSymbolicLink(Path.of("/proc/self/fd/" + descriptor)).toString();
            return !file.startsWith("pipe:")
                    && !file.startsWith("socket:")
                    && !file.equals("/dev/null");
        } catch (IOException e) {
            return true;
        }
    }

    /** Whether standard input is a pipe whose writers have all closed it. */
    public static boolean hasInputEnded() {
        try (Arena local = Arena.ofConfined()) {
            // A struct pollfd for descriptor 0 without events: poll always reports a hang-up.
            return LibcFunction.ofInt("poll").once(local.allocate(8, 4).address(), 1, 0) > 0;
        }
    }

    /** Makes this process the first of a session without a terminal, unless it leads its group. */
    public static void leaveSession() {
        if (Mmap.available()) {
            Calls.SETSID.once();
        }
    }

    /** True unless another job of its session has the terminal now. */
    public boolean isForeground() {
        if (!Mmap.available()) {
            return true;
        }
        long group = Calls.TCGETPGRP.once(descriptor);
        // No terminal, or that of another session: job control stops no process then.
        return group <= 0 || group == Calls.GETPGRP.once();
    }

    /** The terminal's size now; zeros if the descriptor is no terminal. */
    public Size size() {
        if (!isTerminal()) {
            return new Size(0, 0);
        }
        try (Arena local = Arena.ofConfined()) {
            MemorySegment winsize = local.allocate(8, 8);
            if (WindowCalls.IOCTL.result(descriptor, TIOCGWINSZ, winsize.address()) < 0) {
                return new Size(0, 0);
            }
            return new Size(
                    Short.toUnsignedInt(winsize.get(ValueLayout.JAVA_SHORT, 0)),
                    Short.toUnsignedInt(winsize.get(ValueLayout.JAVA_SHORT, 2)));
        }
    }

    /**
     * Switches the terminal to raw mode: each byte typed arrives at once and unchanged, none is
     * echoed or becomes a signal.
     *
     * @param output whether output is left as it is, too; else it still gets its carriage returns
     * @return what puts the terminal back as it was; closing it again does nothing
     * @throws LinuxException if the descriptor is no terminal
     */
    public RawMode raw(boolean output) {
        Arena arena = Arena.ofAuto();
        MemorySegment before = arena.allocate(TERMIOS_BYTES, 8);
        Calls.TCGETATTR.call(descriptor, before.address());
        MemorySegment raw = arena.allocate(TERMIOS_BYTES, 8);
        raw.copyFrom(before);
        Calls.CFMAKERAW.once(raw.address());
        raw.set(
                ValueLayout.JAVA_INT,
                OUTPUT_FLAGS_OFFSET,
                raw.get(ValueLayout.JAVA_INT, OUTPUT_FLAGS_OFFSET) | (output ? 0 : OPOST));
        set(raw);
        return new RawMode(this, before);
    }

    private void set(MemorySegment termios) {
        Calls.TCSETATTR.call(descriptor, TCSADRAIN, termios.address());
        Reference.reachabilityFence(termios);
    }

    /** A terminal in raw mode. Any thread may end it, shutdown hooks included. */
    public static final class RawMode implements AutoCloseable {
        private final Terminal terminal;
        private final MemorySegment before;
        private boolean closed;

        private RawMode(Terminal terminal, MemorySegment before) {
            this.terminal = terminal;
            this.before = before;
        }

        /** Puts the terminal back; that it has gone away meanwhile is no error. */
        @Override
        public synchronized void close() {
            if (closed) {
                return;
            }
            closed = true;
            try {
                terminal.set(before);
            } catch (LinuxException e) {
                // The terminal hung up: there is nothing to put back.
            }
        }
    }

    /** Linked on first use. */
    private static final class Calls {
        static final LibcFunction ISATTY = LibcFunction.ofInt("isatty");
        static final LibcFunction TCGETPGRP = LibcFunction.ofInt("tcgetpgrp");
        static final LibcFunction GETPGRP = LibcFunction.ofInt("getpgrp");
        static final LibcFunction SETSID = LibcFunction.ofInt("setsid");
        static final LibcFunction TCGETATTR = LibcFunction.ofInt("tcgetattr");
        static final LibcFunction TCSETATTR = LibcFunction.ofInt("tcsetattr");
        static final LibcFunction CFMAKERAW = LibcFunction.ofInt("cfmakeraw");
    }

    /** By itself, so that a run without a terminal does not pay for another shape of calls. */
    private static final class WindowCalls {
        static final LibcFunction IOCTL = LibcFunction.variadic("ioctl");
    }
}
