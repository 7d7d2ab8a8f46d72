package io.queztl.e2e.operation;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import org.awaitility.core.ConditionTimeoutException;

/** Waits whose end is a finding, and no failure of the test. */
final class Wait {
    /** Each pause is longer by this, since a poll may run a program such as restic. */
    private static final Duration STEP = Duration.ofMillis(20);

    private Wait() {}

    @FunctionalInterface
    interface Condition {
        boolean holds() throws IOException, InterruptedException;
    }

    /** Returns whether a condition has come true in time. It is tested at least once. */
    static boolean until(Duration limit, Condition condition) {
        AtomicBoolean held = new AtomicBoolean();
        try {
            await().atMost(limit)
                    .pollInterval((count, _) -> STEP.multipliedBy(count))
                    .until(() -> {
                        held.set(condition.holds());
                        return held.get();
                    });
        } catch (ConditionTimeoutException e) {
            // The last test counts, even if it has ended after the limit.
        }
        return held.get();
    }
}
