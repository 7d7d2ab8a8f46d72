package io.queztl.store.vm;

import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Reads the frames that builds before 0.5.0 stored in a container's file {@code output} ({@code
 * docs/formats/vms.md}).
 */
final class OutputFile implements Closeable {
    /** The most data in a frame. */
    static final int MAX = 1 << 16;

    /** No frame crosses a block boundary, and holes consist of whole blocks. */
    private static final int BLOCK = 1 << 20;

    private static final int HEADER = 16;

    private final FileChannel file;
    private final ByteBuffer buffer = ByteBuffer.allocate(HEADER + MAX);
    private long at;

    /** Starts at the first frame that is retained. */
    OutputFile(Path path) throws IOException {
        try (HostFile whole = HostFile.open(path.toString(), true)) {
            long data = whole.nextData(0);
            at = data <= 0 ? 0 : data / BLOCK * BLOCK;
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        }
        file = FileChannel.open(path, StandardOpenOption.READ);
    }

    /** Returns the position of the next frame. */
    long position() {
        return at;
    }

    /** Seeks to a value that {@link #position()} returned. */
    void position(long position) {
        at = position;
    }

    /** The next frame; null if there is none yet. */
    OutputLog.@Nullable Frame next() throws IOException {
        for (; ; ) {
            long next = (at / BLOCK + 1) * BLOCK;
            int kind = 0;
            int length = 0;
            if (next - at >= HEADER) {
                if (!read(HEADER)) {
                    return null;
                }
                kind = buffer.getInt(0);
                length = buffer.getInt(4);
            }
            if (kind <= 0 || kind > OutputLog.Kind.values().length || length < 0 || length > MAX) {
                if (file.size() <= next) {
                    return null;
                }
                at = next;
                continue;
            }
            if (!read(HEADER + length)) {
                return null;
            }
            long nanos = buffer.getLong(8);
            byte[] data = new byte[length];
            buffer.get(HEADER, data);
            at += HEADER + length;
            long second = TimeUnit.SECONDS.toNanos(1);
            return new OutputLog.Frame(
                    OutputLog.Kind.values()[kind - 1],
                    Instant.ofEpochSecond(nanos / second, nanos % second),
                    data);
        }
    }

    /** Reads a number of bytes into the buffer; false if the file does not have them yet. */
    private boolean read(int bytes) throws IOException {
        buffer.clear().limit(bytes);
        while (buffer.hasRemaining()) {
            if (file.read(buffer, at + buffer.position()) < 0) {
                return false;
            }
        }
        return true;
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
