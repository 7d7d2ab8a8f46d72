package io.queztl.devices.net;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;

/**
 * Packets over a stream socket that does not block: before each its length in four bytes, big
 * endian. What goes out waits in a bounded buffer. One thread reads; any thread may send.
 *
 * <p>With {@code headers} the packets on the stream have their VirtIO header, else they are bare
 * frames and get an empty one here.
 */
final class FrameStream implements AutoCloseable {
    private static final int LENGTH = 4;
    private static final int HEADER = NetworkBackend.HEADER_BYTES;
    private static final int ETHERNET = 14;

    /** The usual bound of what waits to go out. */
    static final int OUT_BYTES = 512 << 10;

    /** In front of the first length there is room for an empty header. */
    private static final int RESERVE = HEADER - LENGTH;

    private static final int IN_BYTES = RESERVE + 2 * (LENGTH + NetworkBackend.MAX_PACKET_BYTES);

    /** A process with many streams receives little on most of them. */
    private static final int FIRST_BYTES = 4096;

    private final SocketChannel channel;
    private final boolean headers;
    private final int least;
    private final int most;
    private final Object sending = new Object();
    private ByteBuffer in = ByteBuffer.allocateDirect(FIRST_BYTES);
    private ByteBuffer out = ByteBuffer.allocateDirect(FIRST_BYTES); // guarded by sending
    private int written; // of out; guarded by sending
    private int start = RESERVE;
    private volatile boolean backlog;

    /** A stream over a channel that does not block, which it closes. */
    FrameStream(SocketChannel channel, boolean headers) {
        this.channel = channel;
        this.headers = headers;
        least = ETHERNET + (headers ? HEADER : 0);
        most = NetworkBackend.MAX_PACKET_BYTES - (headers ? 0 : HEADER);
        in.position(RESERVE);
    }

    SocketChannel channel() {
        return channel;
    }

    /**
     * Puts a packet behind what is to go out.
     *
     * @return false if there is no room for it
     * @throws IOException if the stream is broken
     */
    boolean add(ByteBuffer packet) throws IOException {
        return add(packet, OUT_BYTES);
    }

    /** Like {@link #add(ByteBuffer)}, with another bound for the bytes that wait. */
    boolean add(ByteBuffer packet, int bound) throws IOException {
        int skip = headers ? 0 : HEADER;
        int bytes = packet.remaining() - skip;
        int needed = LENGTH + bytes;
        synchronized (sending) {
            if (waiting() + needed > OUT_BYTES && !flush() && waiting() + needed > bound) {
                return false;
            }
            if (out.remaining() < needed) {
                makeRoom(waiting() + needed, bound);
            }
            out.putInt(bytes);
            out.put(out.position(), packet, packet.position() + skip, bytes);
            out.position(out.position() + bytes);
            return true;
        }
    }

    private int waiting() {
        return out.position() - written;
    }

    /** Moves what waits to the start, of a larger buffer if it would fill more than half. */
    private void makeRoom(int total, int bound) {
        int capacity = Math.max(OUT_BYTES, Math.min(bound, 4 * Integer.highestOneBit(total)));
        out.flip().position(written);
        out =
                capacity > out.capacity()
                        ? ByteBuffer.allocateDirect(capacity).put(out)
                        : out.compact();
        written = 0;
    }

    /**
     * Sends what the socket takes.
     *
     * @return true if nothing is left
     * @throws IOException if the stream is broken
     */
    boolean flush() throws IOException {
        synchronized (sending) {
            int end = out.position();
            out.flip().position(written);
            try {
                while (out.hasRemaining() && channel.write(out) > 0) {}
            } finally {
                backlog = out.hasRemaining();
                written = backlog ? out.position() : 0;
                out.clear().position(backlog ? end : 0);
            }
            return !backlog;
        }
    }

    /** True if {@link #flush} has left something. */
    boolean backlog() {
        return backlog;
    }

    /**
     * Reads what has come.
     *
     * @return false at the end of the stream
     * @throws IOException if it is broken
     */
    boolean read() throws IOException {
        boolean grows = !in.hasRemaining() && in.capacity() < IN_BYTES;
        if (start > RESERVE || grows) {
            // The bytes in front of what is left were delivered.
            in.limit(in.position()).position(start);
            ByteBuffer rest = in.slice();
            in = grows ? ByteBuffer.allocateDirect(IN_BYTES) : in.clear();
            in.position(RESERVE);
            in.put(rest);
            start = RESERVE;
        }
        return channel.read(in) >= 0;
    }

    /**
     * The next packet that has come as a whole, valid until the next {@link #read}, or null.
     *
     * @throws IOException for a length that no packet has
     */
    @org.jspecify.annotations.Nullable
    ByteBuffer next() throws IOException {
        int have = in.position() - start;
        if (have < LENGTH) {
            return null;
        }
        int bytes = in.getInt(start);
        if (bytes < least || bytes > most) {
            throw new IOException("a frame of %d bytes".formatted(bytes));
        }
        if (have < LENGTH + bytes) {
            return null;
        }
        int first = start + LENGTH;
        start = first + bytes;
        if (!headers) {
            first -= HEADER;
            for (int i = 0; i < HEADER; i++) {
                in.put(first + i, (byte) 0);
            }
        }
        return in.slice(first, start - first);
    }

    @Override
    public void close() {
        try {
            channel.close();
        } catch (IOException e) {
            // It is gone either way.
        }
    }
}
