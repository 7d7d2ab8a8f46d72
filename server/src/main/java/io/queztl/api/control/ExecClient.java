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
 * The end of {@code exec} that asked for a program: passes streams until that has ended. The
 * program may end at any moment, while something is still on its way to it; only what comes from it
 * says how.
 */
public final class ExecClient implements InputPump.Reader {
    private final VmStream stream;
    // guarded by this
    private long consumed;
    private boolean over;

    /**
     * @param connection by which {@link Operation.Exec} was asked for
     */
    public ExecClient(ControlConnection connection) {
        this(ExecFrames.over(connection));
    }

    /** Drives a stream on which {@link Operation.Exec} was accepted; the caller closes it. */
    public ExecClient(VmStream stream) {
        this.stream = stream;
    }

    /**
     * Passes the streams.
     *
     * @param in what the program reads; null for nothing
     * @return its status
     * @throws CommandException if it has none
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
                case ExecFrames.STATUS -> {
                    return ByteBuffer.wrap(frame.data()).getInt();
                }
                case ExecFrames.FAILURE ->
                        throw new CommandException(
                                ErrorCode.CONFLICT,
                                new String(frame.data(), StandardCharsets.UTF_8));
                default -> throw new IOException("an unknown frame");
            }
        }
    }

    /** Where the next bytes go: to nobody once the stream takes none, which the program hears. */
    private OutputStream write(ExecFrames.Frame frame, OutputStream target) {
        try {
            target.write(frame.data());
            target.flush();
            return target;
        } catch (IOException e) {
            tell(ExecFrames.READER_GONE, ByteBuffer.allocate(1).put(0, (byte) frame.kind()));
            return OutputStream.nullOutputStream();
        }
    }

    /** The terminal of the program has the size of this one. */
    public void resize(Terminal.Size size) {
        ByteBuffer bytes = ByteBuffer.allocate(4);
        tell(
                ExecFrames.RESIZE,
                bytes.putShort((short) size.rows()).putShort((short) size.columns()));
    }

    /** If the program has ended, it need not know. */
    private void tell(int kind, ByteBuffer bytes) {
        try {
            stream.write(kind, bytes.array(), bytes.capacity());
        } catch (IOException e) {
            // What comes from it says more.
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
        tell(ExecFrames.INPUT, ByteBuffer.allocate(0));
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
