package io.queztl.vmm.snapshot;

import io.queztl.machine.state.Bytes;
import io.queztl.vmm.snapshot.StateReader.Fields;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Makes records of what {@link StateReader} has read. Only the types that the records themselves
 * name are ever made, whatever the bytes say.
 *
 * <p>A component that the bytes lack is what Java gives a new field: 0, false or null. One that the
 * record lacks is left out. So a state may gain and lose components between versions as long as
 * these are the right values; what needs more is the business of the record's constructor.
 */
final class StateBinder {
    private static final StateBinder LENIENT = new StateBinder(false);
    private static final StateBinder STRICT = new StateBinder(true);

    private final boolean strict;

    private StateBinder(boolean strict) {
        this.strict = strict;
    }

    /**
     * A record with these components.
     *
     * @throws IllegalArgumentException if a value does not fit its component, or the record refuses
     *     them
     */
    static <R extends Record> R record(Class<R> type, @Nullable Object value) {
        return LENIENT.bind(type, value, null);
    }

    /**
     * Like {@link #record}, but refuses a component that the record lacks, unless it is 0, false or
     * null and so says no more than its absence.
     *
     * @param earlier supplies the components that the value lacks; null for their defaults
     */
    static <R extends Record> R exactly(
            Class<R> type, @Nullable Object value, @Nullable Record earlier) {
        return STRICT.bind(type, value, earlier);
    }

    private <R extends Record> R bind(
            Class<R> type, @Nullable Object value, @Nullable Record earlier) {
        if (!(value instanceof Fields fields)) {
            throw new IllegalArgumentException(
                    "a %s is not a record".formatted(type.getSimpleName()));
        }
        RecordShape shape = RecordShape.of(type);
        @Nullable Object[] arguments = new @Nullable Object[shape.components.size()];
        int known = 0;
        for (int i = 0; i < arguments.length; i++) {
            RecordComponent component = shape.components.get(i);
            String name = component.getName();
            boolean present = fields.values().containsKey(name);
            known += present ? 1 : 0;
            try {
                arguments[i] =
                        present || earlier == null
                                ? value(
                                        component.getType(),
                                        component.getGenericType(),
                                        fields.values().get(name))
                                : RecordShape.value(component, earlier);
            } catch (ClassCastException | IllegalArgumentException e) {
                throw new IllegalArgumentException(name + ": " + e.getMessage(), e);
            }
        }
        if (strict && known != fields.values().size()) {
            refuseUnknown(shape, fields);
        }
        return type.cast(shape.create(arguments));
    }

    private static void refuseUnknown(RecordShape shape, Fields fields) {
        fields.values()
                .forEach((name, value) -> {
                    boolean empty = value == null || value.equals(0L) || value.equals(false);
                    if (!empty
                            && shape.components.stream().noneMatch(c -> c.getName().equals(name))) {
                        throw new IllegalArgumentException(
                                "this version of Queztl does not know '%s'".formatted(name));
                    }
                });
    }

    private @Nullable Object value(Class<?> type, Type full, @Nullable Object value) {
        if (type == int.class || type == Integer.class) {
            return value == null && type.isPrimitive() ? (Integer) 0 : integer(value);
        }
        if (type == long.class) {
            return value == null ? (Long) 0L : (Long) value;
        }
        if (type == boolean.class) {
            return value != null && (Boolean) value;
        }
        if (value == null) {
            return null;
        }
        if (type == Byte.class) {
            long n = (Long) value;
            if (n != (byte) n) {
                throw new IllegalArgumentException(n + " does not fit in a byte");
            }
            return (byte) n;
        }
        if (type == Long.class || type == String.class || type == Bytes.class) {
            return type.cast(value);
        }
        if (type.isEnum()) {
            return constant(type, (String) value);
        }
        if (type == List.class) {
            return list(((ParameterizedType) full).getActualTypeArguments()[0], (List<?>) value);
        }
        if (type == SortedMap.class) {
            return map(((ParameterizedType) full).getActualTypeArguments(), (Map<?, ?>) value);
        }
        if (type.isRecord()) {
            return bind(type.asSubclass(Record.class), value, null);
        }
        throw new IllegalStateException("unsupported state type " + type);
    }

    private static Object constant(Class<?> type, String name) {
        for (Object constant : type.getEnumConstants()) {
            if (((Enum<?>) constant).name().equals(name)) {
                return constant;
            }
        }
        throw new IllegalArgumentException("unknown value '%s'".formatted(name));
    }

    private static @Nullable Integer integer(@Nullable Object value) {
        if (value == null) {
            return null;
        }
        long n = (Long) value;
        if (n != (int) n) {
            throw new IllegalArgumentException(n + " is too large");
        }
        return (int) n;
    }

    private List<Object> list(Type element, List<?> values) {
        List<Object> list = new ArrayList<>(values.size());
        for (Object each : values) {
            list.add(present(element, each));
        }
        return List.copyOf(list);
    }

    private SortedMap<Object, Object> map(Type[] types, Map<?, ?> values) {
        SortedMap<Object, Object> map = new TreeMap<>();
        values.forEach((key, value) -> map.put(present(types[0], key), present(types[1], value)));
        return map;
    }

    private Object present(Type type, @Nullable Object value) {
        Class<?> raw = (Class<?>) type;
        Object bound = value(raw, type, value);
        if (bound == null) {
            throw new IllegalArgumentException("a %s is missing".formatted(raw.getSimpleName()));
        }
        return bound;
    }
}
