package io.queztl.docker.http;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;

/**
 * Docker's multiplexing of standard output and standard error. A frame is the stream's number (1
 * byte), three zeroes, the length (4 bytes, big-endian) and the data.
 */
public final class Frames {
    public static final int OUTPUT = 1;
    public static final int ERRORS = 2;

    private static final int HEADER = 8;

    private Frames() {}

    /** One of the two streams; each frame is written atomically. */
    public static OutputStream stream(OutputStream target, int number) {
        return new OutputStream() {
            @Override
            public void write(int b) throws IOException {
                write(new byte[] {(byte) b}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int start, int length) throws IOException {
                if (length > 0) {
                    byte[] frame = new byte[HEADER + length];
                    ByteBuffer b = ByteBuffer.wrap(frame);
                    b.putInt(number << 24).putInt(length).put(bytes, start, length);
                    target.write(frame);
                }
            }

            @Override
            public void flush() throws IOException {
                target.flush();
            }
        };
    }

    /** The media type of a container's output: raw for a terminal, else in frames. */
    public static String contentType(boolean terminal) {
        return "application/vnd.docker.%s-stream".formatted(terminal ? "raw" : "multiplexed");
    }
}
