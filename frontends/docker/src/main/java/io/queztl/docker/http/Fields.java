package io.queztl.docker.http;

import io.queztl.linux.Terminal;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Typed access to the members of a JSON object from a client. Go's clients write {@code null} for
 * what they omit.
 */
public record Fields(Map<String, @Nullable Object> members) {
    private static final int LARGEST_TERMINAL = 1000;

    /** The members of a value; none if it is not an object. */
    public static Fields of(@Nullable Object value) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        if (value instanceof Map<?, ?> map) {
            map.forEach((name, each) -> members.put(String.valueOf(name), each));
        }
        return new Fields(members);
    }

    private static DockerException wrong(String name, String type) {
        return new DockerException(
                DockerException.BAD_REQUEST, "'%s' must be %s.".formatted(name, type));
    }

    /** A string; empty if it is absent. */
    public String text(String name) throws DockerException {
        Object value = members.get(name);
        if (value == null) {
            return "";
        }
        if (value instanceof String text) {
            return text;
        }
        throw wrong(name, "a string");
    }

    public boolean flag(String name) throws DockerException {
        Object value = members.get(name);
        if (value == null || value instanceof Boolean) {
            return Boolean.TRUE.equals(value);
        }
        throw wrong(name, "true or false");
    }

    /** An integer; 0 if it is absent. */
    public long number(String name) throws DockerException {
        Object value = members.get(name);
        if (value == null) {
            return 0;
        }
        if (value instanceof Long number) {
            return number;
        }
        throw wrong(name, "a whole number");
    }

    /** An array of strings; empty if it is absent. A single string counts as an array of one. */
    public List<String> texts(String name) throws DockerException {
        Object value = members.get(name);
        List<String> texts = new ArrayList<>();
        if (value instanceof String text) {
            return List.of(text);
        }
        if (value instanceof List<?> list) {
            for (Object each : list) {
                if (!(each instanceof String text)) {
                    throw wrong(name, "an array of strings");
                }
                texts.add(text);
            }
        } else if (value != null) {
            throw wrong(name, "an array of strings");
        }
        return texts;
    }

    /** A nested object; empty if it is absent. */
    public Fields object(String name) throws DockerException {
        Object value = members.get(name);
        if (value != null && !(value instanceof Map<?, ?>)) {
            throw wrong(name, "an object");
        }
        return of(value);
    }

    /** The objects of an array. */
    public List<Fields> objects(String name) throws DockerException {
        Object value = members.get(name);
        List<Fields> objects = new ArrayList<>();
        if (value instanceof List<?> list) {
            list.forEach(each -> objects.add(of(each)));
        } else if (value != null) {
            throw wrong(name, "an array of objects");
        }
        return objects;
    }

    /** An object of strings. */
    public Map<String, String> strings(String name) throws DockerException {
        Map<String, String> strings = new LinkedHashMap<>();
        for (Map.Entry<String, @Nullable Object> each : object(name).members.entrySet()) {
            if (!(each.getValue() instanceof String text)) {
                throw wrong(name, "an object of strings");
            }
            strings.put(each.getKey(), text);
        }
        return strings;
    }

    /** The size of a terminal, as rows and columns; null if it is not there, or zero. */
    public Terminal.@Nullable Size size(String name) {
        return members.get(name) instanceof List<?> list
                        && list.size() == 2
                        && list.getFirst() instanceof Long rows
                        && list.getLast() instanceof Long columns
                        && rows > 0
                        && columns > 0
                ? new Terminal.Size(
                        Math.clamp(rows, 1, LARGEST_TERMINAL),
                        Math.clamp(columns, 1, LARGEST_TERMINAL))
                : null;
    }

    /** Whether a member is set: it has a value other than Go's zero value. */
    public boolean isSet(String name) {
        return isSet(members.get(name));
    }

    private static boolean isSet(@Nullable Object value) {
        return switch (value) {
            case null -> false;
            case Boolean truth -> truth;
            case Number number -> number.doubleValue() != 0;
            case String text -> !text.isEmpty();
            case List<?> list -> list.stream().anyMatch(each -> isSet(each));
            case Map<?, ?> map -> !map.isEmpty();
            default -> true;
        };
    }

    /** Whether a value holds anything but the zeros that clients send for what is not set. */
    public static boolean isNonZero(@Nullable Object value) {
        return switch (value) {
            case List<?> list -> list.stream().anyMatch(each -> isNonZero(each));
            case Map<?, ?> map -> map.values().stream().anyMatch(each -> isNonZero(each));
            case null, default -> isSet(value);
        };
    }
}
