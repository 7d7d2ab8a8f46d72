package io.queztl.node.link;

import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.InternetChecksum;
import io.queztl.devices.net.NetworkBackend;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;

/**
 * A guest behind an endpoint. It collects the packets that it receives, except that it echoes UDP
 * and TCP on {@link #ECHO}. Its TCP has no state: it uses the client's sequence numbers as its own.
 */
final class FakeGuest implements NetworkBackend.Receiver {
    static final int ECHO = 7;
    static final int DISCARD = 9;
    static final int IP = NetworkBackend.HEADER_BYTES + 14;

    private static final long MAC = 0x0200_0000_0042L;
    private static final long GATEWAY_MAC = 0x5251_5a54_4c02L;
    private static final int TRANSPORT = IP + 20;
    private static final int TCP = 6;
    private static final int UDP = 17;
    private static final int FIN = 1;
    private static final int SYN = 2;
    private static final int ACK = 16;

    final Endpoint endpoint;
    final BlockingQueue<ByteBuffer> received = new LinkedBlockingQueue<>();

    /** While set, it has no buffers. */
    volatile boolean paused;

    private final int address;

    /** Starts a guest that believes to have an address. */
    FakeGuest(Endpoint endpoint, int address) {
        this.endpoint = endpoint;
        this.address = address;
        endpoint.guestOffloads(NetworkBackend.Offloads.ALL);
        endpoint.start(this, address, () -> MAC, GATEWAY_MAC);
    }

    int address() {
        return endpoint.self().address();
    }

    void send(int to, String text) {
        send(datagram(address, to, DISCARD, DISCARD, text.getBytes(StandardCharsets.US_ASCII)));
    }

    void send(ByteBuffer packet) {
        if (!endpoint.send(packet, packet.getInt(IP + 16))) {
            throw new IllegalStateException("the connection is lost");
        }
        endpoint.flush();
    }

    /** Waits for the next datagram, and returns its text. */
    String text() throws InterruptedException {
        return new String(data(received.take(), 8), StandardCharsets.US_ASCII);
    }

    private static byte[] data(ByteBuffer packet, int header) {
        byte[] data = new byte[packet.limit() - TRANSPORT - header];
        packet.get(TRANSPORT + header, data);
        return data;
    }

    static ByteBuffer datagram(int from, int to, int fromPort, int toPort, byte[] data) {
        return ip(from, to, UDP, 8 + data.length)
                .putShort(TRANSPORT, (short) fromPort)
                .putShort(TRANSPORT + 2, (short) toPort)
                .putShort(TRANSPORT + 4, (short) (8 + data.length))
                .put(TRANSPORT + 8, data);
    }

    /** A segment of TCP whose checksum, and with over 1,460 bytes its segmentation, is not done. */
    static ByteBuffer segment(
            int from, int to, int ports, int sequence, int acknowledged, int flags, byte[] data) {
        ByteBuffer packet =
                ip(from, to, TCP, 20 + data.length)
                        .putInt(TRANSPORT, ports)
                        .putInt(TRANSPORT + 4, sequence)
                        .putInt(TRANSPORT + 8, acknowledged)
                        .putShort(TRANSPORT + 12, (short) (5 << 12 | flags))
                        .putShort(TRANSPORT + 14, (short) 0xffff)
                        .put(TRANSPORT + 20, data);
        packet.put(0, (byte) 1).put(6, (byte) 34).put(8, (byte) 16);
        if (data.length > 1460) {
            packet.put(1, (byte) 1).put(2, (byte) 54).putShort(4, Short.reverseBytes((short) 1460));
        }
        return packet;
    }

    private static ByteBuffer ip(int from, int to, int protocol, int bytes) {
        ByteBuffer packet = ByteBuffer.allocate(TRANSPORT + bytes);
        packet.putLong(IP - 14, GATEWAY_MAC << 16 | MAC >>> 32).putInt(IP - 6, (int) MAC);
        packet.putShort(IP - 2, (short) 0x0800)
                .put(IP, (byte) 0x45)
                .putShort(IP + 2, (short) (20 + bytes));
        packet.put(IP + 8, (byte) 64)
                .put(IP + 9, (byte) protocol)
                .putInt(IP + 12, from)
                .putInt(IP + 16, to);
        return packet.putShort(
                IP + 10, (short) InternetChecksum.finish(InternetChecksum.add(0, packet, IP, 20)));
    }

    @Override
    public boolean deliver(ByteBuffer original) {
        if (paused) {
            return false;
        }
        int bytes = original.remaining();
        ByteBuffer packet = ByteBuffer.allocate(bytes).put(0, original, original.position(), bytes);
        int client = packet.getInt(IP + 12);
        int clientPort = packet.getShort(TRANSPORT) & 0xffff;
        if (packet.getShort(TRANSPORT + 2) != ECHO) {
            received.add(packet);
        } else if (packet.get(IP + 9) == UDP) {
            send(datagram(address, client, ECHO, clientPort, data(packet, 8)));
        } else {
            int flags = packet.get(TRANSPORT + 13) & (SYN | FIN);
            int sequence = packet.getInt(TRANSPORT + 4);
            byte[] data = data(packet, (packet.get(TRANSPORT + 12) >> 4 & 15) * 4);
            int length = data.length + Integer.bitCount(flags);
            if (length > 0) {
                send(
                        segment(
                                address,
                                client,
                                ECHO << 16 | clientPort,
                                sequence,
                                sequence + length,
                                flags | ACK,
                                data));
            }
        }
        return true;
    }

    @Override
    public void linkChanged() {}
}
