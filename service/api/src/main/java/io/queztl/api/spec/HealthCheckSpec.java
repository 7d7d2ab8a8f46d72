package io.queztl.api.spec;

import io.queztl.base.json.JsonObject;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A partial health check, from an image, a user, or the {@code Healthcheck} of a Docker client. A
 * component that is 0 or empty is not set.
 *
 * @param test {@code CMD} and a program with its arguments, {@code CMD-SHELL} and a line, or {@code
 *     NONE}
 * @param shell what runs such a line
 * @param user the user that it runs as
 * @param interval in nanoseconds, like all times here
 * @param timeout how long one check may take
 * @param startPeriod how long failures do not count
 * @param startInterval the interval during that period
 * @param retries how many checks must fail in a row
 */
public record HealthCheckSpec(
        List<String> test,
        List<String> shell,
        String user,
        long interval,
        long timeout,
        long startPeriod,
        long startInterval,
        long retries) {
    /** Nothing is set. */
    public static final HealthCheckSpec NONE =
            new HealthCheckSpec(List.of(), List.of(), "", 0, 0, 0, 0, 0);

    /** Runs no check, whatever the image has. */
    public static final HealthCheckSpec DISABLED =
            new HealthCheckSpec(List.of("NONE"), List.of(), "", 0, 0, 0, 0, 0);

    private static final List<String> SHELL = List.of("/bin/sh", "-c");

    /** Copies the lists; a test of empty strings counts as not set. */
    public HealthCheckSpec {
        test = test.stream().allMatch(String::isEmpty) ? List.of() : List.copyOf(test);
        shell = List.copyOf(shell);
    }

    /** Returns the spec that resolves to a complete check. */
    public static HealthCheckSpec of(HealthCheck check) {
        List<String> test = new ArrayList<>(check.words());
        test.addFirst("CMD");
        return new HealthCheckSpec(
                test,
                List.of(),
                check.user(),
                TimeUnit.MILLISECONDS.toNanos(check.intervalMillis()),
                TimeUnit.MILLISECONDS.toNanos(check.timeoutMillis()),
                TimeUnit.MILLISECONDS.toNanos(check.startMillis()),
                TimeUnit.MILLISECONDS.toNanos(check.startIntervalMillis()),
                check.retries());
    }

    /** Returns whether this turns the check off. */
    public boolean disabled() {
        return !test.isEmpty() && test.getFirst().equals("NONE");
    }

    /**
     * Reads an image's configuration. An invalid check counts as not set, since it must not keep
     * the image from running.
     */
    static HealthCheckSpec of(JsonObject config) {
        JsonObject health = config.object("Healthcheck");
        HealthCheckSpec all =
                new HealthCheckSpec(
                        health.texts("Test"),
                        config.texts("Shell"),
                        config.text("User"),
                        Math.max(health.number("Interval"), 0),
                        Math.max(health.number("Timeout"), 0),
                        Math.max(health.number("StartPeriod"), 0),
                        Math.max(health.number("StartInterval"), 0),
                        Math.max(health.number("Retries"), 0));
        try {
            HealthCheck _ = all.check();
            return all;
        } catch (IllegalArgumentException e) {
            return new HealthCheckSpec(List.of(), all.shell, all.user, 0, 0, 0, 0, 0);
        }
    }

    /** Returns a copy that takes what is not set from {@code other}. */
    public HealthCheckSpec or(HealthCheckSpec other) {
        return new HealthCheckSpec(
                test.isEmpty() ? other.test : test,
                shell.isEmpty() ? other.shell : shell,
                user.isEmpty() ? other.user : user,
                interval == 0 ? other.interval : interval,
                timeout == 0 ? other.timeout : timeout,
                startPeriod == 0 ? other.startPeriod : startPeriod,
                startInterval == 0 ? other.startInterval : startInterval,
                retries == 0 ? other.retries : retries);
    }

    private Map<String, Long> times() {
        Map<String, Long> times = new LinkedHashMap<>();
        times.put("Interval", interval);
        times.put("Timeout", timeout);
        times.put("StartPeriod", startPeriod);
        times.put("StartInterval", startInterval);
        times.values().removeIf(time -> time == 0);
        return times;
    }

    /** The members of {@code Healthcheck} that are set. */
    public Map<String, Object> members() {
        Map<String, Object> members = new LinkedHashMap<>();
        if (!test.isEmpty()) {
            members.put("Test", test);
        }
        members.putAll(times());
        if (retries != 0) {
            members.put("Retries", retries);
        }
        return members;
    }

    /**
     * Returns the complete check, with Docker's defaults for what is not set; null if there is none
     * to run.
     *
     * @throws IllegalArgumentException if it is invalid
     */
    public @Nullable HealthCheck check() {
        times().forEach((name, nanos) -> {
            if (millis(nanos) < 1) {
                throw new IllegalArgumentException(
                        "%s in Healthcheck cannot be less than 1ms".formatted(name));
            }
        });
        if (retries < 0) {
            throw new IllegalArgumentException("Retries in Healthcheck cannot be negative");
        }
        List<String> words = words();
        return words == null
                ? null
                : new HealthCheck(
                        words,
                        user,
                        interval == 0 ? HealthCheck.USUAL_MILLIS : millis(interval),
                        timeout == 0 ? HealthCheck.USUAL_MILLIS : millis(timeout),
                        retries == 0
                                ? HealthCheck.USUAL_RETRIES
                                : (int) Math.min(retries, Integer.MAX_VALUE),
                        millis(startPeriod),
                        startInterval == 0
                                ? HealthCheck.USUAL_START_MILLIS
                                : millis(startInterval));
    }

    private static long millis(long nanos) {
        return TimeUnit.NANOSECONDS.toMillis(nanos);
    }

    private @Nullable List<String> words() {
        String kind = test.isEmpty() ? "NONE" : test.getFirst();
        List<String> rest = test.subList(Math.min(test.size(), 1), test.size());
        List<String> words =
                switch (kind) {
                    case "NONE" -> null;
                    case "CMD" -> rest;
                    case "CMD-SHELL" -> {
                        List<String> line = new ArrayList<>(shell.isEmpty() ? SHELL : shell);
                        line.add(String.join(" ", rest));
                        yield line;
                    }
                    default ->
                            throw new IllegalArgumentException(
                                    "Test in Healthcheck begins with CMD, CMD-SHELL or NONE, not '%s'"
                                            .formatted(kind));
                };
        if (words != null && words.isEmpty()) {
            throw new IllegalArgumentException("Test in Healthcheck has no command");
        }
        return words;
    }
}
