package io.queztl.e2e.engine;

import io.queztl.testkit.oracle.DockerSchema;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import tools.jackson.databind.JsonNode;

/** Compares the types in responses with those of the API's schema. Thread-safe. */
final class SchemaCheck {
    private final DockerSchema schema;
    private final Map<String, Map<String, String>> types = new ConcurrentHashMap<>();
    private final Set<String> errors = ConcurrentHashMap.newKeySet();

    SchemaCheck(DockerSchema schema) {
        this.schema = schema;
    }

    void check(String route, Reply reply) throws IOException {
        JsonNode body = reply.json();
        if (reply.status() >= 400
                && !route.startsWith("HEAD")
                && !body.path("message").isString()) {
            errors.add("%s: status %d has no message".formatted(route, reply.status()));
        }
        check(
                route,
                types.computeIfAbsent(
                        route + reply.status(), _ -> schema.types(route, reply.status())),
                "",
                body);
    }

    /** As in Docker's own responses, any value may be null. */
    private void check(String route, Map<String, String> expected, String path, JsonNode value) {
        if (!(expected.get(path) instanceof String type)
                || value.isNull()
                || value.isMissingNode()) {
            return;
        }
        boolean fits =
                switch (type) {
                    case "object" -> value.isObject();
                    case "array" -> value.isArray();
                    case "string" -> value.isString();
                    case "integer" -> value.isIntegralNumber();
                    case "number" -> value.isNumber();
                    case "boolean" -> value.isBoolean();
                    default -> throw new IllegalStateException(type);
                };
        if (!fits) {
            errors.add("%s: %s is no %s".formatted(route, path, type));
        } else if (value.isArray()) {
            value.forEach(each -> check(route, expected, path + "[]", each));
        }
        for (Map.Entry<String, JsonNode> member : value.properties()) {
            String named = path + "." + member.getKey();
            check(
                    route,
                    expected,
                    expected.containsKey(named) ? named : path + ".*",
                    member.getValue());
        }
    }

    /** Returns the errors since the last call. */
    List<String> takeErrors() {
        List<String> all = errors.stream().sorted().toList();
        all.forEach(errors::remove);
        return all;
    }
}
