package io.queztl.emulator.nativemode;

import io.queztl.linux.LinuxException;
import java.util.Set;

/** Decides when a vCPU may try to start a {@link Sandbox} again. Times are in nanoseconds. */
final class StartAttempts {
    /** EAGAIN, ENOMEM, ENFILE and EMFILE. */
    private static final Set<Integer> SHORTAGES = Set.of(11, 12, 23, 24);

    /** A guest program can end its sandbox, but must not keep the host busy starting new ones. */
    private static final long FIRST_DELAY = 200_000_000;

    private static final long LAST_DELAY = 30_000_000_000L;

    /** One failure may be an accident, such as a process that the host has killed. */
    private static final int REFUSALS = 2;

    private long notBefore;
    private long delay = FIRST_DELAY;
    private int refusals;
    private boolean allowed;

    StartAttempts(long now) {
        notBefore = now;
    }

    /** Whether a failure comes from a lack of processes, memory or descriptors. */
    private static boolean isShortage(Throwable failure) {
        for (Throwable t = failure; t != null; t = t.getCause()) {
            if (t instanceof OutOfMemoryError
                    || t instanceof LinuxException e && SHORTAGES.contains(e.errno())) {
                return true;
            }
        }
        return false;
    }

    /** Whether the host does not allow native mode. */
    boolean isRefused() {
        return refusals >= REFUSALS;
    }

    boolean isDue(long now) {
        return now - notBefore >= 0;
    }

    void succeeded() {
        allowed = true;
        delay = FIRST_DELAY;
    }

    void failed(Throwable failure, long now) {
        if (!allowed && !isShortage(failure)) {
            refusals++;
        }
        notBefore = now + delay;
        delay = Math.min(2 * delay, LAST_DELAY);
    }

    /** A sandbox that had started has lost a process. */
    void lost(long now) {
        notBefore = now + FIRST_DELAY;
    }
}
