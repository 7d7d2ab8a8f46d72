package io.queztl.runner.agent;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import org.jspecify.annotations.Nullable;

/**
 * A stream of a migrated program. Writes wait for the client, and skip what it has already
 * received.
 */
final class ResumedOutput extends OutputStream {
    // guarded by this
    private long position;
    private long received;
    private @Nullable OutputStream client;

    /** Creates a stream whose first byte has this offset. */
    ResumedOutput(long position) {
        this.position = position;
    }

    /** Returns whether nothing is missing for a client that has received this many bytes. */
    synchronized boolean continues(long bytes) {
        return bytes >= position;
    }

    synchronized void connect(OutputStream stream, long bytes) {
        client = stream;
        received = bytes;
        notifyAll();
    }

    @Override
    public void write(int b) throws IOException {
        write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int start, int length) throws IOException {
        OutputStream target;
        int skipped;
        synchronized (this) {
            try {
                while (client == null) {
                    wait();
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException();
            }
            target = client;
            skipped = Math.clamp(received - position, 0, length);
            position += length;
        }
        target.write(bytes, start + skipped, length - skipped);
    }
}
