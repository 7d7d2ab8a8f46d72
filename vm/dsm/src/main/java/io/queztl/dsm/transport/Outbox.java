package io.queztl.dsm.transport;

import io.queztl.machine.time.Clock;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The frames on their way to one node. Any thread appends one under its own locks, which fixes the
 * order, and flushes after it has released them.
 *
 * <p>The thread that reads a connection also sends, so two nodes would deadlock if both blocked in
 * a write. Each frame says how much its sender has received. A thread writes by itself only while
 * so little is unacknowledged that the socket has room; otherwise the outbox's own thread does.
 */
final class Outbox {
    private static final int WINDOW = 32 << 10;
    private static final int BULK = 1 << 20;
    private static final long HEARTBEAT_MILLIS = 500;

    private final OutputStream out;
    private final Clock clock;
    private final CRC32C crc = new CRC32C();

    // Guarded by this. The counts are modulo 2^32.
    private ByteBuffer waiting = FrameLayout.buffer(WINDOW);
    private ByteBuffer spare = FrameLayout.buffer(WINDOW);
    private boolean writing;
    private boolean backlog;
    private boolean closed;
    private int sent;
    private int reported;

    // Written by the thread that reads the connection.
    private volatile int acknowledged;
    private volatile int received;

    Outbox(OutputStream out, Clock clock) {
        this.out = out;
        this.clock = clock;
    }

    /** Appends a frame whose payload is a part of a segment. */
    synchronized void append(
            FrameType type, int number, long word, MemorySegment source, long offset, int length) {
        if (closed) {
            return;
        }
        if (length > FrameLayout.MAX_PAYLOAD) {
            throw new IllegalArgumentException("a frame of %d bytes".formatted(length));
        }
        int at = waiting.position();
        int end = at + FrameLayout.HEADER + length;
        if (end > waiting.capacity()) {
            waiting = FrameLayout.buffer(2 * end).put(waiting.flip());
        }
        reported = received;
        waiting.putShort(at + FrameLayout.TYPE, type.code())
                .putChar(at + FrameLayout.LENGTH, (char) length)
                .putInt(at + FrameLayout.NUMBER, number)
                .putInt(at + FrameLayout.RECEIVED, reported)
                .putLong(at + FrameLayout.WORD, word)
                .putLong(at + FrameLayout.TIME, clock.nanos());
        if (length > 0) {
            MemorySegment.copy(
                    source,
                    ValueLayout.JAVA_BYTE,
                    offset,
                    waiting.array(),
                    at + FrameLayout.HEADER,
                    length);
        }
        waiting.putInt(at + FrameLayout.CHECKSUM, FrameLayout.checksum(crc, waiting, at, length))
                .position(end);
    }

    private void appendHeartbeat() {
        append(FrameType.HEARTBEAT, 0, 0, MemorySegment.NULL, 0, 0);
    }

    /** Notes a frame of the other node. */
    @SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes it
    void noteReceived(int bytes, int itsCount) {
        received += bytes;
        acknowledged = itsCount;
    }

    /** Tells the other node what has arrived, if no frame has done so for long. */
    void acknowledge() throws IOException {
        synchronized (this) {
            if (received - reported < WINDOW / 2) {
                return;
            }
            appendHeartbeat();
        }
        flush();
    }

    /** Has the appended frames written, without blocking. */
    void flush() throws IOException {
        for (ByteBuffer frames = takeIfRoom(); frames != null; frames = takeIfRoom()) {
            write(frames);
        }
    }

    private synchronized @Nullable ByteBuffer takeIfRoom() {
        if (writing || waiting.position() == 0) {
            return null;
        }
        if (sent - acknowledged + waiting.position() <= WINDOW) {
            return take();
        }
        backlog = true;
        notifyAll();
        return null;
    }

    private ByteBuffer take() {
        ByteBuffer frames = waiting;
        waiting = spare.clear();
        spare = frames;
        sent += frames.position();
        writing = true;
        if (backlog) {
            backlog = false;
            notifyAll();
        }
        return frames;
    }

    private void write(ByteBuffer frames) throws IOException {
        try {
            out.write(frames.array(), 0, frames.position());
        } finally {
            synchronized (this) {
                writing = false;
            }
        }
    }

    /** Waits while much is appended, for a sender of bulk data that has flushed. */
    synchronized void awaitRoom() throws InterruptedException {
        while (waiting.position() > BULK && !closed) {
            backlog = true;
            wait(HEARTBEAT_MILLIS);
        }
    }

    /** Writes backlogs and heartbeats until {@link #close}. */
    void run() throws IOException, InterruptedException {
        while (true) {
            ByteBuffer frames = null;
            synchronized (this) {
                if (!backlog || writing) {
                    wait(HEARTBEAT_MILLIS);
                }
                if (closed) {
                    return;
                }
                if (!writing) {
                    if (waiting.position() == 0) {
                        appendHeartbeat();
                    }
                    frames = take();
                }
            }
            if (frames != null) {
                write(frames);
                flush();
            }
        }
    }

    synchronized void close() {
        closed = true;
        notifyAll();
    }
}
