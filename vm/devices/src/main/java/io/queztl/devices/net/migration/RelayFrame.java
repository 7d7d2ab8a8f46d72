package io.queztl.devices.net.migration;

import io.queztl.devices.net.NetworkBackend.Offloads;
import io.queztl.devices.net.user.FlowKey;
import java.io.IOException;
import java.nio.ByteBuffer;

/** One message between an anchor and the holder, the process that runs the VM. */
final class RelayFrame {
    /** The version of this protocol. */
    static final int VERSION = 1;

    /** A frame's type; its number on the wire is its position here, so new ones go last. */
    enum Type {
        /** The first frame of either side: the version, and the index of the interface. */
        HELLO,
        /** Sent by either side when it has been silent. */
        HEARTBEAT,
        /** From the holder: it runs the VM now. The counts of frames received and packets sent. */
        TAKE_OVER,
        /** From the holder: how many numbered frames it and its predecessors have processed. */
        ACKNOWLEDGE,
        /** From the holder: what the guest's driver takes undone. */
        OFFLOADS,
        /** From the first holder: it has bound its published ports; whether it has any. */
        LISTENING,
        /** A packet, in either direction; numbered. */
        PACKET,
        /** From the anchor: a flow has begun there; numbered. */
        OPENED,
        /** From the anchor: a flow has ended; numbered. */
        CLOSED
    }

    static final RelayFrame HEARTBEAT = new RelayFrame(Type.HEARTBEAT, new byte[0]);

    /** What a queued frame costs beyond its payload. */
    private static final int OVERHEAD = 64;

    final Type type;
    final byte[] payload;

    RelayFrame(Type type, byte[] payload) {
        this.type = type;
        this.payload = payload;
    }

    /** Copies the packet, and leaves its position as it is. */
    static RelayFrame packet(ByteBuffer packet) {
        byte[] copy = new byte[packet.remaining()];
        packet.get(packet.position(), copy);
        return new RelayFrame(Type.PACKET, copy);
    }

    static RelayFrame flow(Type type, FlowKey flow) {
        return new RelayFrame(type, Messages.encode(flow::write));
    }

    static RelayFrame numbers(Type type, long... numbers) {
        ByteBuffer bytes = ByteBuffer.allocate(numbers.length * Long.BYTES);
        bytes.asLongBuffer().put(numbers);
        return new RelayFrame(type, bytes.array());
    }

    static RelayFrame offloads(Offloads o) {
        int bits = (o.checksum() ? 1 : 0) | (o.tcp4() ? 2 : 0) | (o.tcp6() ? 4 : 0);
        return numbers(Type.OFFLOADS, bits | (o.ecn() ? 8 : 0));
    }

    Offloads offloads() throws IOException {
        long bits = number(0);
        return new Offloads((bits & 1) != 0, (bits & 2) != 0, (bits & 4) != 0, (bits & 8) != 0);
    }

    FlowKey flow() throws IOException {
        return Messages.decode(payload, FlowKey::read);
    }

    long number(int index) throws IOException {
        if (payload.length < (index + 1) * Long.BYTES) {
            throw new IOException("a relay frame %s is truncated".formatted(type));
        }
        return ByteBuffer.wrap(payload).getLong(index * Long.BYTES);
    }

    /** Returns the memory that it occupies in a queue. */
    int cost() {
        return payload.length + OVERHEAD;
    }

    IOException unexpected() {
        return new IOException("unexpected relay frame " + type);
    }
}
