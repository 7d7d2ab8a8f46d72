package io.queztl;

import io.queztl.api.spec.HealthCheckSpec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * A program that runs in the guest from time to time; exit status 0 means healthy. What is not set
 * comes from the image's {@code HEALTHCHECK}, or else from Docker's defaults: an interval and a
 * timeout of 30 s, and 3 retries. This class is immutable: the methods return copies.
 */
public final class HealthCheck {
    /** Runs no check, even if the image has one. */
    public static final HealthCheck DISABLED = new HealthCheck(HealthCheckSpec.DISABLED);

    private final HealthCheckSpec spec;

    private HealthCheck(HealthCheckSpec spec) {
        this.spec = spec;
    }

    /** Returns a check that runs a program with its arguments, without a shell. */
    public static HealthCheck of(String... command) {
        List<String> test = new ArrayList<>(List.of("CMD"));
        test.addAll(List.of(command));
        return new HealthCheck(new HealthCheckSpec(test, List.of(), "", 0, 0, 0, 0, 0));
    }

    /** Sets the time from the end of one check to the next, also during the start period. */
    public HealthCheck interval(Duration time) {
        return with(nanos(time), 0, 0, 0);
    }

    /** Sets the time after which a check counts as failed. */
    public HealthCheck timeout(Duration time) {
        return with(0, nanos(time), 0, 0);
    }

    /** Sets the time after the start during which failures do not count. */
    public HealthCheck startPeriod(Duration time) {
        return with(0, 0, nanos(time), 0);
    }

    /** Sets how many failures in a row make the VM unhealthy. */
    public HealthCheck retries(int count) {
        if (count < 1) {
            throw new IllegalArgumentException("retries must be positive, not " + count);
        }
        return with(0, 0, 0, count);
    }

    private static long nanos(Duration time) {
        if (time.toMillis() < 1) {
            throw new IllegalArgumentException(
                    "a health check's times are at least 1 ms, not " + time);
        }
        return time.toNanos();
    }

    private HealthCheck with(long interval, long timeout, long startPeriod, int retries) {
        return new HealthCheck(
                new HealthCheckSpec(
                                List.of(),
                                List.of(),
                                "",
                                interval,
                                timeout,
                                startPeriod,
                                interval,
                                retries)
                        .or(spec));
    }

    HealthCheckSpec spec() {
        return spec;
    }
}
