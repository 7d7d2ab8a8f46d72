package io.queztl.limits;

import java.time.Duration;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** Configures Awaitility, so that a test needs only {@code await("what").until(condition)}. */
public final class WaitDefaults implements BeforeAllCallback {
    /** Suits a host that is ten times slower than usual. */
    private static final Duration LIMIT =
            Duration.ofSeconds(Integer.getInteger("queztl.test.patience", 300));

    private static final long MAX_POLL_MILLIS = 100;

    @Override
    public void beforeAll(ExtensionContext context) {
        Awaitility.setDefaultTimeout(LIMIT);
        Awaitility.setDefaultPollDelay(Duration.ZERO);
        Awaitility.setDefaultPollInterval(
                (count, _) -> Duration.ofMillis(Math.min((long) count * count, MAX_POLL_MILLIS)));
        // Conditions may use the test's locks and confined memory.
        Awaitility.pollInSameThread();
        Awaitility.doNotCatchUncaughtExceptionsByDefault();
    }
}
