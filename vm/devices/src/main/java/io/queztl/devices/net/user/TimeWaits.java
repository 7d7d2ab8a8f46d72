package io.queztl.devices.net.user;

import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * TCP connections that are over, the host's end first: the guest may ask again for the
 * acknowledgement of its own end (TIME-WAIT of RFC 9293 section 3.6.1). One is a few numbers
 * without socket or buffers, so there is room for thousands; the oldest gives way. Guarded by the
 * stack's lock.
 */
final class TimeWaits {
    private static final long NANOS = 10_000_000_000L;
    private static final int MOST = 1 << 14;

    /**
     * What answers need to know.
     *
     * @param until when it is forgotten
     * @param next our next sequence number
     * @param guestNext the one that is expected of the guest
     */
    private record End(long until, int next, int guestNext) {}

    private final FrameWriter writer;
    private final Map<Flow, End> ends = new LinkedHashMap<>(); // the oldest first
    private final TcpHeader header = new TcpHeader();

    TimeWaits(FrameWriter writer) {
        this.writer = writer;
        header.kept = true;
    }

    int size() {
        return ends.size();
    }

    /** A connection is over. */
    void add(Flow flow, int next, int guestNext, long now) {
        ends.remove(flow);
        if (ends.size() >= MOST) {
            Flow eldest = ends.keySet().iterator().next();
            End gone = ends.remove(eldest);
        }
        End added = ends.put(flow, new End(now + NANOS, next, guestNext));
    }

    /** Another connection takes its place. */
    void forget(Flow flow) {
        ends.remove(flow);
    }

    /**
     * A segment from the guest that belongs to no connection, its header checked.
     *
     * @return false if it belongs to none that is over either, or begins a new one in its place
     */
    boolean receive(GuestPacket p, Flow flow, int headerBytes, int flags, long now) {
        End end = ends.isEmpty() ? null : live(flow, now);
        if (end == null) {
            return false;
        }
        int sequence = p.data.getInt(p.at + 4);
        if ((flags & TcpHeader.RST) != 0) {
            if (sequence == end.guestNext) {
                forget(flow);
            }
            return true;
        }
        boolean syn = (flags & TcpHeader.SYN) != 0;
        // RFC 1122 section 4.2.2.13: one that cannot be an old one that was long on its way.
        if (syn && (flags & TcpHeader.ACK) == 0 && TcpHeader.before(end.guestNext, sequence)) {
            forget(flow);
            return false;
        }
        boolean fin = (flags & TcpHeader.FIN) != 0;
        if (fin) {
            add(flow, end.next, end.guestNext, now);
        }
        if (syn || fin || p.bytes > headerBytes || sequence != end.guestNext) {
            header.sequence = end.next;
            header.acknowledgement = end.guestNext;
            header.flags = TcpHeader.ACK;
            header.window = 0;
            writer.sendTcp(p.sourceMac, flow, header, 0, null, 0, 0, 1);
        }
        return true;
    }

    private @Nullable End live(Flow flow, long now) {
        End end = ends.get(flow);
        if (end != null && end.until <= now) {
            forget(flow);
            return null;
        }
        return end;
    }

    /** Forgets those whose time is over. */
    void expire(long now) {
        Iterator<End> all = ends.values().iterator();
        while (all.hasNext() && all.next().until <= now) {
            all.remove();
        }
    }

    void clear() {
        ends.clear();
    }
}
