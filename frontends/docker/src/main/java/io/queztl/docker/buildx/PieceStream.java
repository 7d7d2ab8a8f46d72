package io.queztl.docker.buildx;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** A stream of bytes that arrive in messages. */
class PieceStream extends InputStream {
    /** Receives the pieces. */
    @FunctionalInterface
    interface Source {
        /** The next piece; null after the last. */
        byte @Nullable [] next() throws IOException;
    }

    private final Source source;
    private ByteBuffer piece = ByteBuffer.allocate(0);
    private boolean ended;

    PieceStream(Source source) {
        this.source = source;
    }

    private boolean fill() throws IOException {
        while (!piece.hasRemaining() && !ended) {
            byte[] next = source.next();
            ended = next == null;
            piece = next == null ? piece : ByteBuffer.wrap(next);
        }
        return !ended;
    }

    @Override
    public int read() throws IOException {
        return fill() ? piece.get() & 0xff : -1;
    }

    @Override
    public int read(byte[] target, int start, int most) throws IOException {
        if (most == 0 || !fill()) {
            return most == 0 ? 0 : -1;
        }
        int count = Math.min(most, piece.remaining());
        piece.get(target, start, count);
        return count;
    }
}
