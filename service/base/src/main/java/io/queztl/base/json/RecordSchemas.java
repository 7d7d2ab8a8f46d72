package io.queztl.base.json;

import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Derives the JSON Schemas of what a strict {@link RecordJson} reads, as components of OpenAPI. */
public final class RecordSchemas {
    private final RecordJson json;
    private final String prefix;
    private final Map<String, Object> schemas = new TreeMap<>();

    /** The name of each schema begins with {@code prefix}. */
    public RecordSchemas(RecordJson json, String prefix) {
        this.json = json;
        this.prefix = prefix;
    }

    /** Returns a reference to a named schema. */
    public static Map<String, Object> reference(String name) {
        return Map.of("$ref", "#/components/schemas/" + name);
    }

    /** Returns the schemas so far, by name. */
    public Map<String, Object> all() {
        return schemas;
    }

    /** Returns the name of a type's schema. */
    public String name(Class<?> type) {
        Class<?> outer = type.getEnclosingClass();
        return prefix + (outer == null ? "" : outer.getSimpleName()) + type.getSimpleName();
    }

    /**
     * Adds or replaces the schema of a record, and adds those of its components.
     *
     * @param more further properties
     * @param adjust edits the names of the required properties
     */
    public void define(
            String name, Class<?> type, Map<String, ?> more, Consumer<List<String>> adjust) {
        Map<String, Object> properties = new LinkedHashMap<>();
        List<String> required = new ArrayList<>();
        // Before the components, which may refer to it.
        schemas.put(
                name,
                new TreeMap<>(
                        Map.of(
                                "type",
                                "object",
                                "properties",
                                properties,
                                "required",
                                required,
                                "additionalProperties",
                                false)));
        if (Stream.of(type.getInterfaces()).anyMatch(Class::isSealed)) {
            properties.put(RecordJson.KIND, choice(List.of(RecordJson.kind(type))));
            required.add(RecordJson.KIND);
        }
        for (RecordComponent component : type.getRecordComponents()) {
            properties.put(component.getName(), of(component.getGenericType()));
            if (json.isRequired(component)) {
                required.add(component.getName());
            }
        }
        properties.putAll(new TreeMap<>(more));
        adjust.accept(required);
    }

    private Map<String, Object> of(Type type) {
        if (type instanceof ParameterizedType generic) {
            if (generic.getRawType() == Map.class) {
                return Map.of(
                        "type", "object", "additionalProperties", of(RecordJson.argument(type, 1)));
            }
            Map<String, Object> element = of(RecordJson.argument(type, 0));
            return generic.getRawType() == Optional.class
                    ? Map.of("oneOf", List.of(element, Map.of("type", "null")))
                    : Map.of("type", "array", "items", element);
        }
        Class<?> plain = (Class<?>) type;
        if (json.isText(plain)) {
            return Map.of("type", "string");
        }
        if (plain.isEnum()) {
            return choice(
                    Stream.of(plain.getEnumConstants())
                            .map(each -> json.write(each, plain))
                            .toList());
        }
        if (plain.isSealed()) {
            return Map.of(
                    "oneOf", Stream.of(plain.getPermittedSubclasses()).map(this::of).toList());
        }
        if (plain.isRecord()) {
            return ofRecord(plain);
        }
        return switch (plain.getSimpleName()) {
            case "boolean", "Boolean" -> Map.of("type", "boolean");
            case "int", "Integer" -> Map.of("type", "integer", "format", "int32");
            case "long", "Long" -> Map.of("type", "integer", "format", "int64");
            case "double", "Double", "Number" -> Map.of("type", "number");
            default -> throw new IllegalStateException("no JSON format is registered for " + type);
        };
    }

    private Map<String, Object> ofRecord(Class<?> type) {
        if (RecordJson.isMap(type.getRecordComponents())) {
            return of(type.getRecordComponents()[0].getGenericType());
        }
        if (!schemas.containsKey(name(type))) {
            define(name(type), type, Map.of(), _ -> {});
        }
        return reference(name(type));
    }

    private static Map<String, Object> choice(List<?> values) {
        return Map.of("type", "string", "enum", values);
    }
}
