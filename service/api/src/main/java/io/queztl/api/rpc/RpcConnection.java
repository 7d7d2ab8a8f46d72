package io.queztl.api.rpc;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.json.Json;
import io.queztl.base.tls.TlsConnection;
import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * A connection that carries frames: kind [1], big-endian length [4], and data. Any thread may send.
 */
public final class RpcConnection implements Closeable {
    /** Kinds below this belong to a {@link VmStream}. */
    static final int CALL = 64;

    static final int CALLBACK = 65;
    static final int RESULT = 66;
    static final int ERROR = 67;
    static final int STREAM = 68;
    static final int END = 69;
    static final int ASK = 70;
    static final int ANSWER = 71;
    static final int PING = 72;
    static final int ALIVE = 73;

    /** The longest frame from a trusted peer: room for a list of 100,000 VMs. */
    static final int MAX_BYTES = 64 << 20;

    private static final int HEADER = 5;

    private final DataInputStream in;
    private final OutputStream out;
    private final Closeable transport;
    private final ReentrantLock sending = new ReentrantLock();

    RpcConnection(InputStream in, OutputStream out, Closeable transport) {
        this.in = new DataInputStream(new BufferedInputStream(in));
        this.out = out;
        this.transport = transport;
    }

    /** Returns a connection that owns a Unix socket. */
    public static RpcConnection over(SocketChannel channel) {
        return new RpcConnection(
                Channels.newInputStream(channel), Channels.newOutputStream(channel), channel);
    }

    /** Returns a connection that owns a TLS connection. */
    public static RpcConnection over(TlsConnection tls) {
        return new RpcConnection(tls.in(), tls.out(), tls);
    }

    void send(int kind) throws IOException {
        send(kind, new byte[0], 0);
    }

    void send(int kind, @Nullable Object json) throws IOException {
        byte[] bytes =
                VmSpecJson.text(Collections.singletonMap("value", json))
                        .getBytes(StandardCharsets.UTF_8);
        send(kind, bytes, bytes.length);
    }

    void send(int kind, byte[] bytes, int length) throws IOException {
        byte[] frame =
                ByteBuffer.allocate(HEADER + length)
                        .put((byte) kind)
                        .putInt(length)
                        .put(bytes, 0, length)
                        .array();
        sending.lock();
        try {
            out.write(frame);
        } finally {
            sending.unlock();
        }
    }

    /**
     * Reads a frame. Memory grows with the bytes that arrive, not with the length that is claimed.
     */
    ExecFrames.Frame read(int maxBytes) throws IOException {
        int kind = in.readUnsignedByte();
        int length = in.readInt();
        if (length < 0 || length > maxBytes) {
            throw new IOException("a message is longer than %d bytes".formatted(maxBytes));
        }
        byte[] data = in.readNBytes(length);
        if (data.length < length) {
            throw new EOFException();
        }
        return new ExecFrames.Frame(kind, data);
    }

    /** Returns the JSON value in a frame. */
    static @Nullable Object json(ExecFrames.Frame frame) throws IOException {
        try {
            if (Json.parse(new String(frame.data(), StandardCharsets.UTF_8), MAX_BYTES / 16)
                    instanceof Map<?, ?> members) {
                return members.get("value");
            }
            throw new IOException("a message is not a JSON object");
        } catch (Json.SyntaxException e) {
            throw new IOException("a message is not valid JSON", e);
        }
    }

    @Override
    public void close() {
        try {
            transport.close();
        } catch (IOException e) {
            // The socket is closed anyway.
        }
    }
}
