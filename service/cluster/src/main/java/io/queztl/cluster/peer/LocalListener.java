package io.queztl.cluster.peer;

import io.queztl.api.rpc.RpcConnection;
import io.queztl.api.rpc.RpcServer;
import io.queztl.base.files.Home;
import io.queztl.node.DaemonClient;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

/** The private Unix socket on which a daemon serves this user's commands and programs. */
public final class LocalListener implements AutoCloseable {
    private static final int RETRY_MILLIS = 100;

    private final ServerSocketChannel listener;
    private final Path socket;
    private final AtomicInteger connections = new AtomicInteger();

    private LocalListener(ServerSocketChannel listener, Path socket) {
        this.listener = listener;
        this.socket = socket;
    }

    /**
     * Starts to listen. The caller holds the daemon's lock, so an existing socket is that of a
     * killed daemon.
     */
    public static LocalListener open(Home home, RpcServer server) throws IOException {
        return open(DaemonClient.rpcSocket(home), server);
    }

    /** Listens on another socket of the daemon. */
    public static LocalListener open(Path socket, RpcServer server) throws IOException {
        Files.deleteIfExists(socket);
        ServerSocketChannel channel = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
        try {
            channel.bind(UnixDomainSocketAddress.of(socket));
            Files.setPosixFilePermissions(socket, PosixFilePermissions.fromString("rw-------"));
        } catch (IOException e) {
            channel.close();
            throw e;
        }
        LocalListener listener = new LocalListener(channel, socket);
        Thread.ofPlatform().daemon().name("queztl-rpc").start(() -> listener.acceptAll(server));
        return listener;
    }

    /** Returns whether a client is connected. */
    public boolean busy() {
        return connections.get() > 0;
    }

    private void acceptAll(RpcServer server) {
        while (listener.isOpen()) {
            try {
                RpcConnection connection = RpcConnection.over(listener.accept());
                connections.incrementAndGet();
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-rpc-client")
                        .start(() -> serve(server, connection));
            } catch (IOException e) {
                // Closed, or out of file descriptors.
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(RETRY_MILLIS));
            }
        }
    }

    private void serve(RpcServer server, RpcConnection connection) {
        try {
            server.serve(connection, () -> true);
        } finally {
            connections.decrementAndGet();
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
        Files.deleteIfExists(socket);
    }
}
