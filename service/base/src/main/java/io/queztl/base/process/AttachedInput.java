package io.queztl.base.process;

import java.io.InputStream;

/**
 * Standard input of a background command, fed by clients that attach to it. A read blocks until a
 * client sends data or closes the input. Only one thread reads.
 */
public final class AttachedInput extends InputStream {
    private static final int CAPACITY = 64 << 10;

    private final byte[] bytes = new byte[CAPACITY];
    // guarded by this
    private int start;
    private int length;
    private boolean ended;

    /** Creates an empty input. */
    public AttachedInput() {}

    /**
     * Appends bytes, blocking while the buffer is full.
     *
     * @return false if the input has ended, so that the bytes will not be read
     */
    public synchronized boolean give(byte[] from) throws InterruptedException {
        int done = 0;
        while (done < from.length && !ended) {
            if (length == CAPACITY) {
                wait();
                continue;
            }
            int at = (start + length) % CAPACITY;
            int n = Math.min(from.length - done, Math.min(CAPACITY - length, CAPACITY - at));
            System.arraycopy(from, done, bytes, at, n);
            done += n;
            length += n;
            notifyAll();
        }
        return !ended;
    }

    /** Signals end of input; buffered bytes can still be read. */
    public synchronized void end() {
        ended = true;
        notifyAll();
    }

    @Override
    public int read() {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public synchronized int read(byte[] target, int at, int most) {
        try {
            while (length == 0 && !ended) {
                wait();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return -1;
        }
        if (length == 0) {
            return -1;
        }
        int n = Math.min(most, Math.min(length, CAPACITY - start));
        System.arraycopy(bytes, start, target, at, n);
        start = (start + n) % CAPACITY;
        length -= n;
        notifyAll();
        return n;
    }

    @Override
    public synchronized int available() {
        return length;
    }
}
