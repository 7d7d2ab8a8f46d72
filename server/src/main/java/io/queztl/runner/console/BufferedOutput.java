package io.queztl.runner.console;

import io.queztl.base.process.HostIo;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Keeps what is printed until it is known who reads it. */
public final class BufferedOutput extends OutputStream {
    /** A guest that prints without end before that loses the rest. */
    private static final int MOST = 1 << 20;

    private final ByteArrayOutputStream kept = new ByteArrayOutputStream();
    private @Nullable OutputStream reader;

    /** Streams whose outputs both lead here. */
    public HostIo streams() {
        return new HostIo(
                InputStream.nullInputStream(),
                this,
                new PrintStream(this, true, StandardCharsets.UTF_8),
                null);
    }

    /** What was printed goes there, and all that comes. */
    public synchronized void become(OutputStream target) throws IOException {
        kept.writeTo(target);
        kept.reset();
        reader = target;
    }

    @Override
    public void write(int b) throws IOException {
        write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public synchronized void write(byte[] bytes, int start, int length) throws IOException {
        OutputStream target = reader;
        if (target != null) {
            target.write(bytes, start, length);
        } else {
            kept.write(bytes, start, Math.min(length, MOST - kept.size()));
        }
    }

    @Override
    public synchronized void flush() throws IOException {
        if (reader != null) {
            reader.flush();
        }
    }
}
