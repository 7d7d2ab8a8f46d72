package io.queztl.guests.registry;

import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;

/**
 * What a server sends, closed when nothing of it comes any more, so that nobody waits for good. A
 * request's own timeout does not do: it ends with the headers up to JDK 25, and with the last byte
 * from JDK 26 on, however steadily the bytes come.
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
            // The reader sees it.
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
                "nothing came from its registry for %d s".formatted(silence.toSeconds()),
                Duration.ZERO,
                null);
    }

    @Override
    public void close() throws IOException {
        thread.interrupt();
        super.close();
    }
}
