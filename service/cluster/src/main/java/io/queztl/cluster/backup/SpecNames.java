package io.queztl.cluster.backup;

import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A VM's description, in which the names of things on its node can be replaced. */
final class SpecNames {
    private Map<?, ?> members;

    SpecNames(String text) throws IOException {
        members = JsonObject.parseDocument(text.getBytes(StandardCharsets.UTF_8)).members();
    }

    /** Replaces the name at a path of keys; all elements of an array are visited. */
    void rename(String from, String to, String... path) {
        members = renamed(members, List.of(path), from, to);
    }

    private static Map<?, ?> renamed(Map<?, ?> object, List<String> path, String from, String to) {
        Map<Object, Object> copy = new LinkedHashMap<>(object);
        List<String> rest = path.subList(1, path.size());
        copy.computeIfPresent(path.getFirst(), (_, value) -> renamedValue(value, rest, from, to));
        return copy;
    }

    private static Object renamedValue(Object value, List<String> path, String from, String to) {
        return switch (value) {
            case List<?> all ->
                    all.stream().map(each -> renamedValue(each, path, from, to)).toList();
            case Map<?, ?> object when !path.isEmpty() -> renamed(object, path, from, to);
            default -> path.isEmpty() && value.equals(from) ? to : value;
        };
    }

    VmSpec read(Home home) {
        return VmSpecJson.read(members, "the description in the backup", home);
    }
}
