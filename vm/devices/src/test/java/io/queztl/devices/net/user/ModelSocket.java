package io.queztl.devices.net.user;

import static io.queztl.devices.net.user.TcpHeader.ACK;
import static io.queztl.devices.net.user.TcpHeader.FIN;
import static io.queztl.devices.net.user.TcpHeader.RST;
import static io.queztl.devices.net.user.TcpHeader.SYN;

import io.queztl.devices.net.InternetChecksum;
import java.nio.ByteBuffer;

/**
 * A guest's TCP socket that answers as Linux does, with a program that may stall. Unlike {@link
 * GuestTcp} it stores no data and never waits, so one thread can drive many.
 */
final class ModelSocket {
    private static final int MSS = 1460;
    private static final int SHIFT = 7;
    private static final int LARGEST = 44 * MSS;
    private static final int AT = TestGuest.payload(TestGuest.GATEWAY);
    private static final ByteBuffer NOTHING = ByteBuffer.allocate(0);

    private final TestGuest guest;
    private final ByteBuffer frame;
    private final int port;
    private final int peerPort;
    private final StreamBytes out;
    private final StreamBytes in;
    private final int buffer;

    // Both directions are counted from their first byte of data. Ours has the sequence number 0.
    private int peerBase;
    private int next;
    private int highest;
    private int peerEdge;
    private int edge;

    int acknowledged;
    boolean connected;
    boolean reset;

    /** The kernel has no such socket any more, and resets what comes. */
    boolean forgotten;

    /** The kernel has no memory, and drops data although its window is open. */
    boolean dropping;

    /**
     * @param frame for its packets; may be shared
     * @param buffer the bytes that it takes while its program is stalled
     */
    ModelSocket(
            TestGuest guest,
            ByteBuffer frame,
            int port,
            int peerPort,
            StreamBytes out,
            StreamBytes in,
            int buffer) {
        this.guest = guest;
        this.frame = frame;
        this.port = port;
        this.peerPort = peerPort;
        this.out = out;
        this.in = in;
        this.buffer = buffer;
        edge = buffer;
    }

    void connect() {
        send(-1, SYN, NOTHING);
    }

    void abort() {
        send(highest, RST | ACK, NOTHING);
        forgotten = true;
    }

    boolean allAcknowledged() {
        return acknowledged == out.wanted + (out.ends ? 1 : 0);
    }

    /** Sends what the peer's window allows, and announces an opened window of its own. */
    void work() {
        if (!connected || reset || forgotten) {
            return;
        }
        if (!in.stalled && in.arrived + buffer - edge > buffer / 2) {
            send(highest, ACK, NOTHING);
        }
        while (next < out.wanted && next < peerEdge) {
            int n = Math.min(LARGEST, Math.min(out.wanted, peerEdge) - next);
            send(next, ACK, out.at(next, n));
            next += n;
        }
        if (next == out.wanted && out.ends && next < peerEdge) {
            send(next++, ACK | FIN, NOTHING);
        }
        highest = Math.max(highest, next);
    }

    /** Its retransmission timer has expired. */
    void timeout() {
        next = acknowledged;
    }

    void receive(ByteBuffer segment) {
        int flags = segment.getShort(12) & 0x3f;
        int ack = segment.getInt(8);
        int window = segment.getShort(14) & 0xffff;
        int header = (segment.get(12) >> 4 & 15) * 4;
        int position = segment.getInt(4) - peerBase;
        int bytes = segment.limit() - header;
        if (forgotten || reset) {
            if ((flags & RST) == 0) {
                send(ack, RST, NOTHING);
            }
        } else if ((flags & RST) != 0) {
            if (in.ended && out.ends && allAcknowledged()) {
                return; // it is closed, and its last acknowledgement was a duplicate
            }
            reset = !connected || position == expected();
            if (!reset) {
                send(highest, ACK, NOTHING); // RFC 5961 section 3.2
            }
        } else if ((flags & SYN) != 0) {
            peerBase = segment.getInt(4) + 1;
            peerEdge = Math.max(peerEdge, window);
            connected |= (flags & ACK) != 0;
            send(connected ? highest : -1, connected ? ACK : SYN | ACK, NOTHING);
        } else {
            connected = true;
            acknowledged = Math.max(acknowledged, ack);
            next = Math.max(next, acknowledged);
            peerEdge = ack + (window << TcpConnection.WINDOW_SHIFT);
            take(segment.slice(header, bytes), position, (flags & FIN) != 0);
        }
    }

    private void take(ByteBuffer data, int position, boolean fin) {
        int bytes = data.remaining();
        if (in.ended && position == expected()) {
            return; // Linux ignores a second FIN
        }
        int skip = in.arrived - position;
        int n = Math.min(bytes - skip, edge - in.arrived);
        if (skip >= 0 && n > 0 && !dropping) {
            in.arrive(data.slice(skip, n));
        }
        if (fin && position + bytes == expected()) {
            in.end();
        }
        if (bytes > 0 || fin || position != expected()) {
            send(highest, ACK, NOTHING);
        }
    }

    private int expected() {
        return in.arrived + (in.ended ? 1 : 0);
    }

    private void send(int sequence, int flags, ByteBuffer data) {
        boolean syn = (flags & SYN) != 0;
        edge = in.stalled ? edge : in.arrived + buffer;
        int room = edge - in.arrived;
        int header = syn ? 28 : 20;
        int n = header + data.remaining();
        ByteBuffer b = frame.clear().limit(AT + n);
        b.putShort(AT - 18, (short) (20 + n));
        TestGuest.sum4(b);
        b.putShort(AT, (short) port).putShort(AT + 2, (short) peerPort);
        b.putInt(AT + 4, sequence).putInt(AT + 8, peerBase + expected());
        b.putShort(AT + 12, (short) (header / 4 << 12 | flags));
        b.putShort(AT + 14, (short) Math.min(syn ? room : room >> SHIFT, 65_535));
        long sum = PseudoHeader.sum(TestGuest.ADDRESS, TestGuest.GATEWAY, 6, n);
        b.putShort(AT + 16, (short) InternetChecksum.fold(sum));
        b.put(0, (byte) 1); // the checksum is left to the device
        if (syn) {
            b.putInt(AT + 20, 0x0204_0000 | MSS).putInt(AT + 24, 0x0103_0300 | SHIFT);
        }
        guest.send(b.put(AT + header, data, 0, data.remaining()));
    }
}
