package io.queztl.vmm.snapshot;

import io.queztl.machine.state.Bytes;
import java.io.ByteArrayOutputStream;
import java.lang.reflect.RecordComponent;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Writes state records as bytes that name their own components, so that a version which has other
 * components can read them, too. Each value is a type byte followed by its content:
 *
 * <pre>
 *   NULL, FALSE, TRUE
 *   NUMBER   the number, see below
 *   STRING   number of bytes, UTF-8
 *   BYTES    number of bytes, the bytes
 *   LIST     number of elements, the elements
 *   NUMBERS  like LIST, for numbers only, without the type byte before each
 *   MAP      number of entries, for each its key and its value
 *   RECORD   number of its shape, [a new shape: number of components, their names as strings], the
 *            components
 * </pre>
 *
 * <p>A constant of an enum is its name. A number is its zigzag form (0, -1, 1, -2 … become 0, 1, 2,
 * 3 …) in groups of seven bits, the lowest first, with bit 7 set in all bytes but the last. Shapes
 * are counted from 0 in each part.
 */
final class StateWriter {
    static final int NULL = 0;
    static final int FALSE = 1;
    static final int TRUE = 2;
    static final int NUMBER = 3;
    static final int STRING = 4;
    static final int BYTES = 5;
    static final int LIST = 6;
    static final int NUMBERS = 7;
    static final int MAP = 8;
    static final int RECORD = 9;

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final Map<Class<?>, Integer> shapes = new HashMap<>();

    private StateWriter() {}

    /** The bytes of one record. */
    static byte[] write(Record state) {
        StateWriter writer = new StateWriter();
        writer.value(state);
        return writer.out.toByteArray();
    }

    /** The bytes of a record with only the components that differ from an earlier one's. */
    static byte[] writeChanges(Record state, Record earlier) {
        List<RecordComponent> changed = new ArrayList<>();
        for (RecordComponent c : RecordShape.of(state.getClass()).components) {
            if (!Objects.equals(RecordShape.value(c, state), RecordShape.value(c, earlier))) {
                changed.add(c);
            }
        }
        StateWriter writer = new StateWriter();
        // No nested record may share this incomplete shape.
        writer.record(state, Record.class, changed);
        return writer.out.toByteArray();
    }

    private void value(@Nullable Object value) {
        switch (value) {
            case null -> out.write(NULL);
            case Boolean b -> out.write(b ? TRUE : FALSE);
            case Long n -> number(NUMBER, n);
            case Integer n -> number(NUMBER, n);
            case Byte n -> number(NUMBER, n);
            case Enum<?> e -> bytes(STRING, e.name().getBytes(StandardCharsets.UTF_8));
            case String s -> bytes(STRING, s.getBytes(StandardCharsets.UTF_8));
            case Bytes b -> bytes(BYTES, b.toArray());
            case List<?> list -> list(list);
            case Map<?, ?> map -> {
                number(MAP, map.size());
                map.forEach((key, content) -> {
                    value(key);
                    value(content);
                });
            }
            case Record r -> record(r);
            default ->
                    throw new IllegalArgumentException(
                            "unsupported state type " + value.getClass());
        }
    }

    private void list(List<?> list) {
        if (!list.isEmpty() && list.stream().allMatch(Number.class::isInstance)) {
            number(NUMBERS, list.size());
            list.forEach(n -> number(((Number) n).longValue()));
        } else {
            number(LIST, list.size());
            list.forEach(this::value);
        }
    }

    private void record(Record record) {
        record(record, record.getClass(), RecordShape.of(record.getClass()).components);
    }

    private void record(Record record, Class<?> key, List<RecordComponent> components) {
        Integer shape = shapes.putIfAbsent(key, shapes.size());
        number(RECORD, shape == null ? shapes.size() - 1 : shape);
        if (shape == null) {
            number(components.size());
            for (RecordComponent c : components) {
                bytes(STRING, c.getName().getBytes(StandardCharsets.UTF_8));
            }
        }
        for (RecordComponent c : components) {
            value(RecordShape.value(c, record));
        }
    }

    private void bytes(int kind, byte[] bytes) {
        number(kind, bytes.length);
        out.writeBytes(bytes);
    }

    private void number(int kind, long value) {
        out.write(kind);
        number(value);
    }

    private void number(long value) {
        long left = value << 1 ^ value >> 63;
        while ((left & ~0x7f) != 0) {
            out.write((int) left & 0x7f | 0x80);
            left >>>= 7;
        }
        out.write((int) left);
    }
}
