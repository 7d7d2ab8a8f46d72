package io.queztl.manual;

import static io.queztl.manual.Markdown.code;

import io.queztl.base.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/** The operations and schemas of {@code openapi.json}. */
final class RestPage {
    private static final String SOURCE =
            "frontends/daemon/src/main/resources/io/queztl/daemon/openapi.json";
    private static final List<String> CONSTRAINTS =
            List.of("const", "default", "minimum", "maximum", "maxLength", "pattern", "format");

    private final Markdown page = new Markdown();

    private RestPage() {}

    static Markdown of(Path checkout) throws IOException {
        JsonObject api = JsonObject.parseDocument(Files.readAllBytes(checkout.resolve(SOURCE)));
        RestPage rest = new RestPage();
        rest.addPaths(api.object("paths"));
        rest.addSchemas(api.object("components").object("schemas"));
        return rest.page;
    }

    private void addPaths(JsonObject paths) {
        Map<String, List<String>> resources = new LinkedHashMap<>();
        for (String path : paths.names()) {
            String resource = path.startsWith("/v1/") ? "/v1/" + path.split("/")[2] : "The daemon";
            resources.computeIfAbsent(resource, _ -> new ArrayList<>()).add(path);
        }
        resources.forEach((resource, names) -> {
            page.heading(2, resource);
            names.forEach(path -> addPath(path, paths.object(path)));
        });
    }

    private void addPath(String path, JsonObject item) {
        for (String method : item.names()) {
            if (!method.equals("parameters")) {
                page.heading(3, code(method.toUpperCase(Locale.ROOT) + " " + path));
                addOperation(item.object(method), item.objects("parameters"));
            }
        }
    }

    private void addOperation(JsonObject operation, List<JsonObject> shared) {
        String role = operation.text("x-role");
        page.paragraph(
                sentence(operation.text("summary"))
                        + sentence(operation.text("description"))
                        + (role.equals("none") ? "It needs no role." : "Role: " + role + "."));
        List<JsonObject> parameters = new ArrayList<>(shared);
        parameters.addAll(operation.objects("parameters"));
        List<String> items = new ArrayList<>();
        for (JsonObject each : parameters) {
            String name = "%s in the %s".formatted(code(each.text("name")), each.text("in"));
            items.add(item(name, each.object("schema"), each.flag("required"), each));
        }
        if (operation.objectOrNull("requestBody") instanceof JsonObject body) {
            items.addAll(contents("Body", body));
        }
        JsonObject responses = operation.object("responses");
        for (String status : responses.names()) {
            if (!status.equals("default")) {
                items.addAll(contents("Response " + status, responses.object(status)));
            }
        }
        page.list(items);
    }

    private void addSchemas(JsonObject schemas) {
        page.heading(2, "Schemas");
        for (String name : schemas.names().stream().sorted().toList()) {
            JsonObject schema = schemas.object(name);
            page.heading(3, name);
            List<String> fields = fields(schema);
            page.paragraph(
                    sentence(schema.text("description"))
                            + (fields.isEmpty() ? "Type: " + type(schema) + "." : ""));
            page.list(fields);
        }
    }

    /** Returns an item for each media type of a request or response. */
    private static List<String> contents(String name, JsonObject message) {
        JsonObject content = message.object("content");
        List<String> items = new ArrayList<>();
        for (String media : content.names()) {
            String label = media.equals("application/json") ? name : name + " as " + code(media);
            JsonObject schema = content.object(media).object("schema");
            items.add(item(label, schema, message.flag("required"), message));
        }
        return items.isEmpty() ? List.of(name + description(message)) : items;
    }

    private static List<String> fields(JsonObject schema) {
        if (schema.objectOrNull("items") instanceof JsonObject element) {
            return fields(element);
        }
        if (schema.get("additionalProperties") instanceof Map<?, ?> values) {
            return fields(JsonObject.of(values));
        }
        JsonObject properties = schema.object("properties");
        List<String> items = new ArrayList<>();
        for (String name : properties.names()) {
            JsonObject field = properties.object(name);
            items.add(item(code(name), field, schema.texts("required").contains(name), field));
        }
        return items;
    }

    private static String item(String name, JsonObject schema, boolean required, JsonObject owner) {
        String head = "%s (%s%s)".formatted(name, type(schema), required ? ", required" : "");
        StringBuilder item = new StringBuilder(head + description(owner));
        for (String field : fields(schema)) {
            item.append(("\n- " + field).replace("\n", "\n    "));
        }
        return item.toString();
    }

    private static String type(JsonObject schema) {
        StringBuilder type = new StringBuilder(baseType(schema));
        for (String constraint : CONSTRAINTS) {
            if (schema.get(constraint) instanceof Object value) {
                type.append(", ").append(constraint).append(' ').append(code(value));
            }
        }
        return type.toString();
    }

    private static String baseType(JsonObject schema) {
        if (schema.textOrNull("$ref") instanceof String reference) {
            return Markdown.linkTo(reference.substring(reference.lastIndexOf('/') + 1));
        }
        if (schema.get("enum") instanceof List<?> values) {
            return "one of " + Markdown.codes(values);
        }
        if (schema.isSet("oneOf")) {
            return schema.objects("oneOf").stream()
                    .map(RestPage::type)
                    .collect(Collectors.joining(" or "));
        }
        if (schema.objectOrNull("items") instanceof JsonObject element) {
            return "array of " + type(element);
        }
        if (schema.get("additionalProperties") instanceof Map<?, ?> values) {
            return "map of " + type(JsonObject.of(values));
        }
        return schema.isSet("type") ? String.join(" or ", schema.textOrTexts("type")) : "any";
    }

    private static String description(JsonObject owner) {
        String text = owner.text("description");
        return text.isEmpty() ? "" : ": " + Markdown.plain(text);
    }

    private static String sentence(String text) {
        return text.isEmpty() ? "" : Markdown.plain(text) + (text.endsWith(".") ? " " : ". ");
    }
}
