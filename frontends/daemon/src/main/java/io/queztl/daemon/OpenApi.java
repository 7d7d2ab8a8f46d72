package io.queztl.daemon;

import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Serves {@code openapi.json}, with the schemas of a VM description derived from its records. */
final class OpenApi {
    private static byte @Nullable [] document;

    private OpenApi() {}

    /** Returns the document, which the caller must not change. */
    static synchronized byte[] document() throws IOException {
        if (document == null) {
            JsonObject written = JsonObject.parseDocument(WebFiles.resource("openapi.json"));
            JsonObject components = written.object("components");
            JsonObject schemas = components.object("schemas");
            Map<String, Object> derived =
                    VmSpecJson.schemas(
                            "VmDescription",
                            schemas.object("VmDescription").object("properties").members());
            document =
                    Json.pretty(
                                    with(
                                            written,
                                            Map.of(
                                                    "components",
                                                    with(
                                                            components,
                                                            Map.of(
                                                                    "schemas",
                                                                    with(schemas, derived))))))
                            .getBytes(StandardCharsets.UTF_8);
        }
        return document;
    }

    private static Map<String, @Nullable Object> with(JsonObject object, Map<String, ?> more) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>(object.members());
        members.putAll(more);
        return members;
    }
}
