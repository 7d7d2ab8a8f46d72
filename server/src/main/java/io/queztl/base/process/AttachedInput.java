package io.queztl.base.process;

import java.io.InputStream;

/**
 * Input of a command in the background, which others give it: nothing comes, and no end, until
 * somebody does. One thread reads.
 */
public final class AttachedInput extends InputStream {
    private static final int ROOM = 64 << 10;

    private final byte[] bytes = new byte[ROOM];
    // guarded by this
    private int start;
    private int length;
    private boolean ended;

    /** Still without anything. */
    public AttachedInput() {}

    /**
     * Gives it bytes; waits while there is no room for them.
     *
     * @return false if it has ended, so that nobody will read them
     */
    public synchronized boolean give(byte[] from) throws InterruptedException {
        int done = 0;
        while (done < from.length && !ended) {
            if (length == ROOM) {
                wait();
                continue;
            }
            int at = (start + length) % ROOM;
            int n = Math.min(from.length - done, Math.min(ROOM - length, ROOM - at));
            System.arraycopy(from, done, bytes, at, n);
            done += n;
            length += n;
            notifyAll();
        }
        return !ended;
    }

    /** There is no more; what is there can still be read. */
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
        int n = Math.min(most, Math.min(length, ROOM - start));
        System.arraycopy(bytes, start, target, at, n);
        start = (start + n) % ROOM;
        length -= n;
        notifyAll();
        return n;
    }

    @Override
    public synchronized int available() {
        return length;
    }
}
