package io.queztl.base.json;

import io.queztl.base.Secret;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Converts records to JSON objects, one field per component, and back. Input is untrusted: every
 * value is checked, and each record's constructor validates the result.
 *
 * <table>
 *   <caption>How components are represented</caption>
 *   <tr><td>{@code boolean}, {@code int}, {@code long}, {@code double}, {@code String}</td><td>unchanged</td></tr>
 *   <tr><td>a {@link Secret}</td><td>its text</td></tr>
 *   <tr><td>an enum</td><td>its name in lower case</td></tr>
 *   <tr><td>{@code List} or {@code Set}, {@code Map} with string keys</td><td>an array, an object</td></tr>
 *   <tr><td>a record</td><td>an object; a record of a single map is that map</td></tr>
 *   <tr><td>a sealed interface of records</td><td>an object whose {@code kind} is the record's name
 *       without a trailing {@code Config} or {@code Link}</td></tr>
 *   <tr><td>any other type</td><td>a string, if a {@link Text} is registered for it</td></tr>
 * </table>
 *
 * <p>A field may be omitted if it is nullable, {@code false}, an empty list or map, or has a
 * default.
 */
public final class RecordJson {
    /** The JDK caches neither a record's components nor their annotations. */
    private static final ClassValue<RecordComponent[]> COMPONENTS =
            new ClassValue<>() {
                @Override
                protected RecordComponent[] computeValue(Class<?> type) {
                    return type.getRecordComponents();
                }
            };

    private static final Map<RecordComponent, Boolean> NULLABLE = new ConcurrentHashMap<>();

    /** For records of plain values only; ignores unknown fields. */
    public static final RecordJson PLAIN = new RecordJson(Map.of(), Map.of(), false);

    static final String KIND = "kind";

    private final Map<Class<?>, Text<?>> texts;
    private final Map<String, ?> defaults;
    private final boolean strict;
    private final Map<Class<?>, Codec<?>> codecs;

    /**
     * Converts values of one type to and from strings.
     *
     * @param write formats a value
     * @param read parses a value; throws {@link IllegalArgumentException} if the string is invalid
     */
    public record Text<T>(Function<T, String> write, Function<String, T> read) {}

    /**
     * Converts values of one type, which has a format of its own, to and from JSON objects.
     *
     * @param write returns the members of the object
     * @param read validates the members, and builds the value
     */
    public record Codec<T>(
            Function<T, Map<String, @Nullable Object>> write, Function<Map<?, ?>, T> read) {}

    /** A field is unknown, missing or of the wrong type. Callers add context to the message. */
    public static final class ShapeException extends Exception {
        private static final long serialVersionUID = 1L;

        ShapeException(String message) {
            super(message);
        }
    }

    /**
     * @param texts types that are represented as strings
     * @param defaults values of omitted fields, keyed by {@code Type.component}
     * @param strict whether unknown fields are rejected
     */
    public RecordJson(Map<Class<?>, Text<?>> texts, Map<String, ?> defaults, boolean strict) {
        this(texts, defaults, strict, Map.of());
    }

    /** Returns a copy that converts some types with codecs. */
    public RecordJson with(Map<Class<?>, Codec<?>> other) {
        return new RecordJson(texts, defaults, strict, other);
    }

    private RecordJson(
            Map<Class<?>, Text<?>> texts,
            Map<String, ?> defaults,
            boolean strict,
            Map<Class<?>, Codec<?>> codecs) {
        this.codecs = codecs;
        this.texts = texts;
        this.defaults = defaults;
        this.strict = strict;
    }

    /** Returns whether values of a type are strings. */
    boolean isText(Class<?> type) {
        return type == String.class || type == Secret.class || texts.containsKey(type);
    }

    /** Returns whether an object without this field is refused. */
    boolean isRequired(RecordComponent component) {
        try {
            Object _ = defaultValue(component.getDeclaringRecord(), component, "");
            return false;
        } catch (ShapeException e) {
            return true;
        }
    }

    // ---- writing

    /** Returns the record's fields in order, omitting null values. */
    public Map<String, @Nullable Object> write(Record record) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        RecordComponent[] components = COMPONENTS.get(record.getClass());
        if (isMap(components) && value(components[0], record) instanceof Map<?, ?> map) {
            map.forEach((name, each) ->
                    members.put(
                            String.valueOf(name),
                            json(each, argument(components[0].getGenericType(), 1))));
            return members;
        }
        for (RecordComponent component : components) {
            Object value = value(component, record);
            if (value != null) {
                members.put(component.getName(), json(value, component.getGenericType()));
            }
        }
        return members;
    }

    static boolean isMap(RecordComponent... components) {
        return components.length == 1 && components[0].getType() == Map.class;
    }

    private static @Nullable Object value(RecordComponent component, Record record) {
        try {
            return component.getAccessor().invoke(record);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Returns the JSON value for a value of any supported type. */
    public @Nullable Object write(@Nullable Object value, Type type) {
        return json(value, type);
    }

    private @Nullable Object json(@Nullable Object value, Type type) {
        if (value != null && codecs.get(raw(type)) instanceof Codec<?> codec) {
            return written(codec, value);
        }
        if (value != null && texts.get(type) instanceof Text<?> text) {
            return written(text, value);
        }
        return switch (value) {
            case null -> null;
            case Optional<?> optional -> json(optional.orElse(null), argument(type, 0));
            case Collection<?> list ->
                    list.stream().map(each -> json(each, argument(type, 0))).toList();
            case Map<?, ?> map -> {
                Map<String, @Nullable Object> members = new LinkedHashMap<>();
                map.forEach((name, each) ->
                        members.put(String.valueOf(name), json(each, argument(type, 1))));
                yield members;
            }
            case Record record -> {
                Map<String, @Nullable Object> members = new LinkedHashMap<>();
                if (type instanceof Class<?> declared && declared.isSealed()) {
                    members.put(KIND, kind(record.getClass()));
                }
                members.putAll(write(record));
                yield members;
            }
            case Enum<?> constant -> constant.name().toLowerCase(Locale.ROOT);
            case Number number -> number;
            case Boolean flag -> flag;
            case String text -> text;
            case Secret secret -> secret.reveal();
            default -> throw new IllegalStateException("no JSON format is registered for " + type);
        };
    }

    @SuppressWarnings("unchecked") // the map is keyed by the value's type
    private static <T> String written(Text<T> text, Object value) {
        return text.write().apply((T) value);
    }

    @SuppressWarnings("unchecked") // the map is keyed by the value's type
    private static <T> Object written(Codec<T> codec, Object value) {
        return codec.write().apply((T) value);
    }

    private static Type raw(Type type) {
        return type instanceof ParameterizedType generic ? generic.getRawType() : type;
    }

    static String kind(Class<?> type) {
        String name = type.getSimpleName().replaceFirst("(?<=.)(Config|Link)$", "");
        return name.substring(0, 1).toLowerCase(Locale.ROOT) + name.substring(1);
    }

    // ---- reading

    /**
     * Builds a record from a parsed JSON object.
     *
     * @throws ShapeException if a field is missing or has the wrong type
     * @throws RuntimeException whatever the record's constructor throws for an invalid value
     */
    public <T> T read(Class<T> type, Map<?, ?> members) throws ShapeException {
        return type.cast(record(type, members, ""));
    }

    /**
     * Builds a value of any supported type.
     *
     * @param name what error messages call the value
     */
    public Object read(Type type, Object json, String name) throws ShapeException {
        return required(json, type, name);
    }

    private Object record(Class<?> type, Map<?, ?> members, String at) throws ShapeException {
        RecordComponent[] components = COMPONENTS.get(type);
        if (isMap(components)) {
            return make(
                    type,
                    new Class<?>[] {Map.class},
                    value(members, components[0].getGenericType(), at));
        }
        if (strict) {
            List<String> names = Arrays.stream(components).map(RecordComponent::getName).toList();
            for (Object name : members.keySet()) {
                if (!names.contains(name)) {
                    throw new ShapeException(
                            "unknown field '%s'; expected %s"
                                    .formatted(
                                            at + name,
                                            names.isEmpty()
                                                    ? "no fields"
                                                    : "one of " + String.join(", ", names)));
                }
            }
        }
        @Nullable Object[] values = new @Nullable Object[components.length];
        Class<?>[] types = new Class<?>[components.length];
        for (int i = 0; i < components.length; i++) {
            String name = components[i].getName();
            types[i] = components[i].getType();
            Object member = members.get(name);
            values[i] =
                    member == null
                            ? defaultValue(type, components[i], at)
                            : value(member, components[i].getGenericType(), at + name);
        }
        return make(type, types, values);
    }

    private static Object make(Class<?> type, Class<?>[] types, @Nullable Object... values) {
        try {
            return type.getDeclaredConstructor(types).newInstance(values);
        } catch (InvocationTargetException e) {
            if (e.getCause() instanceof RuntimeException reason) {
                throw reason;
            }
            throw new IllegalStateException(e);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    private @Nullable Object defaultValue(Class<?> owner, RecordComponent component, String at)
            throws ShapeException {
        Object usual = defaults.get(owner.getSimpleName() + "." + component.getName());

        if (usual != null
                || NULLABLE.computeIfAbsent(
                        component,
                        each -> each.getAnnotatedType().isAnnotationPresent(Nullable.class))) {
            return usual;
        }
        Class<?> raw = component.getType();
        if (raw == boolean.class) {
            return false;
        }
        if (raw == List.class) {
            return List.of();
        }
        if (raw == Map.class || raw.isRecord()) {
            return value(Map.of(), component.getGenericType(), at + component.getName());
        }
        return value(null, component.getGenericType(), at + component.getName());
    }

    private @Nullable Object value(@Nullable Object json, Type type, String at)
            throws ShapeException {
        if (codecs.get(raw(type)) instanceof Codec<?> codec) {
            return json instanceof Map<?, ?> members
                    ? codec.read().apply(members)
                    : check(false, json, at, "an object");
        }
        if (type instanceof ParameterizedType generic) {
            Type raw = generic.getRawType();
            if (raw == Optional.class) {
                return json == null
                        ? Optional.empty()
                        : Optional.of(required(json, argument(type, 0), at));
            }
            if (raw == List.class) {
                return list(json, argument(type, 0), at);
            }
            if (raw == Set.class) {
                return new LinkedHashSet<>(list(json, argument(type, 0), at));
            }
            Map<String, Object> map = map(json, argument(type, 1), at);
            return raw == SortedMap.class ? new TreeMap<>(map) : map;
        }
        Class<?> plain = (Class<?>) type;
        if (plain == Number.class) {
            return check(json instanceof Number, json, at, "a number");
        }
        if (plain == double.class || plain == Double.class) {
            return json instanceof Number n
                    ? (Object) n.doubleValue()
                    : check(false, json, at, "a number");
        }
        if (plain == boolean.class || plain == Boolean.class) {
            return check(json instanceof Boolean, json, at, "true or false");
        }
        if (plain == long.class || plain == Long.class) {
            return check(json instanceof Long, json, at, "a whole number");
        }
        if (plain == int.class || plain == Integer.class) {
            if (json instanceof Long n && n == n.intValue()) {
                return n.intValue();
            }
            return check(false, json, at, "a whole number of at most 32 bits");
        }
        if (plain.isEnum()) {
            return constant(json, plain, at);
        }
        if (plain.isSealed() || plain.isRecord() && !texts.containsKey(plain)) {
            if (json instanceof Map<?, ?> members) {
                String within = at + ".";
                if (plain.isRecord()) {
                    return record(plain, members, within);
                }
                Map<?, ?> others = new LinkedHashMap<>(members);
                others.remove(KIND);
                return record(kind(plain, members, at), others, within);
            }
            return check(false, json, at, "an object");
        }
        Object text = check(json instanceof String, json, at, "a string");
        if (plain == Secret.class) {
            return Secret.of(String.valueOf(text));
        }
        return plain == String.class ? text : text(String.valueOf(text), plain, at);
    }

    private Object required(@Nullable Object json, Type type, String at) throws ShapeException {
        Object value = value(json, type, at);
        if (value == null) {
            throw new ShapeException("'%s' is null".formatted(at));
        }
        return value;
    }

    private static @Nullable Object check(
            boolean right, @Nullable Object json, String at, String what) throws ShapeException {
        if (!right) {
            throw new ShapeException("'%s' must be %s".formatted(at, what));
        }
        return json;
    }

    private List<Object> list(@Nullable Object json, Type type, String at) throws ShapeException {
        boolean strings = type == String.class;
        if (!(json instanceof List<?> list)
                || strings && !list.stream().allMatch(String.class::isInstance)) {
            throw new ShapeException(
                    "'%s' must be an array%s".formatted(at, strings ? " of strings" : ""));
        }
        List<Object> values = new ArrayList<>();
        for (Object each : list) {
            values.add(required(each, type, "%s[%d]".formatted(at, values.size())));
        }
        return values;
    }

    private Map<String, Object> map(@Nullable Object json, Type type, String at)
            throws ShapeException {
        if (!(json instanceof Map<?, ?> members)) {
            throw new ShapeException("'%s' must be an object".formatted(at));
        }
        Map<String, Object> values = new LinkedHashMap<>();
        for (Map.Entry<?, ?> each : members.entrySet()) {
            String name = String.valueOf(each.getKey());
            values.put(name, required(each.getValue(), type, at + "." + name));
        }
        return values;
    }

    private static Class<?> kind(Class<?> type, Map<?, ?> members, String at)
            throws ShapeException {
        Class<?>[] kinds = type.getPermittedSubclasses();
        for (Class<?> each : kinds) {
            if (kind(each).equals(members.get(KIND))) {
                return each;
            }
        }
        throw new ShapeException(
                "'%s.kind' must be %s"
                        .formatted(
                                at, choice(Arrays.stream(kinds).map(RecordJson::kind).toList())));
    }

    private static Object constant(@Nullable Object json, Class<?> type, String at)
            throws ShapeException {
        List<String> names = new ArrayList<>();
        for (Object constant : type.getEnumConstants()) {
            String name = ((Enum<?>) constant).name().toLowerCase(Locale.ROOT);
            if (name.equals(json)) {
                return constant;
            }
            names.add(name);
        }
        throw new ShapeException("'%s' must be %s".formatted(at, choice(names)));
    }

    private static String choice(List<String> names) {
        return names.stream().collect(Collectors.joining("', '", "one of '", "'"));
    }

    private Object text(String text, Class<?> type, String at) throws ShapeException {
        Text<?> known = texts.get(type);
        if (known == null) {
            throw new IllegalStateException("no JSON format is registered for " + type);
        }
        try {
            return known.read().apply(text);
        } catch (IllegalArgumentException e) {
            throw new ShapeException("'%s' cannot be '%s'".formatted(at, text));
        }
    }

    static Type argument(Type type, int index) {
        return ((ParameterizedType) type).getActualTypeArguments()[index];
    }
}
