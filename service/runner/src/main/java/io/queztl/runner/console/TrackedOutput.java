package io.queztl.runner.console;

import java.io.IOException;
import java.io.OutputStream;

/** Forwards the output of a guest's console, and records whether there was any. */
public final class TrackedOutput extends OutputStream {
    private final OutputStream target;
    private volatile boolean used;

    public TrackedOutput(OutputStream target) {
        this.target = target;
    }

    public boolean isUsed() {
        return used;
    }

    @Override
    public void write(int b) throws IOException {
        write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int start, int length) throws IOException {
        used = true;
        target.write(bytes, start, length);
    }

    @Override
    public void flush() throws IOException {
        target.flush();
    }
}
