package io.queztl.runner.relay;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * A frame between two relays ({@code docs/inside/relay.md}). Numbers are little-endian.
 *
 * <pre>
 * | connection [4] | length [3] | kind [1] | data |
 * </pre>
 *
 * @param connection with {@link #OWN} if the sender has opened it
 */
record RelayFrame(int connection, int kind, ByteBuffer data) {
    /**
     * All ports on which the sender's side listens; each is a number [2] and "not only loopback"
     * [2].
     */
    static final int PORTS = 1;

    /** A client has connected: the port, or the index of the Unix socket [4]. */
    static final int OPEN = 2;

    static final int DATA = 3;

    /** The sender takes so many [4] more bytes. */
    static final int MORE = 4;

    /** No more data follows. */
    static final int END = 5;

    /** No more data follows, and the sender takes none. It is a reset unless {@link #END} came. */
    static final int CLOSE = 6;

    /** The sender's socket is dead: the receiver takes the rest, whatever its own peer reads. */
    static final int LAST = 7;

    /** Asks for {@link #FLUSHED}, which shows that all frames before it have arrived. */
    static final int FLUSH = 8;

    static final int FLUSHED = 9;

    /** In place of a connection in {@link #PORTS}; 0 from a relay that knows only kinds up to 6. */
    static final int VERSION = 1;

    static final int OWN = 0x8000_0000;
    static final int HEADER = 8;
    static final int MAX_DATA = (32 << 10) - HEADER;

    /** The bytes that may be sent on a new connection. */
    static final int WINDOW = 64 << 10;

    /** Returns a frame without data. */
    static RelayFrame of(int connection, int kind) {
        return new RelayFrame(connection, kind, buffer(0));
    }

    /** Returns a frame whose data is a number. */
    static RelayFrame of(int connection, int kind, int number) {
        return new RelayFrame(connection, kind, buffer(Integer.BYTES).putInt(0, number));
    }

    static ByteBuffer buffer(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Takes the next frame out of a {@link #buffer}; null if it is incomplete. */
    static @Nullable RelayFrame take(ByteBuffer bytes) throws IOException {
        if (bytes.remaining() < HEADER) {
            return null;
        }
        int start = bytes.position();
        int second = bytes.getInt(start + Integer.BYTES);
        int length = second & 0xff_ffff;
        if (length > MAX_DATA) {
            throw new IOException("a frame is too long");
        }
        if (bytes.remaining() < HEADER + length) {
            return null;
        }
        ByteBuffer data = buffer(length).put(0, bytes, start + HEADER, length);
        bytes.position(start + HEADER + length);
        return new RelayFrame(bytes.getInt(start), second >>> 24, data);
    }

    /** The number of {@link #OPEN} and {@link #MORE}. */
    int number() throws IOException {
        if (data.remaining() != Integer.BYTES) {
            throw new IOException("a frame has no number");
        }
        return data.getInt(data.position());
    }

    byte[] encoded() {
        return buffer(HEADER + data.remaining())
                .putInt(connection)
                .putInt(data.remaining() | kind << 24)
                .put(data.duplicate())
                .array();
    }
}
