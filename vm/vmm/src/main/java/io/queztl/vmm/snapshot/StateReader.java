package io.queztl.vmm.snapshot;

import static io.queztl.vmm.snapshot.StateWriter.*;

import io.queztl.machine.state.Bytes;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads the format of {@link StateWriter} from untrusted input: any malformed input causes an
 * {@link IllegalArgumentException}, and memory use is bounded by a multiple of the input's size.
 * Records become maps by component name, for {@link StateBinder}.
 */
final class StateReader {
    private static final int MAX_DEPTH = 32;

    /** A stated count is not trusted with more memory than this many elements take. */
    private static final int MAX_PRESIZE = 1024;

    private final ByteBuffer in;
    private final List<List<String>> shapes = new ArrayList<>();

    private int valuesLeft;

    private StateReader(ByteBuffer in, int maxValues) {
        this.in = in;
        valuesLeft = maxValues;
    }

    /** What the components of a record hold, by name. */
    record Fields(Map<String, @Nullable Object> values) {}

    /** The one value that the bytes are. */
    static @Nullable Object read(ByteBuffer bytes) {
        return read(bytes, Integer.MAX_VALUE);
    }

    /** Like {@link #read(ByteBuffer)}, with a limit for the number of nested values. */
    static @Nullable Object read(ByteBuffer bytes, int maxValues) {
        StateReader reader = new StateReader(bytes, maxValues);
        Object value = reader.value(0);
        if (bytes.hasRemaining()) {
            throw new IllegalArgumentException(bytes.remaining() + " trailing bytes");
        }
        return value;
    }

    private @Nullable Object value(int depth) {
        if (depth > MAX_DEPTH) {
            throw new IllegalArgumentException("values are nested too deeply");
        }
        countValue();
        int kind = next();
        return switch (kind) {
            case NULL -> null;
            case FALSE -> false;
            case TRUE -> true;
            case NUMBER -> number();
            case STRING -> new String(bytes(), StandardCharsets.UTF_8);
            case BYTES -> Bytes.of(bytes());
            case LIST -> {
                int count = count();
                List<@Nullable Object> list = new ArrayList<>(Math.min(count, MAX_PRESIZE));
                for (int i = 0; i < count; i++) {
                    list.add(value(depth + 1));
                }
                yield list;
            }
            case NUMBERS -> {
                int count = count();
                List<Object> list = new ArrayList<>(Math.min(count, MAX_PRESIZE));
                for (int i = 0; i < count; i++) {
                    countValue();
                    list.add(number());
                }
                yield list;
            }
            case MAP -> {
                int count = count();
                Map<@Nullable Object, @Nullable Object> map = new LinkedHashMap<>();
                for (int i = 0; i < count; i++) {
                    Object key = value(depth + 1);
                    map.put(key, value(depth + 1));
                }
                yield map;
            }
            case RECORD -> record(depth);
            default -> throw new IllegalArgumentException("unknown value kind " + kind);
        };
    }

    private void countValue() {
        if (--valuesLeft < 0) {
            throw new IllegalArgumentException("it has too many values");
        }
    }

    private Fields record(int depth) {
        long shape = number();
        if (shape < 0 || shape > shapes.size()) {
            throw new IllegalArgumentException("unknown record shape " + shape);
        }
        if (shape == shapes.size()) {
            int count = count();
            List<String> names = new ArrayList<>(Math.min(count, MAX_PRESIZE));
            for (int i = 0; i < count; i++) {
                if (next() != STRING) {
                    throw new IllegalArgumentException("a component without a name");
                }
                countValue();
                names.add(new String(bytes(), StandardCharsets.UTF_8));
            }
            shapes.add(names);
        }
        Map<String, @Nullable Object> values = new LinkedHashMap<>();
        for (String name : shapes.get((int) shape)) {
            values.put(name, value(depth + 1));
        }
        return new Fields(values);
    }

    private byte[] bytes() {
        byte[] bytes = new byte[count()];
        in.get(bytes);
        return bytes;
    }

    /** A number of things, each of which takes a byte at least. */
    private int count() {
        long count = number();
        if (count < 0 || count > in.remaining()) {
            throw new IllegalArgumentException(
                    "%d elements in %d bytes".formatted(count, in.remaining()));
        }
        return (int) count;
    }

    private long number() {
        long value = 0;
        for (int shift = 0; shift < 64; shift += 7) {
            int next = next();
            value |= (next & 0x7fL) << shift;
            if (next < 0x80) {
                return value >>> 1 ^ -(value & 1);
            }
        }
        throw new IllegalArgumentException("an unterminated number");
    }

    private int next() {
        if (!in.hasRemaining()) {
            throw new IllegalArgumentException("it ends too early");
        }
        return in.get() & 0xff;
    }
}
