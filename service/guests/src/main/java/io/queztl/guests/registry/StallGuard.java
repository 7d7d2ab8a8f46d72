package io.queztl.guests.registry;

import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A response body that is closed when no data arrives for too long, so that reads never hang. A
 * request's own timeout is unsuitable: it covers only the headers up to JDK 25, and the whole body
 * from JDK 26 on, however steadily the bytes arrive.
 */
final class StallGuard extends FilterInputStream {
    private final Duration silence;
    private final AtomicLong reads = new AtomicLong();
    private final Thread thread;
    private volatile boolean stalled;

    StallGuard(InputStream in, Duration silence) {
        super(in);
        this.silence = silence;
        thread = Thread.ofVirtual().start(this::watch);
    }

    private void watch() {
        try {
            long before = -1;
            while (before != reads.get()) {
                before = reads.get();
                Thread.sleep(silence);
            }
            stalled = true;
            super.close();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (IOException e) {
            // The reader gets the error.
        }
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] bytes, int start, int length) throws IOException {
        try {
            int n = super.read(bytes, start, length);
            reads.incrementAndGet();
            if (!stalled) {
                return n;
            }
        } catch (IOException e) {
            if (!stalled) {
                throw new TransientException(
                        "the connection to its registry broke", Duration.ZERO, e);
            }
        }
        throw new TransientException(
                "its registry sent nothing for %d s".formatted(silence.toSeconds()),
                Duration.ZERO,
                null);
    }

    @Override
    public void close() throws IOException {
        thread.interrupt();
        super.close();
    }
}
