package io.queztl.vmm.migration;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;

/**
 * The frames of one connection: a type byte, a 32-bit length and a payload, all big-endian. Any
 * thread may write; one thread at a time reads.
 */
final class FrameStream {
    private static final byte[] MAGIC = "QZTLMIGR".getBytes(StandardCharsets.US_ASCII);
    private static final int HEADER = 5;
    private static final int BUFFER = FrameType.MAX_DATA + 64;
    private static final MemorySegment EMPTY = MemorySegment.ofArray(new byte[0]);

    /** A received frame, whose payload is valid until the next one is read. */
    record Frame(FrameType type, ByteBuffer payload) {
        /** The rest of the payload, as a copy. */
        byte[] rest() {
            byte[] bytes = new byte[payload.remaining()];
            payload.get(bytes);
            return bytes;
        }
    }

    /** The other side has sent its last frame, with an error message. */
    static final class PeerError extends IOException {
        private static final long serialVersionUID = 1L;

        PeerError(String message) {
            super(message);
        }
    }

    /** The connection is closed or broken. */
    static final class Disconnected extends IOException {
        private static final long serialVersionUID = 1L;

        Disconnected(String peer, IOException cause) {
            super("the connection to the %s was lost".formatted(peer), cause);
        }
    }

    private final MigrationConnection connection;
    private final String peer;
    private final DataInputStream in;
    private final byte[] inHeader = new byte[HEADER];
    private final byte[] inPayload = new byte[BUFFER];

    private final ReentrantLock writing = new ReentrantLock();
    private final ByteBuffer out = ByteBuffer.allocate(BUFFER); // guarded by writing
    private final MemorySegment outSegment = MemorySegment.ofArray(out.array());
    private final AtomicLong sent = new AtomicLong();
    private final AtomicLong reads = new AtomicLong();
    private volatile boolean reading;
    private volatile boolean closed;

    /**
     * @param peer "source" or "target", for messages
     */
    FrameStream(MigrationConnection connection, String peer) {
        this.connection = connection;
        this.peer = peer;
        in = new DataInputStream(new BufferedInputStream(connection.in(), 1 << 15));
    }

    /** Returns a buffer for the fields of a frame. */
    static ByteBuffer fields() {
        return ByteBuffer.allocate(32);
    }

    /** Begins the stream; called before any frame is written. */
    void writeVersion() {
        writing.lock();
        try {
            out.put(MAGIC).putInt(MigrationOffer.VERSION);
            sent.addAndGet(out.position());
        } finally {
            writing.unlock();
        }
    }

    void readVersion() throws IOException {
        ByteBuffer start = ByteBuffer.allocate(MAGIC.length + 4);
        read(start.array(), start.capacity());
        if (!Arrays.equals(start.array(), 0, MAGIC.length, MAGIC, 0, MAGIC.length)) {
            throw MigrationException.malformed("it does not begin with QZTLMIGR");
        }
        int version = start.getInt(MAGIC.length);
        if (version != MigrationOffer.VERSION) {
            throw new MigrationException(
                    "the source writes version %d of the migration stream, but the target reads version %d; upgrade Queztl on the target"
                            .formatted(version, MigrationOffer.VERSION));
        }
    }

    /** Writes a frame without payload, and flushes. */
    void signal(FrameType type) throws IOException {
        write(type, fields());
        flush();
    }

    void write(FrameType type, ByteBuffer fields) throws IOException {
        write(type, fields, EMPTY);
    }

    /**
     * Buffers a frame.
     *
     * @param fields the start of the payload, up to the buffer's position
     * @param data the rest of the payload
     */
    void write(FrameType type, ByteBuffer fields, MemorySegment data) throws IOException {
        long size = data.byteSize();
        long length = fields.position() + size;
        if (length > type.maxBytes) {
            throw new MigrationException(
                    "a %s frame of %d bytes exceeds the limit of %d"
                            .formatted(type, length, type.maxBytes));
        }
        writing.lock();
        try {
            if (out.remaining() < HEADER + length) {
                flush();
            }
            out.put((byte) type.code)
                    .putInt((int) length)
                    .put(fields.array(), 0, fields.position());
            for (long done = 0; done < size; ) {
                if (!out.hasRemaining()) {
                    flush();
                }
                int n = (int) Math.min(out.remaining(), size - done);
                MemorySegment.copy(data, done, outSegment, out.position(), n);
                out.position(out.position() + n);
                done += n;
            }
            sent.addAndGet(HEADER + length);
        } finally {
            writing.unlock();
        }
    }

    void flush() throws IOException {
        writing.lock();
        try {
            if (out.position() > 0) {
                connection.out().write(out.array(), 0, out.position());
                connection.out().flush();
            }
        } catch (IOException e) {
            throw new Disconnected(peer, e);
        } finally {
            out.clear();
            writing.unlock();
        }
    }

    /** Sends an error message as the last frame, if the connection still works. */
    void sendError(String message) {
        byte[] text = message.getBytes(StandardCharsets.UTF_8);
        try {
            write(
                    FrameType.ERROR,
                    fields(),
                    MemorySegment.ofArray(text)
                            .asSlice(0, Math.min(text.length, FrameType.MAX_ERROR)));
            flush();
        } catch (IOException e) {
            // The other side reports the lost connection instead.
        }
    }

    /** The bytes written so far. */
    long sentBytes() {
        return sent.get();
    }

    /**
     * Reads the next frame that is not a heartbeat.
     *
     * @throws PeerError if that frame is an error message
     */
    Frame read() throws IOException {
        while (true) {
            read(inHeader, HEADER);
            FrameType type = FrameType.of(inHeader[0]);
            int length = ByteBuffer.wrap(inHeader).getInt(1);
            if (length < 0 || length > type.maxBytes) {
                throw MigrationException.malformed(
                        "a %s frame has %d bytes".formatted(type, length));
            }
            Frame frame = new Frame(type, readPayload(length));
            if (type == FrameType.ERROR) {
                String text = new String(frame.rest(), StandardCharsets.UTF_8);
                throw new PeerError(
                        "the %s reports: %s".formatted(peer, text.replaceAll("\\p{Cc}", " ")));
            }
            if (type != FrameType.HEARTBEAT) {
                return frame;
            }
        }
    }

    private ByteBuffer readPayload(int length) throws IOException {
        if (length <= BUFFER) {
            read(inPayload, length);
            return ByteBuffer.wrap(inPayload, 0, length);
        }
        // Memory is taken for what arrives, not for what is announced.
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        while (all.size() < length) {
            int n = Math.min(BUFFER, length - all.size());
            read(inPayload, n);
            all.write(inPayload, 0, n);
        }
        return ByteBuffer.wrap(all.toByteArray());
    }

    private void read(byte[] target, int length) throws IOException {
        reading = true;
        try {
            for (int done = 0; done < length; ) {
                int n = in.read(target, done, length - done);
                if (n < 0) {
                    throw new EOFException();
                }
                done += n;
                reads.incrementAndGet();
            }
        } catch (IOException e) {
            throw new Disconnected(peer, e);
        } finally {
            reading = false;
        }
    }

    /**
     * Reads until the other side closes, and then closes. Closing with unread data would reset the
     * connection, which can discard the last frames that were sent.
     */
    void drainAndClose() {
        try {
            in.transferTo(OutputStream.nullOutputStream());
        } catch (IOException e) {
            // The connection has ended, which is all that this waits for.
        }
        close();
    }

    /** A number that stays the same while a reader waits in vain; -1 if no thread is reading. */
    long waitMark() {
        return reading ? reads.get() : -1;
    }

    String peer() {
        return peer;
    }

    boolean closed() {
        return closed;
    }

    /** Closes the connection at once. Any thread may call. */
    void close() {
        closed = true;
        connection.close();
    }
}
