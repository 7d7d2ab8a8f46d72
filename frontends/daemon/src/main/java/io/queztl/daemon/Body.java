package io.queztl.daemon;

import io.queztl.api.VmDefinitionJson;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The JSON object of a request. Each accessor consumes its member, and treats {@code null} as
 * absent; a value of the wrong type is reported with status 400.
 */
final class Body {
    private final Map<String, @Nullable Object> unread;
    private final List<String> expected = new ArrayList<>();

    Body(Map<String, @Nullable Object> members) {
        unread = new LinkedHashMap<>(members);
    }

    /** A member of any type. */
    @Nullable Object take(String name) {
        expected.add(name);
        return unread.remove(name);
    }

    private <T> @Nullable T take(String name, Class<T> type, String description) throws Problem {
        Object value = take(name);
        if (value != null && !type.isInstance(value)) {
            throw wrongType(name, description);
        }
        return type.cast(value);
    }

    private static Problem wrongType(String name, String description) {
        return new Problem(400, "'%s' must be %s.".formatted(name, description));
    }

    @Nullable String text(String name) throws Problem {
        return take(name, String.class, "a string");
    }

    String requiredText(String name) throws Problem {
        String text = text(name);
        if (text == null) {
            throw new Problem(400, "'%s' is missing; add it as a string.".formatted(name));
        }
        return text;
    }

    @Nullable Long number(String name) throws Problem {
        return take(name, Long.class, "a whole number");
    }

    /** A whole number from {@code least} to {@code most}, or {@code absent}. */
    long number(String name, long least, long most, long absent) throws Problem {
        Long number = number(name);
        if (number != null && (number < least || number > most)) {
            throw wrongType(name, "a number from %d to %d".formatted(least, most));
        }
        return number == null ? absent : number;
    }

    /** A boolean; false if it is absent. */
    boolean flag(String name) throws Problem {
        return Boolean.TRUE.equals(take(name, Boolean.class, "true or false"));
    }

    /** An array of strings; empty if it is absent. */
    List<String> texts(String name) throws Problem {
        List<String> texts = new ArrayList<>();
        List<?> values = take(name, List.class, "an array of strings");
        for (Object value : values == null ? List.of() : values) {
            if (!(value instanceof String text)) {
                throw wrongType(name, "an array of strings");
            }
            texts.add(text);
        }
        return texts;
    }

    /** An object, whose members are read in the same way. */
    @Nullable Body object(String name) throws Problem {
        Map<?, ?> object = take(name, Map.class, "an object");
        if (object == null) {
            return null;
        }
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        object.forEach((key, value) -> members.put(String.valueOf(key), value));
        return new Body(members);
    }

    /** The member {@code labels}; empty if it is absent. */
    Map<String, String> labels() {
        return VmDefinitionJson.readLabels(take("labels"));
    }

    /** The members that no accessor has consumed. */
    Map<String, @Nullable Object> unread() {
        return unread;
    }

    /** Rejects a member that no accessor has consumed. */
    void finish() throws Problem {
        if (!unread.isEmpty()) {
            throw new Problem(
                    400,
                    "unknown field '%s'; expected one of %s."
                            .formatted(
                                    unread.keySet().iterator().next(),
                                    String.join(", ", expected)));
        }
    }
}
