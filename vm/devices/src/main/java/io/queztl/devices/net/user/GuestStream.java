package io.queztl.devices.net.user;

import java.io.IOException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.GatheringByteChannel;
import java.nio.channels.SocketChannel;

/**
 * The half of a TCP connection that carries the guest's bytes to the host: the receiver of RFC 9293
 * section 3.4. In-order data goes straight into the host's socket. Data that the socket does not
 * accept, or that arrives early, is buffered, and the window advertises the remaining space.
 *
 * <p>While memory is {@linkplain ChunkPool#scarce scarce}, the window opens only by what the socket
 * has room for ({@link #writable}). So a stream needs no memory to make progress, and one whose
 * peer stalls takes none.
 */
final class GuestStream {
    private static final int MAX_PIECES = 8;
    private static final int PLAIN_WINDOW = 65_535;
    private static final int WORTH_TELLING = 32 << 10;

    private static final int FIRST_WINDOW = 64 << 10;
    private static final int LEAST_CREDIT = 4 << 10;

    /** More than the send buffer of a socket of Linux, which grows to 4 MiB by default. */
    private static final int LAST_BYTES = 16 << 20;

    private final ChunkPool pool;
    private final int capacity;
    private final StreamBuffer buffer;
    private final int[] pieceStart = new int[MAX_PIECES];
    private final int[] pieceEnd = new int[MAX_PIECES];
    private int pieces;
    private int next;
    private int edge;
    private int shift;
    private boolean finKnown;
    private int fin;
    private boolean ended;
    private long taken;

    /** The bytes that the host's socket is known to have room for; and how many they were. */
    private int credit;

    private int fullCredit = FIRST_WINDOW;

    /** Bytes within the window have found no memory. The guest sends them again. */
    private boolean overflowed;

    private boolean emptying;

    GuestStream(ChunkPool pool, int capacity) {
        this.pool = pool;
        this.capacity = capacity;
        buffer = new StreamBuffer(pool, capacity);
    }

    /** The guest's SYN has come. */
    void start(int sequence, int windowShift) {
        next = sequence + 1;
        edge = next;
        shift = windowShift;
    }

    /** The sequence number expected next (RCV.NXT). */
    int next() {
        return next;
    }

    /** The guest has ended its side and all before that has come. */
    boolean ended() {
        return ended;
    }

    /** Bytes that the host's socket has not taken yet. */
    int waiting() {
        return buffer.size();
    }

    /** Whether the guest has had any data acknowledged. */
    boolean used() {
        return taken > 0;
    }

    /** Takes all that the guest's socket still holds, since the guest is about to end. */
    void takeRest() {
        emptying = true;
        buffer.widen(LAST_BYTES);
    }

    /**
     * Whether the window, or a lack of time after {@link #takeRest}, may keep data in the guest.
     */
    boolean holdsBack() {
        return emptying || overflowed || edge - next < LEAST_CREDIT / 2;
    }

    /** Whether {@link #writable} is to be called when the host's socket is. */
    boolean wantsWritable() {
        return buffer.size() > 0
                || overflowed
                || !ended && pool.scarce() && Math.max(credit, edge - next) < fullCredit / 2;
    }

    /**
     * Writes what waits to the host's socket, which is writable.
     *
     * @return true if the guest must learn that a window has opened again
     */
    boolean writable(SocketChannel host) throws IOException {
        boolean reopens = overflowed;
        if (buffer.size() > 0) {
            buffer.write(host);
            return false;
        }
        // A third of a writable socket's buffer is free. Java reports half of the buffer's size.
        int free = host.getOption(StandardSocketOptions.SO_SNDBUF) / 2;
        fullCredit = Math.clamp(free, LEAST_CREDIT, capacity);
        credit = fullCredit;
        overflowed = false;
        return reopens;
    }

    /** The bytes that the guest may send now. */
    private int window() {
        int wanted;
        if (overflowed) {
            return 0;
        } else if (emptying && !pool.exhausted()) {
            wanted = capacity;
        } else if (pool.scarce()) {
            wanted = credit;
        } else {
            // Most connections send little, and could together claim far more than there is.
            wanted = (int) Math.min(FIRST_WINDOW + taken, capacity);
        }
        return Math.min(Math.max(wanted, edge - next), buffer.space());
    }

    /** Returns the window field of the next segment; the advertised space is honoured. */
    int advertise(boolean syn) {
        int scale = syn ? 0 : shift;
        int field = Math.min(window() >>> scale, PLAIN_WINDOW);
        int newEdge = next + (field << scale);
        if (TcpHeader.before(edge, newEdge)) {
            edge = newEdge;
        }
        return field;
    }

    /** True if the window has opened enough to send the guest an update. */
    boolean updateDue() {
        int space = Math.min(window() >>> shift, PLAIN_WINDOW) << shift;
        return !ended && next + space - edge >= Math.clamp(space / 2, 1, WORTH_TELLING);
    }

    /** True if some of a segment is in the window (RFC 9293 section 3.10.7.4, first check). */
    boolean acceptable(int sequence, int length) {
        int window = Math.max(edge - next, 0);
        if (length == 0) {
            // As in Linux, also at the edge: the guest may have filled the window.
            return inWindow(sequence, window + 1);
        }
        return window > 0
                && (inWindow(sequence, window) || inWindow(sequence + length - 1, window));
    }

    private boolean inWindow(int sequence, int window) {
        int distance = sequence - next;
        return distance >= 0 && distance < window;
    }

    /**
     * Takes an acceptable segment's payload.
     *
     * @param hasFin a FIN is behind the payload
     * @return true if it was in order, so that its acknowledgement is no news to the sender
     */
    boolean accept(
            GatheringByteChannel host,
            int sequence,
            ByteBuffer data,
            int start,
            int length,
            boolean hasFin)
            throws IOException {
        if (hasFin && !finKnown) {
            finKnown = true;
            fin = sequence + length;
        }
        int at = start;
        int bytes = length;
        int distance = sequence - next;
        if (distance < 0) {
            at -= distance;
            bytes += distance;
            distance = 0;
        }
        int room = edge - next - distance;
        bytes = Math.min(bytes, room);
        if (finKnown) {
            bytes = Math.min(bytes, fin - next - distance);
        }
        boolean inOrder = distance == 0;
        if (bytes > 0) {
            if (inOrder) {
                take(host, data, at, bytes);
            } else if (!pool.scarce()) {
                keepEarly(distance, data, at, bytes);
            }
        }
        if (finKnown && next == fin && !ended) {
            ended = true;
            next++;
        }
        return inOrder;
    }

    private void take(GatheringByteChannel host, ByteBuffer data, int at, int bytes)
            throws IOException {
        int written = 0;
        if (buffer.size() == 0) {
            int limit = data.limit();
            data.limit(at + bytes).position(at);
            written = host.write(data);
            data.limit(limit).position(0);
            buffer.discard(written);
        }
        int kept = 0;
        if (written < bytes) {
            kept = buffer.put(0, data, at + written, bytes - written);
            buffer.extend(kept);
        }
        next += written + kept;
        taken += written + kept;
        credit = kept > 0 ? 0 : Math.max(credit - written, 0);
        overflowed |= written + kept < bytes;
        if (pieces > 0) {
            joinPieces();
            buffer.write(host);
        }
    }

    private void keepEarly(int distance, ByteBuffer data, int at, int bytes) {
        int kept = buffer.put(distance, data, at, bytes);
        int from = next + distance;
        int to = from + kept;
        if (kept == 0) {
            return;
        }
        // Joins what it touches, in place; a piece too many is forgotten and comes again.
        int n = 0;
        for (int i = 0; i < pieces; i++) {
            if (pieceEnd[i] - from < 0 || to - pieceStart[i] < 0) {
                pieceStart[n] = pieceStart[i];
                pieceEnd[n++] = pieceEnd[i];
            } else {
                from = pieceStart[i] - from < 0 ? pieceStart[i] : from;
                to = pieceEnd[i] - to > 0 ? pieceEnd[i] : to;
            }
        }
        if (n < MAX_PIECES) {
            pieceStart[n] = from;
            pieceEnd[n++] = to;
        }
        pieces = n;
    }

    /** Moves over the pieces that are no longer early. */
    private void joinPieces() {
        boolean moved = true;
        while (moved) {
            moved = false;
            for (int i = 0; i < pieces; i++) {
                if (pieceStart[i] - next <= 0) {
                    int more = pieceEnd[i] - next;
                    if (more > 0) {
                        buffer.extend(more);
                        next += more;
                    }
                    pieces--;
                    pieceStart[i] = pieceStart[pieces];
                    pieceEnd[i] = pieceEnd[pieces];
                    moved = true;
                    break;
                }
            }
        }
        if (pieces == 0) {
            buffer.noneEarly();
        }
    }

    /** Gives up what waits for the host's socket to the caller, in place of {@link #close}. */
    StreamBuffer rest() {
        return buffer;
    }

    void close() {
        buffer.close();
    }
}
