package io.queztl.dsm.transport;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.zip.CRC32C;

/** The frame that has arrived last on a link. The object and its bytes are reused. */
public final class Frame {
    private final InputStream in;
    private final ByteBuffer buffer =
            FrameLayout.buffer(2 * (FrameLayout.HEADER + FrameLayout.MAX_PAYLOAD));
    private final CRC32C crc = new CRC32C();
    private FrameType type = FrameType.HEARTBEAT;
    private int start;
    private int end;
    private int filled;

    Frame(InputStream in) {
        this.in = in;
    }

    /** Waits for the next frame, and returns its size. */
    int next() throws IOException {
        start = end;
        fill(FrameLayout.HEADER);
        fill(FrameLayout.HEADER + length());
        end = start + FrameLayout.HEADER + length();
        if (buffer.getInt(start + FrameLayout.CHECKSUM)
                != FrameLayout.checksum(crc, buffer, start, length())) {
            throw new IOException("it has sent a frame with a wrong checksum");
        }
        type = FrameType.of(buffer.get(start + FrameLayout.TYPE));
        return end - start;
    }

    private void fill(int bytes) throws IOException {
        byte[] array = buffer.array();
        while (filled - start < bytes) {
            System.arraycopy(array, start, array, 0, filled - start);
            filled -= start;
            start = 0;
            int count = in.read(array, filled, array.length - filled);
            if (count < 0) {
                throw new EOFException("its process has ended");
            }
            filled += count;
        }
    }

    /** Returns what it is. */
    public FrameType type() {
        return type;
    }

    /** Returns the number of its page or call. */
    public int number() {
        return buffer.getInt(start + FrameLayout.NUMBER);
    }

    /** Returns its message. */
    public long word() {
        return buffer.getLong(start + FrameLayout.WORD);
    }

    /** Returns the size of its payload. */
    public int length() {
        return buffer.getChar(start + FrameLayout.LENGTH);
    }

    /** Copies the payload. */
    public void copyTo(MemorySegment target, long offset) {
        MemorySegment.copy(
                buffer.array(),
                start + FrameLayout.HEADER,
                target,
                ValueLayout.JAVA_BYTE,
                offset,
                length());
    }

    byte[] payload() {
        return Arrays.copyOfRange(buffer.array(), start + FrameLayout.HEADER, end);
    }

    long time() {
        return buffer.getLong(start + FrameLayout.TIME);
    }

    int received() {
        return buffer.getInt(start + FrameLayout.RECEIVED);
    }
}
