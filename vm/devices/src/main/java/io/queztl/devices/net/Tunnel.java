package io.queztl.devices.net;

import static io.queztl.devices.net.MeshPackets.NETWORK;

import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Carries the packets from and to {@linkplain NetworkMember#extra extra addresses} inside IPv4
 * packets between the two members. Links therefore route and check them like all others.
 *
 * <pre>
 * | VirtIO header, of the inner packet | Ethernet | IPv4 header, protocol 253 | IPv6 or IPv4 |
 * </pre>
 */
final class Tunnel {
    /** Free for experiments (RFC 3692); guests may have tunnels of the usual protocols. */
    private static final int PROTOCOL = 253;

    private static final int OUTER_HEADER = 20;
    private static final int IPV6_HEADER = 40;
    private static final int HOP_LIMIT = 7;
    private static final int ICMP_V6 = 58;
    private static final int ROUTER_SOLICITATION = 133;
    private static final int REDIRECT = 137;

    private @Nullable ByteBuffer buffer;

    /** Whether a frame has a whole IP header, and needs the tunnel to reach another member. */
    static boolean isNeeded(ByteBuffer frame) {
        if (frame.remaining() < NETWORK + OUTER_HEADER) {
            return false;
        }
        if (MeshPackets.type(frame) == MeshPackets.IPV6) {
            return isIpv6(frame) && frame.remaining() >= NETWORK + IPV6_HEADER;
        }
        return MeshPackets.type(frame) == MeshPackets.IPV4
                && (IpAddress.isLinkLocal(MeshPackets.source(frame))
                        || IpAddress.isLinkLocal(MeshPackets.destination(frame)))
                && MeshPackets.isValid(frame);
    }

    private static boolean isIpv6(ByteBuffer frame) {
        return (frame.get(frame.position() + NETWORK) & 0xf0) == 0x60;
    }

    /** Whether a frame that {@link #isNeeded} is neighbour discovery, which the gateway answers. */
    static boolean isDiscovery(ByteBuffer frame) {
        int at = frame.position() + NETWORK;
        if (!isIpv6(frame) || frame.get(at + 6) != ICMP_V6 || at + IPV6_HEADER == frame.limit()) {
            return false;
        }
        int type = frame.get(at + IPV6_HEADER) & 0xff;
        return type >= ROUTER_SOLICITATION && type <= REDIRECT;
    }

    /** The source address of a frame that {@link #isNeeded}. */
    static IpAddress source(ByteBuffer frame) {
        return isIpv6(frame)
                ? IpAddress.v6(frame, frame.position() + NETWORK + 8)
                : IpAddress.v4(MeshPackets.source(frame));
    }

    /** The destination address of a frame that {@link #isNeeded}. */
    static IpAddress destination(ByteBuffer frame) {
        return isIpv6(frame)
                ? IpAddress.v6(frame, frame.position() + NETWORK + 24)
                : IpAddress.v4(MeshPackets.destination(frame));
    }

    /**
     * Whether neither address of a frame that {@link #isNeeded} poses as one of the other family.
     */
    static boolean isConsistent(ByteBuffer frame) {
        return !isIpv6(frame) || !source(frame).isV4() && !destination(frame).isV4();
    }

    /**
     * Wraps a frame. Callers hold this object's lock while they use the result.
     *
     * @return null if it is too long
     */
    @Nullable ByteBuffer wrap(ByteBuffer frame, int from, int to) {
        int inner = frame.remaining() - NETWORK;
        if (OUTER_HEADER + inner > 0xffff) {
            return null;
        }
        if (buffer == null) {
            buffer = ByteBuffer.allocateDirect(NetworkBackend.MAX_PACKET_BYTES);
        }
        ByteBuffer b = buffer.clear();
        b.put(0, frame, frame.position(), NETWORK);
        MeshPackets.type(b, MeshPackets.IPV4);
        b.putLong(NETWORK, (0x4500_0000L | OUTER_HEADER + inner) << 32);
        b.putInt(NETWORK + 8, 1 << 24 | PROTOCOL << 16);
        b.putInt(NETWORK + AddressTranslation.SOURCE, from);
        b.putInt(NETWORK + AddressTranslation.DESTINATION, to);
        b.put(NETWORK + OUTER_HEADER, frame, frame.position() + NETWORK, inner);
        return b.limit(NETWORK + OUTER_HEADER + inner);
    }

    /** Whether a {@linkplain MeshPackets#isValid valid} packet has a frame inside. */
    static boolean isWrapped(ByteBuffer packet) {
        return packet.get(packet.position() + NETWORK + 9) == (byte) PROTOCOL;
    }

    /**
     * Unwraps a packet in place.
     *
     * @return null if it has no frame that {@link #isNeeded}
     */
    static @Nullable ByteBuffer unwrap(ByteBuffer packet) {
        if (packet.remaining() < NETWORK + 2 * OUTER_HEADER) {
            return null;
        }
        ByteBuffer frame =
                packet.slice(packet.position() + OUTER_HEADER, packet.remaining() - OUTER_HEADER);
        frame.put(0, packet, packet.position(), NetworkBackend.HEADER_BYTES);
        MeshPackets.type(frame, isIpv6(frame) ? MeshPackets.IPV6 : MeshPackets.IPV4);
        if (!isNeeded(frame) || !isConsistent(frame)) {
            return null;
        }
        // Guests accept router advertisements and redirects only with the highest limit.
        if (isIpv6(frame) && frame.get(NETWORK + HOP_LIMIT) == (byte) 255) {
            frame.put(NETWORK + HOP_LIMIT, (byte) 254);
        }
        return frame;
    }
}
