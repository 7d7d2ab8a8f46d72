package io.queztl.api.rpc;

import io.queztl.api.control.ExecFrames;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A client's connection. A thread of its own reads, so that callers can wait with a time limit and
 * be interrupted.
 */
final class ClientConnection implements Closeable {
    private static final int QUEUED_FRAMES = 16;
    private static final ExecFrames.Frame BROKEN = new ExecFrames.Frame(-1, new byte[0]);

    final RpcConnection connection;
    private final BlockingQueue<ExecFrames.Frame> frames = new ArrayBlockingQueue<>(QUEUED_FRAMES);
    private final Thread reader;
    private volatile @Nullable IOException failure;

    ClientConnection(RpcConnection connection) {
        this.connection = connection;
        reader = Thread.ofVirtual().name("queztl-rpc-reader").unstarted(this::readAll);
        reader.start();
    }

    private void readAll() {
        try {
            try {
                while (true) {
                    frames.put(connection.read(RpcConnection.MAX_BYTES));
                }
            } catch (IOException e) {
                failure =
                        e instanceof EOFException
                                ? new IOException("the connection was closed", e)
                                : e;
                connection.close();
                frames.put(BROKEN);
            }
        } catch (InterruptedException e) {
            frames.clear();
            frames.add(BROKEN);
        }
    }

    /** Returns the next frame, which may be {@link RpcConnection#ALIVE}. */
    ExecFrames.Frame next(Duration timeout) throws IOException, InterruptedException {
        ExecFrames.Frame frame = frames.poll(timeout.toMillis(), TimeUnit.MILLISECONDS);
        if (frame == null) {
            throw new SocketTimeoutException(
                    "no response in %d s".formatted(Math.max(1, timeout.toSeconds())));
        }
        if (frame.kind() == BROKEN.kind()) {
            frames.add(BROKEN);
            throw Objects.requireNonNullElseGet(
                    failure, () -> new IOException("the connection was closed"));
        }
        return frame;
    }

    /** Sends a ping, and waits for its echo. */
    void ping(Duration timeout) throws IOException, InterruptedException {
        connection.send(RpcConnection.PING);
        int kind;
        do {
            kind = next(timeout).kind();
        } while (kind != RpcConnection.PING);
    }

    @Override
    public void close() {
        connection.close();
        reader.interrupt();
    }
}
