package io.queztl.images.compress;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;

/**
 * Reads the next piece of a stream on another CPU, while the caller works on the present one. It is
 * for decompressing a file: closing waits for a read that has begun.
 */
public final class ReadAheadInputStream extends InputStream {
    static final int PIECE = 2 << 20;

    private final ExecutorService worker = Workers.start("queztl-read-ahead", 1);
    private final InputStream in;
    private ByteBuffer piece = ByteBuffer.allocate(PIECE).limit(0);
    private Future<ByteBuffer> next;

    /** Begins to read a stream, which it closes. */
    public ReadAheadInputStream(InputStream in) {
        this.in = in;
        next = fill(new byte[PIECE]);
    }

    private Future<ByteBuffer> fill(byte[] bytes) {
        return worker.submit(() -> ByteBuffer.wrap(bytes, 0, in.readNBytes(bytes, 0, PIECE)));
    }

    private boolean hasMore() throws IOException {
        if (!piece.hasRemaining()) {
            byte[] free = piece.array();
            piece = Workers.await(next);
            if (piece.remaining() == PIECE) {
                next = fill(free);
            }
        }
        return piece.hasRemaining();
    }

    @Override
    public int read() throws IOException {
        return hasMore() ? piece.get() & 0xff : -1;
    }

    @Override
    public int read(byte[] bytes, int start, int length) throws IOException {
        if (length > 0 && !hasMore()) {
            return -1;
        }
        int count = Math.min(length, piece.remaining());
        piece.get(bytes, start, count);
        return count;
    }

    @Override
    public void close() throws IOException {
        worker.close();
        in.close();
    }
}
