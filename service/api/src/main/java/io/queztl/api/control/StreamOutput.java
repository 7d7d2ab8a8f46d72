package io.queztl.api.control;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;

/** The output of a {@link VmStream}, as bytes. */
public final class StreamOutput extends InputStream {
    private final VmStream stream;
    private final OutputStream err;
    private ByteBuffer data = ByteBuffer.allocate(0);

    /** Reads a stream, and copies its frames of errors to {@code err}. */
    public StreamOutput(VmStream stream, OutputStream err) {
        this.stream = stream;
        this.err = err;
    }

    private boolean fill() throws IOException {
        while (!data.hasRemaining()) {
            ExecFrames.Frame frame = stream.read();
            if (frame == null) {
                return false;
            }
            if (frame.kind() == ExecFrames.ERROR) {
                err.write(frame.data());
            } else {
                data = ByteBuffer.wrap(frame.data());
            }
        }
        return true;
    }

    @Override
    public int read() throws IOException {
        return fill() ? Byte.toUnsignedInt(data.get()) : -1;
    }

    @Override
    public int read(byte[] bytes, int start, int length) throws IOException {
        if (length > 0 && !fill()) {
            return -1;
        }
        int count = Math.min(length, data.remaining());
        data.get(bytes, start, count);
        return count;
    }
}
