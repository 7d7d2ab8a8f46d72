package io.queztl.devices.net.user;

import io.queztl.devices.net.IpAddress;
import io.queztl.devices.net.NetworkBackend;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Finds the flow that a packet belongs to. The packets may be hostile. For one thread at a time.
 */
public final class FlowReader {
    private static final int PORTS = 4;

    /** What the fragments of one packet have in common. */
    private record Series(IpAddress source, IpAddress destination, int id) {}

    private final GuestPacket p = new GuestPacket();
    private @Nullable Series series;
    private @Nullable FlowKey seriesFlow;

    /** Links the code that compares flows, so that the first packet need not wait for that. */
    public static void rehearse() {
        FlowKey first = new FlowKey(false, new Flow(IpAddress.v4(1), 1, IpAddress.v4(2), 2));
        FlowKey second = new FlowKey(false, new Flow(IpAddress.v4(1), 1, IpAddress.v4(2), 2));
        boolean _ = first.hashCode() == second.hashCode() && first.equals(second);
        new FlowReader().fromGuest(ByteBuffer.allocate(0));
    }

    /**
     * Returns the flow of a packet that the guest sends; null if it has none. Only the first
     * fragment of a packet has the ports, so the others must follow it directly.
     */
    public @Nullable FlowKey fromGuest(ByteBuffer packet) {
        if (!parse(packet)) {
            return null;
        }
        if (p.fragment && p.fragmentOffset != 0) {
            return series().equals(series) ? seriesFlow : null;
        }
        boolean udp = p.protocol == GuestPacket.UDP;
        if ((!udp && p.protocol != GuestPacket.TCP) || p.bytes < PORTS) {
            return null;
        }
        FlowKey flow = new FlowKey(udp, new Flow(p.source, p.u16(0), p.destination, p.u16(2)));
        if (p.fragment) {
            series = series();
            seriesFlow = flow;
        }
        return flow;
    }

    /** Returns the connection of a TCP segment for the guest; null for any other packet. */
    public @Nullable FlowKey segmentToGuest(ByteBuffer packet) {
        return parse(packet)
                        && !p.fragment
                        && p.protocol == GuestPacket.TCP
                        && p.bytes >= FrameWriter.TCP_HEADER
                ? new FlowKey(false, new Flow(p.destination, p.u16(2), p.source, p.u16(0)))
                : null;
    }

    /** Returns the sequence number after the segment that {@link #segmentToGuest} has just read. */
    public int segmentEnd() {
        int word = p.u16(12);
        int control = Integer.bitCount(word & (TcpHeader.SYN | TcpHeader.FIN));
        return p.data.getInt(p.at + 4) + p.bytes - (word >>> 12) * 4 + control;
    }

    private Series series() {
        return new Series(p.source, p.destination, p.fragmentId);
    }

    private boolean parse(ByteBuffer packet) {
        p.network = NetworkBackend.HEADER_BYTES + GuestPacket.ETHER_HEADER;
        if (packet.remaining() < p.network) {
            return false;
        }
        p.data = packet.slice();
        p.etherType = p.data.getShort(p.network - 2) & 0xffff;
        return (p.etherType == GuestPacket.IPV4 || p.etherType == GuestPacket.IPV6) && p.ip();
    }
}
