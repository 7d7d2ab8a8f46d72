package io.queztl.devices.net.migration;

import io.queztl.devices.net.NetworkBackend;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.List;

/**
 * A connection between an anchor and a process that runs the VM, or is about to. A frame is a byte
 * for its type, 32 bits of length, and the payload. One thread reads, and another one writes.
 */
final class RelayConnection implements AutoCloseable {
    /** How long a side may have nothing to send before it sends a heartbeat. */
    static final long HEARTBEAT_MILLIS = 2_000;

    /** After so much silence the peer counts as dead. */
    private static final int SILENCE_MILLIS = 30_000;

    private static final int BUFFER_BYTES = 1 << 17;
    private static final RelayFrame.Type[] TYPES = RelayFrame.Type.values();

    /** Supplies what a connection sends. */
    @FunctionalInterface
    interface Outbox {
        /** Waits up to {@link #HEARTBEAT_MILLIS} for frames; returns none after that. */
        List<RelayFrame> next() throws InterruptedException;
    }

    private final Socket plain;
    private final DataInputStream in;
    private final DataOutputStream out;

    RelayConnection(RelayTransport.Streams streams) throws IOException {
        plain = streams.socket();
        plain.setTcpNoDelay(true);
        plain.setSoTimeout(SILENCE_MILLIS);
        in = new DataInputStream(new BufferedInputStream(streams.in(), BUFFER_BYTES));
        out = new DataOutputStream(new BufferedOutputStream(streams.out(), BUFFER_BYTES));
    }

    /** Connects to the anchor of an interface. */
    static RelayConnection open(AnchorAddress anchor, int index, RelayTransport transport)
            throws IOException {
        RelayTransport.Streams streams =
                transport.connect(
                        new InetSocketAddress(anchor.host(), anchor.port()), anchor.key());
        try {
            RelayConnection connection = new RelayConnection(streams);
            connection.sendHello(index);
            if (connection.readHello() != index) {
                throw new IOException("the anchor answered for another interface");
            }
            return connection;
        } catch (IOException e) {
            streams.socket().close();
            throw e;
        }
    }

    void sendHello(long index) throws IOException {
        write(List.of(RelayFrame.numbers(RelayFrame.Type.HELLO, RelayFrame.VERSION, index)));
    }

    /** Returns the index of the interface. */
    long readHello() throws IOException {
        RelayFrame hello = read();
        if (hello.type != RelayFrame.Type.HELLO) {
            throw hello.unexpected();
        }
        if (hello.number(0) != RelayFrame.VERSION) {
            throw new IOException("unsupported relay version " + hello.number(0));
        }
        return hello.number(1);
    }

    RelayFrame read() throws IOException {
        int type = in.readUnsignedByte();
        int length = in.readInt();
        if (type >= TYPES.length || length < 0 || length > NetworkBackend.MAX_PACKET_BYTES) {
            throw new IOException("invalid relay frame: type %d, %d bytes".formatted(type, length));
        }
        byte[] payload = new byte[length];
        in.readFully(payload);
        return new RelayFrame(TYPES[type], payload);
    }

    /** Whether more input has arrived already. */
    boolean hasInput() throws IOException {
        return in.available() > 0;
    }

    void write(List<RelayFrame> frames) throws IOException {
        for (RelayFrame frame : frames) {
            out.writeByte(frame.type.ordinal());
            out.writeInt(frame.payload.length);
            out.write(frame.payload);
        }
        out.flush();
    }

    /** Starts a thread that writes until the connection is closed or fails. */
    void startWriter(Outbox outbox) {
        Thread.ofPlatform()
                .daemon()
                .name("queztl-relay-out")
                .start(() -> {
                    try {
                        while (!plain.isClosed()) {
                            List<RelayFrame> frames = outbox.next();
                            write(frames.isEmpty() ? List.of(RelayFrame.HEARTBEAT) : frames);
                        }
                    } catch (IOException | InterruptedException e) {
                        // The reader fails too, after it has processed what arrived before.
                    }
                });
    }

    boolean isClosed() {
        return plain.isClosed();
    }

    /** Never blocks: it closes the socket under the encryption. */
    @Override
    public void close() {
        try {
            plain.close();
        } catch (IOException e) {
            // It is closed either way.
        }
    }
}
