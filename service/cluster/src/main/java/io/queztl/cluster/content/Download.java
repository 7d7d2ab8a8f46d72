package io.queztl.cluster.content;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.store.transfer.TreeReceiver;
import io.queztl.store.transfer.TreeSink;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The receiving end of an {@link Upload}. Its only frame in reply confirms that all is durable; a
 * failure is a {@link CommandException}.
 */
public final class Download implements VmStream {
    /** A frame with one message for the receiver. */
    static final int MESSAGE = 0;

    /** The last frame, in each direction. */
    static final int END = 1;

    private final TreeSink receiver;
    private final Completion completion;
    private final Runnable release;
    private boolean received;
    private boolean replied;
    private boolean closed;
    private @Nullable IOException failure;

    /** What is done with the files once they are durable. */
    @FunctionalInterface
    public interface Completion {
        /** Its failure is the upload's. */
        void run() throws IOException;
    }

    /**
     * @param release runs once, when the stream is closed
     */
    public Download(TreeReceiver receiver, Completion completion, Runnable release) {
        this(
                receiver::receive,
                () -> {
                    receiver.sync();
                    completion.run();
                },
                () -> {
                    receiver.close();
                    release.run();
                });
    }

    /** Creates one for other messages than files; its completion makes them durable. */
    public Download(TreeSink receiver, Completion completion, Runnable release) {
        this.receiver = receiver;
        this.completion = completion;
        this.release = release;
    }

    @Override
    public synchronized void write(int kind, byte[] bytes, int length) {
        if (received || closed) {
            return;
        }
        try {
            if (kind == MESSAGE) {
                receiver.send(length == bytes.length ? bytes : Arrays.copyOf(bytes, length));
                return;
            }
        } catch (IOException e) {
            failure = e;
        }
        received = true;
        notifyAll();
    }

    @Override
    public synchronized ExecFrames.@Nullable Frame read() throws InterruptedIOException {
        try {
            while (!received && !closed) {
                wait();
            }
            if (closed || replied) {
                return null;
            }
            replied = true;
            if (failure != null) {
                throw failure;
            }
            completion.run();
            return new ExecFrames.Frame(END, new byte[0]);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        } catch (IOException e) {
            throw new CommandException(ErrorCode.HOST_FAILURE, e.getMessage() + ".", e);
        }
    }

    @Override
    public synchronized void close() {
        if (!closed) {
            closed = true;
            release.run();
            notifyAll();
        }
    }
}
