package io.queztl.cluster.backup;

import io.queztl.base.json.JsonObject;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiFunction;
import java.util.function.UnaryOperator;

/** A JSON object, such as a VM's description, whose values are replaced at paths of keys. */
final class JsonEdit {
    private Map<?, ?> members;

    JsonEdit(String text) throws IOException {
        members = JsonObject.parseDocument(text.getBytes(StandardCharsets.UTF_8)).members();
    }

    Map<?, ?> members() {
        return members;
    }

    /** Replaces a name. */
    void rename(String from, String to, String... path) {
        edit(value -> value.equals(from) ? to : value, path);
    }

    /** Replaces the values that exist at a path; all elements of an array are visited. */
    void edit(UnaryOperator<Object> change, String... path) {
        members = edited(members, List.of(path), change);
    }

    /** Replaces the values in the objects at a path, except those that are null. */
    void editMembers(BiFunction<String, Object, Object> change, String... path) {
        edit(
                value -> {
                    if (!(value instanceof Map<?, ?> object)) {
                        return value;
                    }
                    Map<Object, Object> copy = new LinkedHashMap<>(object);
                    object.keySet()
                            .forEach(key ->
                                    copy.computeIfPresent(
                                            key, (_, old) -> change.apply(key.toString(), old)));
                    return copy;
                },
                path);
    }

    private static Map<?, ?> edited(
            Map<?, ?> object, List<String> path, UnaryOperator<Object> change) {
        Map<Object, Object> copy = new LinkedHashMap<>(object);
        List<String> rest = path.subList(1, path.size());
        copy.computeIfPresent(path.getFirst(), (_, value) -> editedValue(value, rest, change));
        return copy;
    }

    private static Object editedValue(
            Object value, List<String> path, UnaryOperator<Object> change) {
        return switch (value) {
            case List<?> all ->
                    all.stream()
                            .filter(Objects::nonNull)
                            .map(each -> editedValue(each, path, change))
                            .toList();
            case Map<?, ?> object when !path.isEmpty() -> edited(object, path, change);
            default -> path.isEmpty() ? change.apply(value) : value;
        };
    }
}
