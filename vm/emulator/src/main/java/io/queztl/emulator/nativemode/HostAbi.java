package io.queztl.emulator.nativemode;

/** Numbers of Linux on x86-64 that the {@link Stub} uses (syscalls(2), signal(7)). */
final class HostAbi {
    static final int MMAP = 9, MPROTECT = 10, MUNMAP = 11, SIGACTION = 13, SIGPROCMASK = 14;
    static final int DUP2 = 33,
            SETITIMER = 38,
            CLONE = 56,
            EXIT = 60,
            SIGALTSTACK = 131,
            PRCTL = 157;
    static final int CLOCK_GETTIME = 228, EXIT_GROUP = 231, SECCOMP = 317, CLOSE_RANGE = 436;

    /**
     * The call by which a thread reports to the vCPU, and waits for its reply: {@code getppid},
     * because the filters of containers allow it. It never runs.
     */
    static final int REPORT = 110;

    static final int SIGILL = 4, SIGTRAP = 5, SIGBUS = 7, SIGFPE = 8, SIGKILL = 9, SIGUSR1 = 10;
    static final int SIGSEGV = 11, SIGPROF = 27, SIGSYS = 31;
    static final int READ = 1, WRITE = 2, EXECUTE = 4;

    /** MAP_SHARED and MAP_FIXED; the same with MAP_POPULATE, which saves a fault for each page. */
    static final int SHARED = 0x11, POPULATED = SHARED | 0x8000;

    static final int CLOCK_MONOTONIC = 1, ITIMER_PROF = 2, SIG_SETMASK = 2, SET_MODE_FILTER = 1;

    private HostAbi() {}
}
