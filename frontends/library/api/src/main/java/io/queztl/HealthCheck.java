package io.queztl;

import java.time.Duration;

public final class HealthCheck {
    public static final HealthCheck DISABLED = null;

    private HealthCheck() {}

    public static native HealthCheck of(String... command);

    public native HealthCheck interval(Duration time);

    public native HealthCheck timeout(Duration time);

    public native HealthCheck startPeriod(Duration time);

    public native HealthCheck retries(int count);
}
