package io.queztl.docker.http;

import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The default members of objects in Docker's API, from {@code defaults.json}. Clients read them
 * without checking that they exist.
 */
public enum Defaults {
    CONFIG("Config"),
    HOST_CONFIG("HostConfig"),
    NETWORK_SETTINGS("NetworkSettings"),
    ENDPOINT("Endpoint");

    private static final JsonObject ALL = read();

    private final String key;

    Defaults(String key) {
        this.key = key;
    }

    private static JsonObject read() {
        try {
            return JsonObject.of(Json.parse(Resources.text("defaults.json")));
        } catch (Json.SyntaxException e) {
            throw new IllegalStateException("defaults.json", e);
        }
    }

    /** An object with exactly the schema's members: the given values, else the defaults. */
    public Map<String, @Nullable Object> complete(Map<String, ? extends @Nullable Object> set) {
        return merged(JsonObject.of(ALL.members().get(key)), JsonObject.of(set));
    }

    private static Map<String, @Nullable Object> merged(JsonObject defaults, JsonObject set) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        for (Map.Entry<String, @Nullable Object> each : defaults.members().entrySet()) {
            Object value = set.members().get(each.getKey());
            if (each.getValue() instanceof Map<?, ?> within && !within.isEmpty()) {
                members.put(each.getKey(), merged(JsonObject.of(within), JsonObject.of(value)));
            } else {
                members.put(
                        each.getKey(), value == null || "".equals(value) ? each.getValue() : value);
            }
        }
        return members;
    }
}
