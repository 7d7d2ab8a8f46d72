package io.queztl.docker.build;

import java.io.ByteArrayOutputStream;

/** Keeps the last lines of a quiet build's progress, which are shown if the build fails. */
final class RecentLines extends ByteArrayOutputStream {
    private static final int KEPT_BYTES = 256 << 10;

    @Override
    public synchronized void write(byte[] bytes, int offset, int length) {
        super.write(bytes, offset, length);
        if (count > 2 * KEPT_BYTES) {
            int start = count - KEPT_BYTES;
            while (start > 0 && buf[start - 1] != '\n') {
                start--;
            }
            count -= start;
            System.arraycopy(buf, start, buf, 0, count);
        }
    }
}
