package io.queztl.devices.net;

import java.nio.ByteBuffer;

/**
 * The layout of the packets in a {@link NamedNetwork}, and the check that each hop repeats.
 *
 * <pre>
 * | VirtIO header | Ethernet addresses | EtherType | IPv4 packet, or a {@link Notice} |
 * </pre>
 *
 * <p>A guest can only send {@link #IPV4}; the other types are written by VM processes and links.
 */
final class MeshPackets {
    static final int ETHERNET = NetworkBackend.HEADER_BYTES;
    static final int TYPE = ETHERNET + 12;
    static final int NETWORK = TYPE + 2;

    static final short IPV4 = 0x0800;

    /** Crosses only in the {@link Tunnel}. */
    static final short IPV6 = (short) 0x86dd;

    /** A {@link Notice}; like 0x88b5, it is free for local experiments (IEEE 802, 9.2.4). */
    static final short NOTICE = (short) 0x88b6;

    /** An IPv4 packet that the source of a migration passes on to the target. */
    static final short FORWARDED = (short) 0x88b7;

    private static final int IPV4_HEADER = 20;
    private static final int UDP = 17;
    private static final int DHCP_SERVER = 67;
    private static final int DHCP_CLIENT = 68;

    private MeshPackets() {}

    /** The EtherType of a packet that has a whole Ethernet header. */
    static short type(ByteBuffer packet) {
        return packet.getShort(packet.position() + TYPE);
    }

    static void type(ByteBuffer packet, short type) {
        packet.putShort(packet.position() + TYPE, type);
    }

    /** The source address of a {@linkplain #isValid valid} packet. */
    static int source(ByteBuffer packet) {
        return packet.getInt(packet.position() + NETWORK + AddressTranslation.SOURCE);
    }

    /** The destination address of a {@linkplain #isValid valid} packet. */
    static int destination(ByteBuffer packet) {
        return packet.getInt(packet.position() + NETWORK + AddressTranslation.DESTINATION);
    }

    /** Whether a packet has a whole IPv4 header and is not DHCP, which only the gateway serves. */
    static boolean isValid(ByteBuffer packet) {
        int at = packet.position() + NETWORK;
        int bytes = packet.limit() - at;
        if (bytes < IPV4_HEADER) {
            return false;
        }
        int header = (packet.get(at) & 15) * 4;
        if (packet.get(at) >>> 4 != 4 || header < IPV4_HEADER || header > bytes) {
            return false;
        }
        if (packet.get(at + 9) != UDP || (packet.getShort(at + 6) & 0x1fff) != 0) {
            return true;
        }
        int port = header + 4 <= bytes ? packet.getShort(at + header + 2) : 0;
        return port != DHCP_SERVER && port != DHCP_CLIENT;
    }

    /**
     * Whether a peer may send a packet: it must have claimed the source address or, to forward a
     * packet of another member, the destination address.
     */
    static <H> boolean maySend(H peer, ByteBuffer packet, NamedNetwork network, Roster<H> roster) {
        if (!isValid(packet)) {
            return false;
        }
        return switch (type(packet)) {
            case IPV4 -> roster.has(peer, source(packet));
            case FORWARDED ->
                    roster.has(peer, destination(packet)) && network.isMember(source(packet));
            default -> false;
        };
    }
}
