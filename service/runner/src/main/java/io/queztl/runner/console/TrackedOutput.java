package io.queztl.runner.console;

import java.io.IOException;
import java.io.OutputStream;

/**
 * Forwards the output of a guest's console, records whether there was any, and looks for lock-ups.
 */
public final class TrackedOutput extends OutputStream {
    /** Room for a few warnings, but not for an oops or a boot log. */
    private static final int WARNING_BYTES = 512;

    private final OutputStream target;
    private final LockupMessages lockups = new LockupMessages();
    private volatile boolean used;
    private int count;
    private boolean withinLine;

    public TrackedOutput(OutputStream target) {
        this.target = target;
    }

    /**
     * Whether there was more than a few lines of the kernel's log, which start with their time in
     * brackets.
     */
    public boolean isUsed() {
        return used;
    }

    /** The kernel's reports of lock-ups in this output. */
    public LockupMessages lockups() {
        return lockups;
    }

    @Override
    public void write(int b) throws IOException {
        write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int start, int length) throws IOException {
        track(bytes, start, length);
        target.write(bytes, start, length);
        lockups.scan(bytes, start, length);
    }

    private synchronized void track(byte[] bytes, int start, int length) {
        for (int at = start; at < start + length && !used; at++) {
            used = ++count > WARNING_BYTES || !withinLine && bytes[at] != '[';
            withinLine = bytes[at] != '\n';
        }
    }

    @Override
    public void flush() throws IOException {
        target.flush();
    }
}
