package io.queztl.runner.control;

import java.io.ByteArrayOutputStream;

/** Collects output up to a limit, and drops the rest. */
final class BoundedBytes extends ByteArrayOutputStream {
    private final int limit;

    BoundedBytes(int limit) {
        this.limit = limit;
    }

    @Override
    public synchronized void write(byte[] bytes, int start, int length) {
        super.write(bytes, start, Math.min(length, limit - count));
    }
}
