package io.queztl.docker.http;

import io.queztl.api.request.Deadline;
import io.queztl.api.request.RequestException;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A client's connection. One thread reads while others write. */
public final class HttpConnection implements Closeable {
    private static final int BUFFER = 1 << 15;
    private static final Duration DRAIN_TIME = Duration.ofSeconds(5);

    private final SocketChannel channel;
    private final ByteBuffer input = ByteBuffer.allocate(BUFFER).limit(0);
    private final Object writing = new Object();

    public HttpConnection(SocketChannel channel) {
        this.channel = channel;
    }

    /** Reads some bytes; -1 at the end of the stream. */
    public int read(byte[] target, int start, int most) throws IOException {
        if (!awaitInput()) {
            return -1;
        }
        int n = Math.min(most, input.remaining());
        input.get(target, start, n);
        return n;
    }

    /** Waits until there is something to read; false at the end. */
    public boolean awaitInput() throws IOException {
        if (!input.hasRemaining()) {
            input.clear();
            channel.read(input);
            input.flip();
        }
        return input.hasRemaining();
    }

    /**
     * Reads a line without its terminator; null at the end of the stream.
     *
     * @param tooLong thrown if it has more than {@code most} bytes
     */
    @Nullable String line(int most, Supplier<RequestException> tooLong) throws IOException {
        StringBuilder line = new StringBuilder();
        byte[] one = new byte[1];
        while (read(one, 0, 1) > 0) {
            if (one[0] == '\n') {
                int end = line.length();
                return end > 0 && line.charAt(end - 1) == '\r'
                        ? line.substring(0, end - 1)
                        : line.toString();
            }
            if (line.length() > most) {
                throw tooLong.get();
            }
            line.append((char) (one[0] & 0xff));
        }
        return null;
    }

    /** Writes the buffers without interleaving other threads' writes. */
    void write(ByteBuffer... parts) throws IOException {
        synchronized (writing) {
            for (ByteBuffer part : parts) {
                while (part.hasRemaining()) {
                    channel.write(part);
                }
            }
        }
    }

    void write(String text) throws IOException {
        write(StandardCharsets.UTF_8.encode(text));
    }

    /** The remaining input. */
    public InputStream in() {
        return new InputStream() {
            @Override
            public int read() throws IOException {
                byte[] one = new byte[1];
                return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
            }

            @Override
            public int read(byte[] target, int start, int most) throws IOException {
                return most == 0 ? 0 : HttpConnection.this.read(target, start, most);
            }
        };
    }

    /** The raw output. */
    public OutputStream out() {
        return new OutputStream() {
            @Override
            public void write(int b) throws IOException {
                write(new byte[] {(byte) b}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int start, int length) throws IOException {
                HttpConnection.this.write(ByteBuffer.wrap(bytes, start, length));
            }
        };
    }

    /** Half-closes the connection; the client can still send. */
    public void endOutput() throws IOException {
        channel.shutdownOutput();
    }

    /**
     * Ends the output and discards input for a moment: a client that sends its whole request before
     * it reads would otherwise see a broken pipe in place of the answer.
     */
    void drain() throws IOException {
        endOutput();
        try (Deadline _ = new Deadline(DRAIN_TIME, this)) {
            in().transferTo(OutputStream.nullOutputStream());
        }
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}
