package io.queztl.e2e.operation;

import java.io.IOException;
import java.time.Duration;

/** Waits with a limit. */
final class Wait {
    private static final Duration POLL = Duration.ofMillis(200);

    private Wait() {}

    @FunctionalInterface
    interface Condition {
        boolean holds() throws IOException, InterruptedException;
    }

    /** Returns whether a condition has come true in time. It is tested at least once. */
    static boolean until(Duration limit, Condition condition)
            throws IOException, InterruptedException {
        long begun = System.nanoTime();
        while (!condition.holds()) {
            Duration waited = Duration.ofNanos(System.nanoTime() - begun);
            if (waited.compareTo(limit) >= 0) {
                return false;
            }
            Thread.sleep(POLL.plus(waited.dividedBy(10)));
        }
        return true;
    }
}
