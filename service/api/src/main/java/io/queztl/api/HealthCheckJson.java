package io.queztl.api;

import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.base.CommandException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * A {@link HealthCheckSpec} as a JSON object. Times are milliseconds, under the keys that {@code
 * vm.json} uses. An absent key leaves the value to the image or the default.
 */
public final class HealthCheckJson {
    private static final String TEST = "test";
    private static final String SHELL = "shell";
    private static final String USER = "user";
    private static final String INTERVAL = "intervalMillis";
    private static final String TIMEOUT = "timeoutMillis";
    private static final String START = "startMillis";
    private static final String START_INTERVAL = "startIntervalMillis";
    private static final String RETRIES = "retries";
    private static final List<String> KEYS =
            List.of(TEST, SHELL, USER, INTERVAL, TIMEOUT, START, START_INTERVAL, RETRIES);

    private HealthCheckJson() {}

    /** Returns the members that are set. */
    public static Map<String, Object> members(HealthCheckSpec health) {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put(TEST, health.test());
        members.put(SHELL, health.shell());
        members.put(USER, health.user());
        members.put(INTERVAL, TimeUnit.NANOSECONDS.toMillis(health.interval()));
        members.put(TIMEOUT, TimeUnit.NANOSECONDS.toMillis(health.timeout()));
        members.put(START, TimeUnit.NANOSECONDS.toMillis(health.startPeriod()));
        members.put(START_INTERVAL, TimeUnit.NANOSECONDS.toMillis(health.startInterval()));
        members.put(RETRIES, health.retries());
        members.values().removeAll(List.of(List.of(), "", 0L));
        return members;
    }

    /**
     * Reads a parsed JSON value.
     *
     * @throws CommandException if it has an unknown key or a value of the wrong type
     */
    public static HealthCheckSpec read(Object json) {
        if (!(json instanceof Map<?, ?> members)) {
            throw CommandException.usage("'health' must be an object.");
        }
        for (Object key : members.keySet()) {
            if (!KEYS.contains(key)) {
                throw CommandException.usage(
                        "unknown field 'health.%s'; expected one of %s."
                                .formatted(key, String.join(", ", KEYS)));
            }
        }
        Object user = members.get(USER);
        if (user != null && !(user instanceof String)) {
            throw wrongType(USER, "a string");
        }
        return new HealthCheckSpec(
                strings(members, TEST),
                strings(members, SHELL),
                user == null ? "" : user.toString(),
                TimeUnit.MILLISECONDS.toNanos(number(members, INTERVAL)),
                TimeUnit.MILLISECONDS.toNanos(number(members, TIMEOUT)),
                TimeUnit.MILLISECONDS.toNanos(number(members, START)),
                TimeUnit.MILLISECONDS.toNanos(number(members, START_INTERVAL)),
                number(members, RETRIES));
    }

    private static List<String> strings(Map<?, ?> members, String key) {
        List<String> strings = new ArrayList<>();
        if (members.get(key) instanceof List<?> list) {
            for (Object each : list) {
                if (!(each instanceof String text)) {
                    throw wrongType(key, "an array of strings");
                }
                strings.add(text);
            }
        } else if (members.get(key) != null) {
            throw wrongType(key, "an array of strings");
        }
        return strings;
    }

    private static long number(Map<?, ?> members, String key) {
        Object value = members.get(key);
        if (value instanceof Long number && number >= 0) {
            return number;
        }
        if (value != null) {
            throw wrongType(key, "a whole number, 0 or more");
        }
        return 0;
    }

    private static CommandException wrongType(String key, String expected) {
        return CommandException.usage("'health.%s' must be %s.".formatted(key, expected));
    }
}
