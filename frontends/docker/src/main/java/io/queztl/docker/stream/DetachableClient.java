package io.queztl.docker.stream;

import io.queztl.docker.http.HttpConnection;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.util.concurrent.CountDownLatch;

/**
 * The client of an exec with a terminal. After it has detached, the program sees neither the end of
 * its input nor a hang-up. Close this when the program has ended.
 */
final class DetachableClient implements AutoCloseable {
    private final HttpConnection connection;
    private final CountDownLatch ended = new CountDownLatch(1);
    private volatile boolean detached;

    DetachableClient(HttpConnection connection) {
        this.connection = connection;
    }

    /** The client's input, without the keys. */
    InputStream in(DetachKeys keys) {
        return keys.watch(connection.in(), this::detach);
    }

    private void detach() throws IOException {
        detached = true;
        connection.close();
        try {
            ended.await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        }
    }

    /** Returns a stream to the client that discards what comes after it has detached. */
    OutputStream out(OutputStream toClient) {
        return new FilterOutputStream(toClient) {
            @Override
            public void write(byte[] bytes, int start, int length) throws IOException {
                try {
                    out.write(bytes, start, length);
                } catch (IOException e) {
                    if (!detached) {
                        throw e;
                    }
                }
            }
        };
    }

    @Override
    public void close() {
        ended.countDown();
    }
}
