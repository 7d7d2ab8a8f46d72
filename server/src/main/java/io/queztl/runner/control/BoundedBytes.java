package io.queztl.runner.control;

import java.io.ByteArrayOutputStream;

/** The beginning of what a guest's program prints, however much that is. */
final class BoundedBytes extends ByteArrayOutputStream {
    private final int most;

    BoundedBytes(int most) {
        this.most = most;
    }

    @Override
    public synchronized void write(byte[] bytes, int start, int length) {
        super.write(bytes, start, Math.min(length, most - count));
    }
}
