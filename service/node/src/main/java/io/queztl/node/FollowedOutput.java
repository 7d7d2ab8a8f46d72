package io.queztl.node;

import io.queztl.api.StreamRequest;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A VM's log or console, which continues at its offset when the VM migrates or a daemon on the way
 * restarts. The reading thread reconnects; meanwhile it returns empty frames, and writers wait.
 */
final class FollowedOutput implements VmStream {
    private static final ExecFrames.Frame IDLE =
            new ExecFrames.Frame(ExecFrames.OUTPUT, new byte[0]);

    /** How long a failed write waits for the reader to notice that the VM has left. */
    private static final long WRITE_GRACE_MILLIS = 2000;

    private final VmRouter router;
    private final String vm;
    private final StreamRequest output;
    private String key;
    private long offset;
    private boolean announceOffset;

    /** When the reader gives up reconnecting; null while the connection works. */
    private @Nullable Long deadline;

    // guarded by this
    private @Nullable Connection connection;
    private boolean over;

    private record Connection(Route route, VmStream stream) {}

    private FollowedOutput(VmRouter router, String vm, StreamRequest output) {
        this.router = router;
        this.vm = vm;
        this.output = output;
        key = vm;
    }

    /** Opens a request for {@code Logs} or a {@code Console}, which may be {@code Resumable}. */
    static FollowedOutput open(VmRouter router, String vm, StreamRequest request)
            throws IOException, InterruptedException {
        StreamRequest.Resumable resumable =
                request instanceof StreamRequest.Resumable given
                        ? given
                        : new StreamRequest.Resumable(request, null);
        FollowedOutput stream = new FollowedOutput(router, vm, resumable.output());
        stream.announceOffset = request instanceof StreamRequest.Resumable;
        return router.call(vm, (route, key) -> stream.connect(route, key, resumable.offset()));
    }

    private FollowedOutput connect(Route route, String name, @Nullable Long from)
            throws IOException {
        VmStream stream = route.node().open(name, new StreamRequest.Resumable(output, from));
        boolean adopted = false;
        try {
            ExecFrames.Frame first = stream.read();
            if (first == null || first.kind() != StreamRequest.Resumable.OFFSET) {
                throw new IOException("the VM's node did not report the offset of the output");
            }
            offset = ByteBuffer.wrap(first.data()).getLong();
            key = route.id() == null ? name : route.id();
            synchronized (this) {
                adopted = !over;
                connection = adopted ? new Connection(route, stream) : null;
                notifyAll();
            }
            return this;
        } finally {
            if (!adopted) {
                stream.close();
            }
        }
    }

    @Override
    public ExecFrames.@Nullable Frame read() throws IOException {
        if (announceOffset) {
            announceOffset = false;
            byte[] bytes = ByteBuffer.allocate(Long.BYTES).putLong(offset).array();
            return new ExecFrames.Frame(StreamRequest.Resumable.OFFSET, bytes);
        }
        Connection current;
        synchronized (this) {
            if (over) {
                return null;
            }
            current = connection;
        }
        return current == null ? reconnect() : read(current);
    }

    private ExecFrames.@Nullable Frame read(Connection current) throws IOException {
        try {
            ExecFrames.Frame frame = current.stream().read();
            if (frame != null) {
                offset += frame.kind() == ExecFrames.OUTPUT ? frame.data().length : 0;
                deadline = null;
                return frame;
            }
            boolean follows = !(output instanceof StreamRequest.Logs logs) || logs.follow();
            if (!follows || current.route().whereabouts() == Route.Whereabouts.HERE) {
                close();
                return null;
            }
            disconnect(current, VmRouter.undecided(vm));
        } catch (InterruptedIOException e) {
            if (Thread.currentThread().isInterrupted()) {
                throw e;
            }
            disconnect(current, lost(e));
        } catch (IOException e) {
            disconnect(current, lost(e));
        } catch (CommandException e) {
            if (e.code() != ErrorCode.NOT_FOUND
                    && current.route().whereabouts() == Route.Whereabouts.HERE) {
                throw e;
            }
            disconnect(current, e);
        }
        return IDLE;
    }

    private CommandException lost(IOException e) {
        return new CommandException(
                ErrorCode.UNAVAILABLE,
                "cannot read the output of VM '%s': %s.".formatted(vm, e.getMessage()),
                e);
    }

    private void disconnect(Connection current, CommandException reason) throws IOException {
        synchronized (this) {
            connection = null;
        }
        current.stream().close();
        failIfLate(reason);
    }

    private void failIfLate(CommandException reason) throws IOException {
        if (deadline == null) {
            deadline = System.nanoTime() + VmRouter.PATIENCE.toNanos();
        } else if (System.nanoTime() - deadline > 0) {
            close();
            throw reason;
        }
    }

    private ExecFrames.@Nullable Frame reconnect() throws IOException {
        Route route = null;
        try {
            Thread.sleep(VmRouter.PAUSE);
            route = router.locate(key);
            connect(route, key, offset);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while waiting for the VM's output");
        } catch (IOException e) {
            failIfLate(lost(e));
        } catch (CommandException e) {
            if (e.code() == ErrorCode.NOT_FOUND && route != null && route.id() == null) {
                close(); // the VM has been removed
                return null;
            }
            failIfLate(e);
        }
        return IDLE;
    }

    @Override
    public void write(int kind, byte[] bytes, int length) throws IOException {
        Connection current = awaitOtherThan(null);
        while (current != null) {
            try {
                current.stream().write(kind, bytes, length);
                return;
            } catch (IOException | CommandException e) {
                boolean refused =
                        e instanceof CommandException known && known.code() != ErrorCode.NOT_FOUND;
                Connection next =
                        refused || output instanceof StreamRequest.Logs
                                ? null
                                : awaitOtherThan(current);
                if (next == null) {
                    throw e;
                }
                current = next;
            }
        }
        throw new IOException("the console is closed");
    }

    /** Returns the next connection; null if the stream is over, or the failed one stays in use. */
    @SuppressWarnings("ReferenceEquality") // a connection is one object
    private synchronized @Nullable Connection awaitOtherThan(@Nullable Connection failed)
            throws InterruptedIOException {
        long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(WRITE_GRACE_MILLIS);
        try {
            while (!over && (connection == null || connection == failed)) {
                if (connection != null && System.nanoTime() - end > 0) {
                    return null;
                }
                wait(WRITE_GRACE_MILLIS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while waiting for the VM's console");
        }
        return connection;
    }

    @Override
    public void close() throws IOException {
        Connection last;
        synchronized (this) {
            over = true;
            last = connection;
            connection = null;
            notifyAll();
        }
        if (last != null) {
            last.stream().close();
        }
    }
}
