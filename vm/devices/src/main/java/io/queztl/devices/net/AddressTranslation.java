package io.queztl.devices.net;

import java.nio.ByteBuffer;

/**
 * Puts other IPv4 addresses or ports into a packet and mends the checksums that cover them (RFC
 * 1624), also one that is still to be filled in.
 */
public final class AddressTranslation {
    /** Where the source address is in the header of IPv4. */
    public static final int SOURCE = 12;

    /** Where the destination address is. */
    public static final int DESTINATION = 16;

    private static final int CHECKSUM = 10;
    private static final int TCP = 6;
    private static final int UDP = 17;
    private static final int NEEDS_CHECKSUM = 1;

    private AddressTranslation() {}

    /**
     * Replaces an address.
     *
     * @param packet with its VirtIO header
     * @param network where the header of IPv4 begins; its length was checked
     * @param field {@link #SOURCE} or {@link #DESTINATION}
     */
    public static void replace(ByteBuffer packet, int network, int field, int address) {
        int old = packet.getInt(network + field);
        if (old == address) {
            return;
        }
        packet.putInt(network + field, address);
        long change = sum(address) + sum(~old);
        mend(packet, network + CHECKSUM, change, false);
        mendTransport(packet, network, change);
    }

    /**
     * Replaces the ports of TCP or UDP, whose header the packet must have.
     *
     * @param ports the source port, then the destination port
     */
    public static void replacePorts(ByteBuffer packet, int network, int ports) {
        int transport = transport(packet, network);
        int old = packet.getInt(transport);
        packet.putInt(transport, ports);
        if (!isPartial(packet)) {
            mendTransport(packet, network, sum(ports) + sum(~old));
        }
    }

    private static int transport(ByteBuffer packet, int network) {
        return network + (packet.get(network) & 15) * 4;
    }

    /** Whether the checksum is still to be filled in; its field then has the addresses' sum. */
    private static boolean isPartial(ByteBuffer packet) {
        return (packet.get(packet.position()) & NEEDS_CHECKSUM) != 0;
    }

    private static void mendTransport(ByteBuffer packet, int network, long change) {
        int transport = transport(packet, network);
        boolean first = (packet.getShort(network + 6) & 0x1fff) == 0;
        int protocol = packet.get(network + 9);
        int at = transport + (protocol == TCP ? 16 : 6);
        if (!first || protocol != TCP && protocol != UDP || at + 2 > packet.limit()) {
            return;
        }
        boolean partial = isPartial(packet);
        if (protocol == UDP && !partial && packet.getShort(at) == 0) {
            return; // there is none
        }
        mend(packet, at, change, partial);
        if (protocol == UDP && !partial && packet.getShort(at) == 0) {
            packet.putShort(at, (short) 0xffff);
        }
    }

    private static long sum(int address) {
        return (address >>> 16) + (address & 0xffff);
    }

    private static void mend(ByteBuffer packet, int at, long change, boolean partial) {
        int old = packet.getShort(at) & 0xffff;
        long sum = change + (partial ? old : ~old & 0xffff);
        int fresh = partial ? InternetChecksum.fold(sum) : InternetChecksum.finish(sum);
        packet.putShort(at, (short) fresh);
    }
}
