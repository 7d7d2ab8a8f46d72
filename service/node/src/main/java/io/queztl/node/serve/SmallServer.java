package io.queztl.node.serve;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.ServiceLoop;
import io.queztl.linux.Log;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;

/** A TCP port for a few short connections. One more than it holds displaces the oldest. */
final class SmallServer implements Closeable {
    private static final int MAX_CONNECTIONS = 128;
    private static final int IDLE_MILLIS = 120_000;

    private final ServerSocket listener = new ServerSocket();
    private final Deque<Socket> open = new ConcurrentLinkedDeque<>();
    private final Handler handler;

    /** Serves one connection, which is closed afterwards. */
    @FunctionalInterface
    interface Handler {
        void serve(Socket socket) throws IOException;
    }

    /**
     * Starts to listen.
     *
     * @throws CommandException if the address cannot be used
     */
    SmallServer(InetSocketAddress address, String purpose, Handler handler) throws IOException {
        this.handler = handler;
        try {
            listener.setReuseAddress(true);
            listener.bind(address, MAX_CONNECTIONS);
        } catch (IOException e) {
            listener.close();
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot listen for %s on %s port %d: %s; give a free address of this host."
                            .formatted(
                                    purpose,
                                    address.getHostString(),
                                    address.getPort(),
                                    e.getMessage()),
                    e);
        }
        Thread.ofPlatform()
                .daemon()
                .name("queztl-" + purpose)
                .start(() -> ServiceLoop.run("accepting " + purpose, this::accept));
    }

    private boolean accept() throws IOException {
        try {
            Socket socket = listener.accept();
            open.addLast(socket);
            Thread.startVirtualThread(() -> serve(socket));
        } catch (IOException e) {
            if (listener.isClosed()) {
                return false;
            }
            throw e;
        }
        if (open.size() > MAX_CONNECTIONS && open.pollFirst() instanceof Socket oldest) {
            oldest.close();
        }
        return true;
    }

    private void serve(Socket socket) {
        try (socket) {
            socket.setSoTimeout(IDLE_MILLIS);
            handler.serve(socket);
        } catch (IOException e) {
            Log.debug(SmallServer.class, "a connection", e);
        } finally {
            open.remove(socket);
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
