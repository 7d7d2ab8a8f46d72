package io.queztl.base.json;

import io.queztl.base.CommandException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Typed access to the members of an untrusted JSON object. A member that is {@code null} counts as
 * absent. One of the wrong type causes a {@link CommandException} with the code {@code
 * INVALID_ARGUMENT}, except in a {@link #lenient} object.
 */
public final class JsonObject {
    private final Map<String, @Nullable Object> members;
    private final boolean lenient;

    /** The names that were asked for; null unless the object is {@link #tracked}. */
    private final @Nullable Set<String> read;

    /** Wraps a map, without copying it. */
    public JsonObject(Map<String, @Nullable Object> members) {
        this(members, false, false);
    }

    private JsonObject(Map<String, @Nullable Object> members, boolean lenient, boolean tracked) {
        this.members = members;
        this.lenient = lenient;
        read = tracked ? new LinkedHashSet<>() : null;
    }

    /** Copies the members of a parsed value; it has none if it is not an object. */
    public static JsonObject of(@Nullable Object value) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        if (value instanceof Map<?, ?> map) {
            map.forEach((name, each) -> members.put(String.valueOf(name), each));
        }
        return new JsonObject(members);
    }

    /** Like {@link #of}, but a member of the wrong type counts as absent, at any depth. */
    public static JsonObject lenient(@Nullable Object value) {
        return new JsonObject(of(value).members, true, false);
    }

    /** Like {@link #of}, but with {@link #unread} and {@link #finish}; for one thread only. */
    public static JsonObject tracked(@Nullable Object value) {
        return new JsonObject(of(value).members, false, true);
    }

    /**
     * Parses a document in UTF-8, such as the manifest of an image, as a {@link #lenient} object.
     *
     * @throws IOException if it is not JSON
     */
    public static JsonObject parseDocument(byte[] bytes) throws IOException {
        try {
            return lenient(Json.parse(new String(bytes, StandardCharsets.UTF_8)));
        } catch (Json.SyntaxException e) {
            throw new IOException("one of its documents is not valid JSON: " + e.getMessage(), e);
        }
    }

    /** All members, in order. */
    public Map<String, @Nullable Object> members() {
        return members;
    }

    /** The names of all members, in order. */
    public List<String> names() {
        return List.copyOf(members.keySet());
    }

    /** A member of any type; null if it is absent. */
    public @Nullable Object get(String name) {
        if (read != null) {
            read.add(name);
        }
        return members.get(name);
    }

    private <T> @Nullable T checked(
            String name, @Nullable Object value, Class<T> type, String expected) {
        if (value != null && !lenient && !type.isInstance(value)) {
            throw wrong(name, expected);
        }
        return type.isInstance(value) ? type.cast(value) : null;
    }

    private static CommandException wrong(String name, String expected) {
        return CommandException.usage("'%s' must be %s.".formatted(name, expected));
    }

    /** A string; null if it is absent. */
    public @Nullable String textOrNull(String name) {
        return checked(name, get(name), String.class, "a string");
    }

    /** A string; empty if it is absent. */
    public String text(String name) {
        return Objects.requireNonNullElse(textOrNull(name), "");
    }

    /** A string that must be present. */
    public String requiredText(String name) {
        String text = textOrNull(name);
        if (text == null) {
            throw CommandException.usage("'%s' is missing; add it as a string.".formatted(name));
        }
        return text;
    }

    /** A boolean; false if it is absent. */
    public boolean flag(String name) {
        return Boolean.TRUE.equals(checked(name, get(name), Boolean.class, "true or false"));
    }

    /** An integer; null if it is absent. */
    public @Nullable Long numberOrNull(String name) {
        return checked(name, get(name), Long.class, "a whole number");
    }

    /** An integer; 0 if it is absent. */
    public long number(String name) {
        return number(name, 0);
    }

    /** An integer, or {@code absent}. */
    public long number(String name, long absent) {
        return Objects.requireNonNullElse(numberOrNull(name), absent);
    }

    /** An integer from {@code least} to {@code most}, or {@code absent}. */
    public long number(String name, long least, long most, long absent) {
        Long number = numberOrNull(name);
        if (number != null && (number < least || number > most)) {
            throw wrong(name, "a number from %d to %d".formatted(least, most));
        }
        return number == null ? absent : number;
    }

    private List<?> array(String name, String expected) {
        List<?> items = checked(name, get(name), List.class, expected);
        return items == null ? List.of() : items;
    }

    private String item(String name, @Nullable Object value, String expected) {
        if (!lenient && !(value instanceof String)) {
            throw wrong(name, expected);
        }
        return value instanceof String text ? text : "";
    }

    /** An array of strings; empty if it is absent. A lenient one has "" for any other item. */
    public List<String> texts(String name) {
        List<String> texts = new ArrayList<>();
        for (Object each : array(name, "an array of strings")) {
            texts.add(item(name, each, "an array of strings"));
        }
        return texts;
    }

    /** Like {@link #texts}, but a single string counts as an array of one. */
    public List<String> textOrTexts(String name) {
        return get(name) instanceof String text ? List.of(text) : texts(name);
    }

    private JsonObject nested(@Nullable Object value) {
        return new JsonObject(of(value).members, lenient, read != null);
    }

    /** A nested object; empty if it is absent. */
    public JsonObject object(String name) {
        return nested(checked(name, get(name), Map.class, "an object"));
    }

    /** A nested object; null if it is absent. */
    public @Nullable JsonObject objectOrNull(String name) {
        return get(name) == null ? null : object(name);
    }

    /** An array of objects; empty if it is absent. Any other item counts as an empty object. */
    public List<JsonObject> objects(String name) {
        List<JsonObject> objects = new ArrayList<>();
        array(name, "an array of objects").forEach(each -> objects.add(nested(each)));
        return objects;
    }

    /** An object of strings; empty if it is absent. */
    public Map<String, String> strings(String name) {
        Map<String, String> strings = new LinkedHashMap<>();
        object(name)
                .members
                .forEach((key, each) -> strings.put(key, item(name, each, "an object of strings")));
        return strings;
    }

    /** Whether a member is present and not zero, false or empty, which Go sends for "not set". */
    public boolean isSet(String name) {
        return isSet(get(name));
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

    /** Whether a value holds anything but zeros, at any depth. */
    public static boolean isNonZero(@Nullable Object value) {
        return switch (value) {
            case List<?> list -> list.stream().anyMatch(each -> isNonZero(each));
            case Map<?, ?> map -> map.values().stream().anyMatch(each -> isNonZero(each));
            case null, default -> isSet(value);
        };
    }

    /** The members of a {@link #tracked} object that were not asked for. */
    public Map<String, @Nullable Object> unread() {
        Map<String, @Nullable Object> unread = new LinkedHashMap<>(members);
        unread.keySet().removeAll(Objects.requireNonNull(read));
        return unread;
    }

    /** Rejects a {@link #tracked} object that has a member that was not asked for. */
    public void finish() {
        Set<String> unknown = unread().keySet();
        if (!unknown.isEmpty()) {
            throw CommandException.usage(
                    "unknown field '%s'; expected one of %s."
                            .formatted(
                                    unknown.iterator().next(),
                                    String.join(", ", Objects.requireNonNull(read))));
        }
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof JsonObject object && members.equals(object.members);
    }

    @Override
    public int hashCode() {
        return members.hashCode();
    }
}
