package io.queztl.images.compress;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.zip.CRC32;
import java.util.zip.Deflater;

/**
 * Writes one member of gzip (RFC 1952) at the fastest level, on several CPUs. Each piece is
 * compressed alone, and ends at a byte boundary, so the pieces form one deflate stream. The result
 * depends on the data only, not on the CPUs or the lengths of the writes.
 */
public final class ParallelGzipOutputStream extends OutputStream {
    /** The size of a piece. */
    public static final int PIECE = 1 << 20;

    /** Deflate, without a name, a date or an operating system. */
    private static final byte[] HEADER = {0x1f, (byte) 0x8b, 8, 0, 0, 0, 0, 0, 0, (byte) 0xff};

    private final int cpus = Math.min(8, Runtime.getRuntime().availableProcessors());
    private final ExecutorService workers = Workers.start("queztl-gzip", cpus);
    private final Deque<Future<byte[]>> pending = new ArrayDeque<>();
    private final CRC32 checksum = new CRC32();
    private final OutputStream out;
    private ByteBuffer piece = ByteBuffer.allocate(PIECE);
    private long total;

    /** Writes to a stream, which it closes. */
    public ParallelGzipOutputStream(OutputStream out) {
        this.out = out;
        pending.add(workers.submit(() -> HEADER));
    }

    @Override
    public void write(int b) throws IOException {
        write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int start, int length) throws IOException {
        checksum.update(bytes, start, length);
        total += length;
        for (int done = 0; done < length; ) {
            int count = Math.min(length - done, piece.remaining());
            piece.put(bytes, start + done, count);
            done += count;
            if (!piece.hasRemaining()) {
                submit(false);
            }
        }
    }

    private void submit(boolean last) throws IOException {
        ByteBuffer data = piece.flip();
        piece = ByteBuffer.allocate(last ? 0 : PIECE);
        pending.add(workers.submit(() -> deflate(data, last)));
        while (pending.size() > (last ? 0 : 2 * cpus)) {
            out.write(Workers.await(pending.remove()));
        }
    }

    private static byte[] deflate(ByteBuffer data, boolean last) {
        ByteArrayOutputStream result = new ByteArrayOutputStream(data.remaining() / 2);
        byte[] buffer = new byte[1 << 16];
        try (Deflater deflater = new Deflater(Deflater.BEST_SPEED, true)) {
            deflater.setInput(data);
            if (last) {
                deflater.finish();
            }
            int count;
            do {
                count = deflater.deflate(buffer, 0, buffer.length, Deflater.SYNC_FLUSH);
                result.write(buffer, 0, count);
            } while (last ? !deflater.finished() : count == buffer.length);
        }
        return result.toByteArray();
    }

    @Override
    public void close() throws IOException {
        if (workers.isShutdown()) {
            return;
        }
        try (out;
                workers) {
            submit(true);
            out.write(
                    ByteBuffer.allocate(2 * Integer.BYTES)
                            .order(ByteOrder.LITTLE_ENDIAN)
                            .putInt((int) checksum.getValue())
                            .putInt((int) total)
                            .array());
        }
    }
}
