package io.queztl.devices.net.user;

import java.io.IOException;
import java.nio.channels.ScatteringByteChannel;

/**
 * The half of a TCP connection that carries the host's bytes to the guest: the sender of RFC 9293,
 * with retransmission (RFC 6298), congestion control (RFC 5681, RFC 6582) and zero-window probes.
 * The link to the guest loses nothing as long as the guest has buffers, so the first window is
 * larger than that of a sender to the world.
 *
 * <p>While memory is {@linkplain ChunkPool#scarce scarce}, it reads only what the guest's window
 * takes. A stream that gets no memory from the pool uses a small buffer of its own, so it never
 * waits for another.
 */
final class HostStream {
    private static final int FIRST_WINDOW = 256 << 10;
    private static final int DUPLICATES = 3;
    private static final int OWN_BYTES = 4 << 10;

    /** Timeouts in a row before the guest counts as gone: two minutes, if the first is a second. */
    private static final int MAX_TIMEOUTS = 31;

    /** Sends segments for the stream. */
    interface Segments {
        /** Sends one; false if the guest has no room. */
        boolean emit(int sequence, int flags, StreamBuffer data, int distance, int bytes);

        /** The most payload of one segment now. */
        int segmentLimit();
    }

    private final Segments segments;
    private final ChunkPool pool;
    private final StreamBuffer pooled;
    private final int capacity;
    private final RoundTrip roundTrip = new RoundTrip();
    private StreamBuffer buffer;
    private int mss;
    private int unacknowledged;
    private int next;
    private int highest;
    private long window;
    private long widest;
    private int windowSequence;
    private int windowAcknowledgement;
    private int congestionWindow;
    private int threshold = Integer.MAX_VALUE;
    private int recover;
    private boolean recovering;
    private boolean retransmit;
    private boolean probe;
    private int duplicates;
    private int timeouts;
    private boolean timing;
    private int timedSequence;
    private long timedAt;
    private boolean ended;
    private boolean finished;
    private boolean endIsReset;
    private boolean reset;
    private long timer = HostLoop.NEVER;

    HostStream(Segments segments, ChunkPool pool, int capacity) {
        this.segments = segments;
        this.capacity = capacity;
        this.pool = pool;
        pooled = new StreamBuffer(pool, capacity);
        buffer = pooled;
    }

    /** Our SYN has this number and goes out now. */
    void start(int sequence) {
        unacknowledged = sequence;
        next = sequence + 1;
        highest = next;
    }

    /** The guest has acknowledged our SYN. */
    void established(int segmentSize, long firstWindow, int sequence) {
        mss = segmentSize;
        unacknowledged = next;
        window = firstWindow;
        widest = firstWindow;
        windowSequence = sequence;
        windowAcknowledgement = next;
        congestionWindow = Math.max(FIRST_WINDOW, 10 * mss);
        timeouts = 0;
        roundTrip.recovered();
        timer = HostLoop.NEVER;
    }

    int mss() {
        return mss;
    }

    /** The sequence number of the next new byte (SND.NXT). */
    int next() {
        return next;
    }

    int highest() {
        return highest;
    }

    int unacknowledged() {
        return unacknowledged;
    }

    /** The number that our SYN had, while it is not acknowledged. */
    int synSequence() {
        return unacknowledged;
    }

    /** The host has ended its side. */
    boolean ended() {
        return ended;
    }

    /** The guest has acknowledged everything, the end included. */
    boolean finished() {
        return finished;
    }

    /** Whether the stream is open, and the guest has acknowledged all of it so far. */
    boolean isQuiet() {
        return buffer.size() == 0 && !exhausted();
    }

    /** When {@link #timeout} is due. */
    long timer() {
        return timer;
    }

    /** The time to wait for the answer to a SYN; longer each time. */
    long synTimeout() {
        long nanos = roundTrip.timeout();
        roundTrip.backOff();
        return nanos;
    }

    /** Whether the host's socket has nothing more to read. */
    boolean exhausted() {
        return ended || reset;
    }

    /** The host's peer has reset the connection, and the guest has all that came before. */
    boolean resetDue() {
        return reset && buffer.size() == 0;
    }

    /** A write has taken the socket's error, so its reads will end as if there were none. */
    void expectReset() {
        endIsReset = true;
    }

    /**
     * Reads from the host's socket as much as there is room for.
     *
     * @return true if the socket may have more
     */
    boolean read(ScatteringByteChannel host) {
        for (int most = room(); most > 0; most = room()) {
            int n;
            try {
                n = buffer.read(host, most);
            } catch (IOException e) {
                endIsReset = true;
                n = -1;
            }
            if (n < most) {
                ended = n < 0 && !endIsReset;
                reset = n < 0 && endIsReset;
                dropOwnBuffer();
                return false;
            }
        }
        return true;
    }

    /** Chooses the buffer for the next read, and returns how much that may take. */
    private int room() {
        if (exhausted() || buffer != pooled) {
            return 0;
        }
        int size = buffer.size();
        if (!pool.scarce()) {
            return buffer.readable();
        }
        int room = pool.exhausted() ? 0 : (int) Math.min(buffer.readable(), window - size);
        if (size == 0 && room < OWN_BYTES) {
            buffer = new StreamBuffer(ChunkPool.single(OWN_BYTES), OWN_BYTES);
            return OWN_BYTES;
        }
        return size == 0 || room >= mss ? room : 0;
    }

    private void dropOwnBuffer() {
        if (buffer.size() == 0) {
            buffer = pooled;
        }
    }

    /**
     * An acceptable segment with an acknowledgement has come.
     *
     * @param plain it has no payload, no FIN
     * @return false if it acknowledges what was never sent
     */
    boolean acknowledged(int ack, long newWindow, int sequence, boolean plain, long now) {
        if (TcpHeader.before(highest, ack)) {
            return false;
        }
        int bytes = ack - unacknowledged;
        if (bytes > 0) {
            advance(ack, bytes, now);
        } else if (bytes == 0
                && plain
                && newWindow == window
                && highest != unacknowledged
                && ++duplicates >= DUPLICATES) {
            duplicate();
        }
        timeouts = 0;
        if (bytes >= 0
                && (TcpHeader.before(windowSequence, sequence)
                        || windowSequence == sequence
                                && !TcpHeader.before(ack, windowAcknowledgement))) {
            window = newWindow;
            widest = Math.max(widest, newWindow);
            windowSequence = sequence;
            windowAcknowledgement = ack;
        }
        return true;
    }

    private void advance(int ack, int bytes, long now) {
        int data = Math.min(bytes, buffer.size());
        buffer.discard(data);
        dropOwnBuffer();
        unacknowledged = ack;
        if (TcpHeader.before(next, ack)) {
            next = ack;
        }
        if (data < bytes && ended) {
            finished = true;
        }
        if (timing && !TcpHeader.before(ack, timedSequence)) {
            timing = false;
            roundTrip.sample(now - timedAt);
        } else {
            roundTrip.recovered();
        }
        duplicates = 0;
        if (recovering) {
            if (TcpHeader.before(ack, recover)) {
                retransmit = true;
            } else {
                recovering = false;
                congestionWindow = threshold;
            }
        } else if (congestionWindow < threshold) {
            congestionWindow += bytes;
        } else {
            congestionWindow += Math.max(1, (int) ((long) mss * bytes / congestionWindow));
        }
        congestionWindow = Math.min(congestionWindow, capacity + mss);
        timer = unacknowledged == highest ? HostLoop.NEVER : now + roundTrip.timeout();
    }

    private void duplicate() {
        if (recovering) {
            congestionWindow = Math.min(congestionWindow + mss, capacity + mss);
            return;
        }
        recovering = true;
        retransmit = true;
        timing = false;
        recover = highest;
        threshold = halfFlight();
        congestionWindow = threshold;
    }

    private int halfFlight() {
        return Math.max((highest - unacknowledged) / 2, 2 * mss);
    }

    /**
     * The time of {@link #timer} has come.
     *
     * @return false if the guest is gone
     */
    boolean timeout(long now, boolean blocked) {
        timer = now + roundTrip.timeout();
        if (blocked) {
            return true; // nothing can have come: the guest does not even take packets
        }
        if (++timeouts > MAX_TIMEOUTS) {
            return false;
        }
        roundTrip.backOff();
        timer = now + roundTrip.timeout();
        timing = false;
        if (unacknowledged == highest || window == 0) {
            probe = true;
            return true;
        }
        threshold = halfFlight();
        congestionWindow = mss;
        next = unacknowledged;
        probe = window < mss; // too small for an ordinary segment
        recovering = false;
        duplicates = 0;
        return true;
    }

    /**
     * Sends what may be sent.
     *
     * @return false if the guest has no room for more
     */
    boolean send(long now) {
        if (retransmit && !resend(Math.max(mss, threshold))) {
            return false;
        }
        retransmit = false;
        if (probe && !resend(Math.clamp(window, 1, mss))) {
            return false;
        }
        probe = false;
        while (!finished) {
            int flight = next - unacknowledged;
            int pending = buffer.size() - flight;
            if (pending < 0) {
                break; // the end is on its way
            }
            int n = Math.min(pending, usable(flight));
            n = Math.min(n, segments.segmentLimit());
            boolean all = n == pending;
            boolean fin = all && ended;
            if (n <= 0 && !fin || !all && n < mss && n < widest / 2) {
                break;
            }
            if (!all && n > mss) {
                n -= n % mss;
            }
            int flags = TcpHeader.ACK | (all ? TcpHeader.PSH : 0) | (fin ? TcpHeader.FIN : 0);
            if (!segments.emit(next, flags, buffer, flight, n)) {
                return false;
            }
            sent(n + (fin ? 1 : 0), now);
        }
        boolean waits = unacknowledged != highest || buffer.size() > 0;
        if (waits && timer == HostLoop.NEVER) {
            timer = now + roundTrip.timeout(); // retransmission, or a probe of the window
        }
        return true;
    }

    private int usable(int flight) {
        return (int) Math.min(window, congestionWindow) - flight;
    }

    private void sent(int length, long now) {
        boolean isNew = next == highest;
        next += length;
        if (TcpHeader.before(highest, next)) {
            highest = next;
        }
        if (isNew && !timing) {
            timing = true;
            timedSequence = next;
            timedAt = now;
        }
        if (timer == HostLoop.NEVER) {
            timer = now + roundTrip.timeout();
        }
    }

    /** Sends again from the first byte that is not acknowledged. */
    private boolean resend(int most) {
        int n = Math.min(Math.min(most, buffer.size()), segments.segmentLimit());
        boolean fin = ended && !finished && n == buffer.size();
        if (n == 0 && !fin) {
            return true;
        }
        int flags = TcpHeader.ACK | TcpHeader.PSH | (fin ? TcpHeader.FIN : 0);
        if (!segments.emit(unacknowledged, flags, buffer, 0, n)) {
            return false;
        }
        int end = unacknowledged + n + (fin ? 1 : 0);
        if (TcpHeader.before(highest, end)) {
            highest = end;
        }
        return true;
    }

    void close() {
        buffer.close();
        timer = HostLoop.NEVER;
    }
}
