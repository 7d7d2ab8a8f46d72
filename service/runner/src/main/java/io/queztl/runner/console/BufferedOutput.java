package io.queztl.runner.console;

import io.queztl.base.process.HostIo;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Buffers output until its destination is known. */
public final class BufferedOutput extends OutputStream {
    /** Output beyond this is dropped while there is no destination. */
    private static final int MAX_BYTES = 1 << 20;

    private final ByteArrayOutputStream buffer = new ByteArrayOutputStream();
    private @Nullable OutputStream destination;

    /** Returns streams whose standard output and error both go here. */
    public HostIo streams() {
        return new HostIo(
                InputStream.nullInputStream(),
                this,
                new PrintStream(this, true, StandardCharsets.UTF_8),
                null);
    }

    /** Sends the buffered output, and all later output, to {@code target}. */
    public synchronized void become(OutputStream target) throws IOException {
        buffer.writeTo(target);
        buffer.reset();
        destination = target;
    }

    @Override
    public void write(int b) throws IOException {
        write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public synchronized void write(byte[] bytes, int start, int length) throws IOException {
        OutputStream target = destination;
        if (target != null) {
            target.write(bytes, start, length);
        } else {
            buffer.write(bytes, start, Math.min(length, MAX_BYTES - buffer.size()));
        }
    }

    @Override
    public synchronized void flush() throws IOException {
        if (destination != null) {
            destination.flush();
        }
    }
}
