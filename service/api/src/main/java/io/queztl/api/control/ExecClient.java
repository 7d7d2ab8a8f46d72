package io.queztl.api.control;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.InputPump;
import io.queztl.base.process.InputSource;
import io.queztl.linux.Terminal;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * The client side of {@code exec}: forwards a program's streams until it has ended. The program may
 * end while input is still on its way, so a failed write is no error; only the frames from the VM
 * say how the program ended.
 */
public final class ExecClient implements InputPump.Reader {
    private final VmStream stream;
    // guarded by this
    private long consumed;
    private boolean over;

    /** Drives a stream on which {@link Operation.Exec} was accepted; the caller closes it. */
    public ExecClient(VmStream stream) {
        this.stream = stream;
    }

    /**
     * Forwards the streams.
     *
     * @param in the program's input; null for none
     * @return its exit status
     * @throws CommandException if it ends without one
     */
    public int run(@Nullable InputSource in, OutputStream out, OutputStream err)
            throws IOException {
        InputPump pump = null;
        if (in == null) {
            endInput();
        } else {
            pump = InputPump.start(in, this);
        }
        try {
            return pass(out, err);
        } finally {
            InputPump.finish(pump);
            synchronized (this) {
                over = true;
                notifyAll();
            }
        }
    }

    private int pass(OutputStream out, OutputStream err) throws IOException {
        OutputStream output = out;
        OutputStream errors = err;
        for (; ; ) {
            ExecFrames.Frame frame = stream.read();
            if (frame == null) {
                throw new CommandException(
                        ErrorCode.NOT_FOUND, "the VM ended before the command did.");
            }
            switch (frame.kind()) {
                case ExecFrames.OUTPUT -> output = write(frame, output);
                case ExecFrames.ERROR -> errors = write(frame, errors);
                case ExecFrames.CONSUMED -> consumed(ByteBuffer.wrap(frame.data()).getLong());
                case ExecFrames.SESSION -> {}
                case ExecFrames.STATUS -> {
                    return ByteBuffer.wrap(frame.data()).getInt();
                }
                case ExecFrames.FAILURE ->
                        throw new CommandException(
                                ErrorCode.CONFLICT,
                                new String(frame.data(), StandardCharsets.UTF_8));
                default -> throw new IOException("the VM sent a frame of an unknown kind");
            }
        }
    }

    /**
     * Returns the stream for the next bytes. Once a write fails, the program is notified and its
     * output is discarded.
     */
    private OutputStream write(ExecFrames.Frame frame, OutputStream target) {
        try {
            target.write(frame.data());
            target.flush();
            return target;
        } catch (IOException e) {
            trySend(ExecFrames.READER_GONE, ByteBuffer.allocate(1).put(0, (byte) frame.kind()));
            return OutputStream.nullOutputStream();
        }
    }

    /** Sets the size of the program's terminal. */
    public void resize(Terminal.Size size) {
        ByteBuffer bytes = ByteBuffer.allocate(4);
        trySend(
                ExecFrames.RESIZE,
                bytes.putShort((short) size.rows()).putShort((short) size.columns()));
    }

    /** Sends a frame that does not matter if the program has ended. */
    private void trySend(int kind, ByteBuffer bytes) {
        try {
            stream.write(kind, bytes.array(), bytes.capacity());
        } catch (IOException e) {
            // The frames from the VM report the failure.
        }
    }

    private synchronized void consumed(long bytes) {
        consumed = Math.max(consumed, bytes);
        notifyAll();
    }

    @Override
    public void input(byte[] bytes, int length) throws IOException {
        stream.write(ExecFrames.INPUT, bytes, length);
    }

    @Override
    public void endInput() {
        trySend(ExecFrames.INPUT, ByteBuffer.allocate(0));
    }

    @Override
    public synchronized long consumed() {
        return consumed;
    }

    @Override
    public synchronized boolean awaitConsumed(long bytes, long millis) throws InterruptedException {
        if (!over && consumed <= bytes) {
            wait(millis);
        }
        return !over;
    }
}
