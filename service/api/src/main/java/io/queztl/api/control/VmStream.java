package io.queztl.api.control;

import io.queztl.base.CommandException;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** A two-way stream of {@link ExecFrames}. One thread may read while others write. */
public interface VmStream extends Closeable {
    /**
     * Waits for the next frame. An idle log returns empty frames, so that the reader can check
     * whether its own client is still connected.
     *
     * @return null at the end of the stream
     */
    ExecFrames.@Nullable Frame read() throws IOException;

    /**
     * Sends the first {@code length} bytes as one or more frames of a kind.
     *
     * @throws CommandException if the VM refuses them
     */
    void write(int kind, byte[] bytes, int length) throws IOException;

    /** Sends the size of the client's terminal. */
    default void resize(int rows, int columns) throws IOException {
        ByteBuffer size = ByteBuffer.allocate(4).putShort((short) rows).putShort((short) columns);
        write(ExecFrames.RESIZE, size.array(), size.capacity());
    }

    /**
     * Copies a log or a console to two streams.
     *
     * @param follower consulted whenever the stream is idle
     * @return false if the follower left before the end
     */
    default boolean copyTo(OutputStream out, OutputStream err, Follower follower)
            throws IOException {
        for (ExecFrames.Frame frame = read(); frame != null; frame = read()) {
            if (frame.data().length > 0) {
                OutputStream target = frame.kind() == ExecFrames.ERROR ? err : out;
                target.write(frame.data());
                target.flush();
            } else if (!follower.wantsMore()) {
                return false;
            }
        }
        return true;
    }
}
