package io.queztl.api.control;

import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One end of a control connection: lines of JSON, and raw bytes for commands that stream data. One
 * thread may read while another writes.
 */
public final class ControlConnection implements AutoCloseable {
    /** The longest line, in bytes. */
    public static final int MAX_LINE = 1 << 20;

    private static final int BUFFER = 1 << 14;

    private final SocketChannel channel;
    private final ByteBuffer input = ByteBuffer.allocate(BUFFER).limit(0);
    private final Object writing = new Object();

    /** Takes ownership of a blocking channel. */
    ControlConnection(SocketChannel channel) {
        this.channel = channel;
    }

    /** Parses a line, which must be a JSON object. */
    static JsonObject message(String line) throws ControlException {
        try {
            if (Json.parse(line) instanceof Map<?, ?> members) {
                return JsonObject.of(members);
            }
        } catch (Json.SyntaxException e) {
            throw new ControlException("invalid JSON: " + e.getMessage() + ".", e);
        }
        throw new ControlException("invalid message: it is not a JSON object.");
    }

    /**
     * Reads some bytes.
     *
     * @return their number; -1 at the end
     */
    public int read(byte[] target, int start, int bytes) throws IOException {
        if (!fill()) {
            return -1;
        }
        int n = Math.min(bytes, input.remaining());
        input.get(target, start, n);
        return n;
    }

    /** Reads exactly the given number of bytes. */
    public void readFully(byte[] target, int start, int bytes) throws IOException {
        int done = 0;
        while (done < bytes) {
            int n = read(target, start + done, bytes - done);
            if (n < 0) {
                throw new EOFException("the peer closed the connection");
            }
            done += n;
        }
    }

    private boolean fill() throws IOException {
        if (!input.hasRemaining()) {
            input.clear();
            int n = channel.read(input);
            input.flip();
            return n >= 0;
        }
        return true;
    }

    /**
     * Returns the next line without its terminator, or null at the end.
     *
     * @throws IOException also if the line is longer than {@link #MAX_LINE}
     */
    public @Nullable String readLine() throws IOException {
        byte[] line = new byte[256];
        int length = 0;
        while (fill()) {
            byte b = input.get();
            if (b == '\n') {
                return new String(line, 0, length, StandardCharsets.UTF_8);
            }
            if (length == MAX_LINE) {
                throw new IOException("a line is too long");
            }
            if (length == line.length) {
                line = Arrays.copyOf(line, length * 2);
            }
            line[length++] = b;
        }
        return null;
    }

    /** Writes bytes without interleaving them with those of other threads. */
    public void write(ByteBuffer bytes) throws IOException {
        synchronized (writing) {
            while (bytes.hasRemaining()) {
                channel.write(bytes);
            }
        }
    }

    /** Writes a line. */
    public void writeLine(String line) throws IOException {
        write(ByteBuffer.wrap((line + "\n").getBytes(StandardCharsets.UTF_8)));
    }

    /** Sends the result of a request. */
    public void answer(Object result) throws IOException {
        writeLine(Json.write(Map.of("result", result)));
    }

    /** Sends the error message for a request that failed. */
    public void refuse(String message) throws IOException {
        writeLine(Json.write(Map.of("error", message)));
    }

    /** Returns false once this end has been closed. */
    public boolean isOpen() {
        return channel.isOpen();
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}
