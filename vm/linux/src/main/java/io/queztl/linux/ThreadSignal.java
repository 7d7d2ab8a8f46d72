package io.queztl.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/**
 * Interrupts a thread's blocking system call with a signal ({@code tgkill(2)}). There is no other
 * effect: the handler is a C library function that does nothing, so no Java code runs in it. Calls
 * that the kernel can restart are restarted.
 */
public final class ThreadSignal {
    /** A real-time signal in the middle of the range: the C library has the first, JVMs none. */
    private static final int NUMBER = 40;

    // struct sigaction of glibc and musl: handler, 128 bytes of mask, flags.
    private static final int SIGACTION_BYTES = 152, FLAGS_OFFSET = 136;
    private static final int SA_RESTART = 0x1000_0000;

    private final int process;
    private final int thread;

    private ThreadSignal(int process, int thread) {
        this.process = process;
        this.thread = thread;
    }

    /**
     * For the calling thread, a platform thread.
     *
     * @throws LinuxException when the kernel refuses
     */
    public static ThreadSignal ofCurrentThread() {
        return new ThreadSignal((int) Calls.GETPID.call(), (int) Calls.GETTID.call());
    }

    /** Ends the call, if the thread is in one. Any thread may do this, also when it has ended. */
    public void send() {
        Calls.TGKILL.once(process, thread, NUMBER);
    }

    /** Linked on first use, which sets the handler. */
    private static final class Calls {
        static final LibcFunction GETPID = LibcFunction.ofInt("getpid");
        static final LibcFunction GETTID = LibcFunction.systemCall("gettid", 186, 178);
        static final LibcFunction TGKILL = LibcFunction.systemCall("tgkill", 234, 131);

        static {
            try (Arena local = Arena.ofConfined()) {
                MemorySegment action = local.allocate(SIGACTION_BYTES, 8);
                // Ignores its argument, and may be called in a handler (signal-safety(7)).
                MemorySegment harmless =
                        Linker.nativeLinker().defaultLookup().findOrThrow("getppid");
                action.set(ValueLayout.ADDRESS, 0, harmless);
                action.set(ValueLayout.JAVA_INT, FLAGS_OFFSET, SA_RESTART);
                LibcFunction.ofInt("sigaction").call(NUMBER, action.address());
            }
        }

        private Calls() {}
    }
}
