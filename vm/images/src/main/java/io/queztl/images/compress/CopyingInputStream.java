package io.queztl.images.compress;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/** Copies all that is read or skipped. Closing it closes neither stream. */
public final class CopyingInputStream extends InputStream {
    private final InputStream in;
    private final OutputStream copy;

    /** Reads one stream, and writes to the other. */
    public CopyingInputStream(InputStream in, OutputStream copy) {
        this.in = in;
        this.copy = copy;
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return readNBytes(one, 0, 1) == 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] bytes, int start, int length) throws IOException {
        int n = in.read(bytes, start, length);
        copy.write(bytes, start, Math.max(n, 0));
        return n;
    }
}
