package io.queztl.emulator.nativemode;

/** Offsets in what Linux puts on a signal handler's stack, from its {@code struct ucontext}. */
final class SignalFrame {
    /** The general registers, by their numbers. */
    static final int[] GENERAL = {
        144, 152, 136, 128, 160, 120, 112, 104, 40, 48, 56, 64, 72, 80, 88, 96
    };

    static final int RIP = 168, FLAGS = 176, CS = 184;

    /** Of the exception that has caused the signal: error code, vector, and CR2. */
    static final int ERROR = 192, VECTOR = 200, CR2 = 216;

    /** Has the address of an XSAVE area in the standard form. */
    static final int STATE_POINTER = 224;

    /** In the {@code siginfo_t} that follows: the signal, and for SIGSYS the call's address. */
    static final int SIGNAL = 304, CALL_ADDRESS = 320;

    static final int BYTES = 432;

    private SignalFrame() {}
}
