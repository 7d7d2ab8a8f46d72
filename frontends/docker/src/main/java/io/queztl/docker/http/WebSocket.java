package io.queztl.docker.http;

import io.queztl.api.request.Limit;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;

/** The server's end of a WebSocket (RFC 6455), as two streams of bytes. */
public record WebSocket(HttpConnection connection) {
    private static final String KEY_SUFFIX = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
    private static final int FINAL = 0x80;
    private static final int MASKED = 0x80;
    private static final int BINARY = 2;
    private static final int CLOSE = 8;
    private static final int PING = 9;
    private static final int PONG = 10;
    private static final int LENGTH_16 = 126;
    private static final int LENGTH_64 = 127;
    private static final short NORMAL_CLOSURE = 1000;

    /** Answers a client's opening handshake. */
    public static WebSocket accept(HttpExchange exchange) throws DockerException, IOException {
        String key = exchange.header("sec-websocket-key");
        if (key.isEmpty()) {
            throw DockerException.invalid(
                    "this request needs a WebSocket client; or attach with a POST request.");
        }
        try {
            byte[] sum =
                    MessageDigest.getInstance("SHA-1")
                            .digest((key + KEY_SUFFIX).getBytes(StandardCharsets.ISO_8859_1));
            return new WebSocket(
                    exchange.upgrade(
                            "websocket",
                            "Sec-WebSocket-Accept: " + Base64.getEncoder().encodeToString(sum)));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    private void send(int kind, ByteBuffer payload) throws IOException {
        int length = payload.remaining();
        ByteBuffer header = ByteBuffer.allocate(10).put((byte) (FINAL | kind));
        if (length < LENGTH_16) {
            header.put((byte) length);
        } else if (length <= 0xffff) {
            header.put((byte) LENGTH_16).putShort((short) length);
        } else {
            header.put((byte) LENGTH_64).putLong(length);
        }
        connection.write(header.flip(), payload);
    }

    /** Sends each write as a binary message. */
    public OutputStream out() {
        return new OutputStream() {
            @Override
            public void write(int b) throws IOException {
                write(new byte[] {(byte) b}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int start, int length) throws IOException {
                send(BINARY, ByteBuffer.wrap(bytes, start, length));
            }
        };
    }

    /** The content of the client's messages. When the client closes, so does the connection. */
    public InputStream in() {
        return new InputStream() {
            private ByteBuffer rest = ByteBuffer.allocate(0);

            @Override
            public int read() throws IOException {
                byte[] one = new byte[1];
                return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
            }

            @Override
            public int read(byte[] target, int start, int most) throws IOException {
                while (!rest.hasRemaining()) {
                    int first = connection.in().read();
                    if (first < 0) {
                        return -1;
                    }
                    ByteBuffer payload = payload();
                    switch (first & 0x0f) {
                        case CLOSE -> {
                            end();
                            connection.close();
                            return -1;
                        }
                        case PING -> send(PONG, payload);
                        case PONG -> {}
                        default -> rest = payload;
                    }
                }
                int count = Math.min(most, rest.remaining());
                rest.get(target, start, count);
                return count;
            }
        };
    }

    /** Reads the rest of a frame. */
    private ByteBuffer payload() throws IOException {
        DataInputStream in = new DataInputStream(connection.in());
        int second = in.readUnsignedByte();
        long length =
                switch (second & ~MASKED) {
                    case LENGTH_16 -> in.readUnsignedShort();
                    case LENGTH_64 -> in.readLong();
                    default -> second & ~MASKED;
                };
        if ((second & MASKED) == 0
                || length < 0
                || length > Limit.WEBSOCKET_MESSAGE_BYTES.value()) {
            connection.close();
            throw new ProtocolException("a WebSocket frame is too long, or not masked");
        }
        byte[] mask = new byte[4];
        byte[] bytes = new byte[(int) length];
        in.readFully(mask);
        in.readFully(bytes);
        for (int i = 0; i < bytes.length; i++) {
            bytes[i] ^= mask[i % mask.length];
        }
        return ByteBuffer.wrap(bytes);
    }

    /** Tells the client that no message follows. */
    public void end() throws IOException {
        send(CLOSE, ByteBuffer.allocate(2).putShort(0, NORMAL_CLOSURE));
    }
}
