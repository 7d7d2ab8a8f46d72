package io.queztl.vmm.snapshot;

import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * State records as a migration sends them: in the encoding of snapshots, but with only the
 * components that have changed since the record was last sent, and without tolerance for components
 * that the receiver does not know.
 */
public final class StateDelta {
    /** A decoded value takes up to 100 bytes of heap; a share needs about 10 for each open file. */
    private static final int MAX_VALUES = 1 << 22;

    private StateDelta() {}

    /**
     * Encodes a record.
     *
     * @param earlier what the receiver has, of the same class; null to encode all components
     */
    public static byte[] encode(Record state, @Nullable Record earlier) {
        return earlier == null
                ? StateWriter.write(state)
                : StateWriter.writeChanges(state, earlier);
    }

    /**
     * Decodes an untrusted record.
     *
     * @param earlier as passed to {@link #encode}
     * @throws IllegalArgumentException if it is malformed, or has a component that the class lacks
     */
    public static <R extends Record> R decode(
            Class<R> type, ByteBuffer bytes, @Nullable Record earlier) {
        return StateBinder.exactly(type, StateReader.read(bytes, MAX_VALUES), earlier);
    }
}
