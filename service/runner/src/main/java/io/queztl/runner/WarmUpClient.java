package io.queztl.runner;

import io.queztl.linux.Log;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;

/**
 * Sends a {@link WarmUpContainer} one request after another, as a test suite does, and reads their
 * echoes. The guest opens the connection, so that it publishes no port.
 */
final class WarmUpClient implements Closeable {
    private static final int REQUESTS = 3000;
    private static final int SMALL_BYTES = 60, LARGE_BYTES = 32 << 10;
    private static final int LARGE_EVERY = 50;

    private final ServerSocketChannel listener;

    /** A virtual thread would leave descriptors open, which a fork cannot inherit. */
    private final Thread thread =
            Thread.ofPlatform().daemon().name("queztl-warm-up").unstarted(this::run);

    /** Waits for the guest on the loopback address. */
    WarmUpClient() throws IOException {
        listener = ServerSocketChannel.open();
        try {
            listener.bind(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0));
        } catch (IOException e) {
            listener.close();
            throw e;
        }
        thread.start();
    }

    int port() {
        return listener.socket().getLocalPort();
    }

    private void run() {
        try (listener;
                SocketChannel guest = listener.accept()) {
            guest.setOption(StandardSocketOptions.TCP_NODELAY, true);
            ByteBuffer message = ByteBuffer.allocate(LARGE_BYTES);
            for (int i = 1; i <= REQUESTS; i++) {
                guest.write(
                        message.clear().limit(i % LARGE_EVERY == 0 ? LARGE_BYTES : SMALL_BYTES));
                for (message.flip(); message.hasRemaining(); ) {
                    if (guest.read(message) < 0) {
                        throw new EOFException();
                    }
                }
            }
            Log.debugf(WarmUpClient.class, "the guest has answered %d requests", REQUESTS);
        } catch (IOException e) {
            Log.debug(WarmUpClient.class, "the requests to the guest", e);
        }
    }

    /** The interrupt closes both sockets. */
    @Override
    public void close() {
        thread.interrupt();
    }
}
