package io.queztl.cluster.peer;

import io.queztl.api.rpc.RpcConnection;
import io.queztl.api.rpc.RpcServer;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import io.queztl.linux.Log;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Deque;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;

/**
 * The TCP port on which a daemon serves other nodes. Any key completes the handshake, since a
 * joining node is not a member yet; but clients that are not members reach only open services, are
 * few, and are disconnected when idle.
 */
public final class PeerListener implements AutoCloseable {
    private static final int MAX_CONNECTIONS = 4096;

    /**
     * Connections that are in their handshake or not from a member. A further one displaces the
     * oldest.
     */
    private static final int MAX_STRANGERS = 256;

    private static final Duration STRANGER_TIMEOUT = Duration.ofSeconds(120);
    private static final int RETRY_MILLIS = 100;

    private final ServerSocket listener;
    private final MutualTls tls;
    private final Predicate<String> isMember;
    private final RpcServer server;
    private final Guests guests;
    private final Set<Socket> open = ConcurrentHashMap.newKeySet();
    private final Deque<Socket> strangers = new ConcurrentLinkedDeque<>();

    private final Thread acceptor =
            Thread.ofPlatform().daemon().name("queztl-peers").unstarted(this::acceptAll);

    /** Serves the clients that are known by another key than a member's, in their own protocol. */
    @FunctionalInterface
    public interface Guests {
        /**
         * Returns false, without reading, for an unknown key; otherwise runs {@code admitted}
         * first.
         */
        boolean serve(TlsConnection connection, Runnable admitted) throws IOException;
    }

    private PeerListener(
            ServerSocket listener,
            Identity identity,
            Predicate<String> isMember,
            RpcServer server,
            Guests guests) {
        this.guests = guests;
        this.listener = listener;
        this.isMember = isMember;
        this.server = server;
        tls = new MutualTls(identity, _ -> true);
    }

    /**
     * Starts to listen.
     *
     * @param isMember tests a client's fingerprint, for each of its calls
     */
    public static PeerListener open(
            InetSocketAddress address,
            Identity identity,
            Predicate<String> isMember,
            RpcServer server,
            Guests guests)
            throws IOException {
        ServerSocket socket = new ServerSocket();
        try {
            socket.setReuseAddress(true);
            socket.bind(address, MAX_STRANGERS);
        } catch (IOException e) {
            socket.close();
            throw e;
        }
        PeerListener listener = new PeerListener(socket, identity, isMember, server, guests);
        listener.acceptor.start();
        return listener;
    }

    private void acceptAll() {
        while (!listener.isClosed()) {
            try {
                Socket socket = listener.accept();
                open.add(socket);
                strangers.addLast(socket);
                if (strangers.size() > MAX_STRANGERS
                        && strangers.pollFirst() instanceof Socket oldest) {
                    oldest.close();
                }
                if (open.size() > MAX_CONNECTIONS || listener.isClosed()) {
                    socket.close();
                }
                Thread.ofPlatform().daemon().name("queztl-peer").start(() -> serve(socket));
            } catch (IOException e) {
                // Closed, or out of file descriptors.
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(RETRY_MILLIS));
            }
        }
    }

    private void serve(Socket socket) {
        try (TlsConnection connection = tls.accept(socket, STRANGER_TIMEOUT)) {
            if (isMember.test(connection.peer())) {
                strangers.remove(socket);
            } else if (guests.serve(connection, () -> strangers.remove(socket))) {
                return;
            } else {
                socket.setSoTimeout(Math.toIntExact(STRANGER_TIMEOUT.toMillis()));
            }
            server.serve(RpcConnection.over(connection), () -> isMember.test(connection.peer()));
        } catch (IOException e) {
            Log.debug(PeerListener.class, "a handshake", e);
        } finally {
            strangers.remove(socket);
            open.remove(socket);
        }
    }

    /** Closes the port and all connections. */
    @Override
    public void close() throws IOException {
        listener.close();
        try {
            acceptor.join(); // the port is in use until its call of accept has returned
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        for (Socket socket : open) {
            socket.close();
        }
    }
}
