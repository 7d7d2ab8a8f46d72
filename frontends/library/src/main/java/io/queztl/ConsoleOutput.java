package io.queztl;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Objects;

/** A VM's log as a blocking input stream. */
final class ConsoleOutput extends InputStream {
    private final VmStream log;
    private ByteBuffer unread = ByteBuffer.allocate(0);

    ConsoleOutput(VmStream log) {
        this.log = log;
    }

    @Override
    public int read() throws IOException {
        return fill() ? unread.get() & 0xff : -1;
    }

    @Override
    public int read(byte[] buffer, int offset, int length) throws IOException {
        Objects.checkFromIndexSize(offset, length, buffer.length);
        if (length == 0) {
            return 0;
        }
        if (!fill()) {
            return -1;
        }
        int count = Math.min(length, unread.remaining());
        unread.get(buffer, offset, count);
        return count;
    }

    /** Waits for output; returns false at the end of the log. */
    private boolean fill() throws IOException {
        while (!unread.hasRemaining()) {
            ExecFrames.Frame frame = log.read();
            if (frame == null) {
                return false;
            }
            if (frame.kind() == ExecFrames.OUTPUT) {
                unread = ByteBuffer.wrap(frame.data());
            }
        }
        return true;
    }

    @Override
    public void close() throws IOException {
        log.close();
    }
}
