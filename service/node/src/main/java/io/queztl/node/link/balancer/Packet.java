package io.queztl.node.link.balancer;

import io.queztl.devices.net.AddressTranslation;
import io.queztl.devices.net.InternetChecksum;
import io.queztl.devices.net.NetworkBackend;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A view of an IPv4 packet of TCP, UDP or ICMP behind its VirtIO and Ethernet headers.
 *
 * @param network the offset of the IPv4 header
 * @param transport the offset of the header after it
 */
record Packet(ByteBuffer data, int network, int transport) {
    static final int FIN = 1;
    static final int SYN = 2;
    static final int RST = 4;
    static final int ACK = 16;

    private static final int ICMP = 1;
    private static final int TCP = 6;
    private static final int UDP = 17;
    private static final int ETHERNET = NetworkBackend.HEADER_BYTES;
    private static final int MAC_BYTES = 6;
    private static final int NETWORK = ETHERNET + 14;
    private static final int IPV4_HEADER = 20;
    private static final int TCP_HEADER = 20;
    private static final int UDP_HEADER = 8;
    private static final int MORE_FRAGMENTS = 0x2000;
    private static final int FRAGMENT_OFFSET = 0x1fff;
    private static final int ECHO_REQUEST = 8;
    private static final int HOPS = 64;

    /** Returns the view, or null if the packet is truncated or of another protocol. */
    static @Nullable Packet of(ByteBuffer data) {
        int network = data.position() + NETWORK;
        if (data.limit() - network < IPV4_HEADER || data.get(network) >> 4 != 4) {
            return null;
        }
        Packet packet = new Packet(data, network, network + (data.get(network) & 15) * 4);
        return packet.isValid() ? packet : null;
    }

    private boolean isValid() {
        int bytes = end() - transport;
        if (transport - network < IPV4_HEADER || bytes < 0 || end() > data.limit()) {
            return false;
        }
        boolean whole = !isFirstFragment() && !isLaterFragment();
        return switch (data.get(network + 9)) {
            case TCP ->
                    whole
                            && bytes >= TCP_HEADER
                            && tcpHeader() >= TCP_HEADER
                            && bytes >= tcpHeader();
            case UDP -> isLaterFragment() || bytes >= UDP_HEADER;
            case ICMP -> whole && bytes >= UDP_HEADER;
            default -> false;
        };
    }

    private int u16(int at) {
        return data.getShort(at) & 0xffff;
    }

    private int end() {
        return network + u16(network + 2);
    }

    private int tcpHeader() {
        return (u16(transport + 12) >>> 12) * 4;
    }

    boolean isTcp() {
        return data.get(network + 9) == TCP;
    }

    boolean isUdp() {
        return data.get(network + 9) == UDP;
    }

    boolean isEchoRequest() {
        return data.get(network + 9) == ICMP && data.get(transport) == ECHO_REQUEST;
    }

    boolean isFirstFragment() {
        return (u16(network + 6) & (MORE_FRAGMENTS | FRAGMENT_OFFSET)) == MORE_FRAGMENTS;
    }

    /** Whether it continues a datagram, and so has no ports. */
    boolean isLaterFragment() {
        return (u16(network + 6) & FRAGMENT_OFFSET) != 0;
    }

    int identification() {
        return u16(network + 4);
    }

    int source() {
        return data.getInt(network + AddressTranslation.SOURCE);
    }

    int destination() {
        return data.getInt(network + AddressTranslation.DESTINATION);
    }

    int sourcePort() {
        return u16(transport);
    }

    int destinationPort() {
        return u16(transport + 2);
    }

    /** Those of {@link #FIN}, {@link #SYN}, {@link #RST} and {@link #ACK} that a segment has. */
    int flags() {
        return data.get(transport + 13) & (FIN | SYN | RST | ACK);
    }

    boolean has(int flag) {
        return (flags() & flag) != 0;
    }

    int sequence() {
        return data.getInt(transport + 4);
    }

    int acknowledgement() {
        return data.getInt(transport + 8);
    }

    /** The sequence number that follows a segment. */
    int nextSequence() {
        return sequence()
                + end()
                - transport
                - tcpHeader()
                + Integer.bitCount(flags() & (FIN | SYN));
    }

    /** Replaces the addresses and ports in place, and returns the packet's buffer. */
    ByteBuffer translate(int from, int fromPort, int to, int toPort) {
        AddressTranslation.replace(data, network, AddressTranslation.SOURCE, from);
        AddressTranslation.replace(data, network, AddressTranslation.DESTINATION, to);
        if (!isLaterFragment()) {
            AddressTranslation.replacePorts(data, network, fromPort << 16 | toPort);
        }
        return data;
    }

    Packet copy() {
        int start = data.position();
        ByteBuffer copy = ByteBuffer.allocate(end() - start).put(0, data, start, end() - start);
        return new Packet(copy, network - start, transport - start);
    }

    /** The reset for a segment that belongs to no connection (RFC 9293, 3.10.7.1). */
    ByteBuffer refusal() {
        return has(ACK) ? reset(acknowledgement()) : reset(0, nextSequence(), RST | ACK);
    }

    /** A reset of this segment's connection for its sender, which expects a sequence number. */
    ByteBuffer reset(int sequence) {
        return reset(sequence, 0, RST);
    }

    /** A reset of this segment's connection, as its sender would send it. */
    Packet resetOfSender(int sequence) {
        int at = NETWORK + IPV4_HEADER;
        return new Packet(new Packet(reset(0), NETWORK, at).reset(sequence), NETWORK, at);
    }

    private ByteBuffer reset(int sequence, int acknowledgement, int flags) {
        int at = NETWORK + IPV4_HEADER;
        ByteBuffer reply =
                reply(TCP, TCP_HEADER)
                        .putInt(at, destinationPort() << 16 | sourcePort())
                        .putInt(at + 4, sequence)
                        .putInt(at + 8, acknowledgement)
                        .putShort(at + 12, (short) (TCP_HEADER / 4 << 12 | flags));
        int addresses = NETWORK + AddressTranslation.SOURCE;
        long sum = InternetChecksum.add(TCP + TCP_HEADER, reply, addresses, 8 + TCP_HEADER);
        return reply.putShort(at + 16, (short) InternetChecksum.finish(sum));
    }

    /** The answer to an {@linkplain #isEchoRequest echo request}. */
    ByteBuffer echoReply() {
        int at = NETWORK + IPV4_HEADER;
        int bytes = end() - transport;
        ByteBuffer reply = reply(ICMP, bytes).put(at + 4, data, transport + 4, bytes - 4);
        long sum = InternetChecksum.add(0, reply, at, bytes);
        return reply.putShort(at + 2, (short) InternetChecksum.finish(sum));
    }

    private ByteBuffer reply(int protocol, int bytes) {
        int ethernet = data.position() + ETHERNET;
        ByteBuffer reply =
                ByteBuffer.allocate(NETWORK + IPV4_HEADER + bytes)
                        .put(ETHERNET, data, ethernet + MAC_BYTES, MAC_BYTES)
                        .put(ETHERNET + MAC_BYTES, data, ethernet, MAC_BYTES)
                        .putShort(NETWORK - 2, (short) 0x0800)
                        .putInt(NETWORK, 0x4500_0000 | IPV4_HEADER + bytes)
                        .putShort(NETWORK + 8, (short) (HOPS << 8 | protocol))
                        .putInt(NETWORK + AddressTranslation.SOURCE, destination())
                        .putInt(NETWORK + AddressTranslation.DESTINATION, source());
        long sum = InternetChecksum.add(0, reply, NETWORK, IPV4_HEADER);
        return reply.putShort(NETWORK + 10, (short) InternetChecksum.finish(sum));
    }
}
