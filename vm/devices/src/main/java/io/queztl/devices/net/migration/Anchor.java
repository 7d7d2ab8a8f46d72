package io.queztl.devices.net.migration;

import io.queztl.linux.ListenAddress;
import io.queztl.linux.PendingConnections;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.Semaphore;

/** Accepts the relay connections for the interfaces of a migration's source. */
final class Anchor implements AutoCloseable {
    /** More than the interfaces of a VM times the processes that can be connected at once. */
    private static final int MAX_CONNECTIONS = 128;

    private static final long ACCEPT_PAUSE_MILLIS = 100;

    final AnchorAddress address;
    private final ServerSocket server;
    private final RelayTransport transport;
    private final List<AnchoredInterface> interfaces;
    private final Semaphore slots = new Semaphore(MAX_CONNECTIONS);
    private final PendingConnections handshakes = new PendingConnections(MAX_CONNECTIONS);

    /**
     * Listens on the first free port of the range.
     *
     * @throws IOException with an error message if there is none
     */
    Anchor(AnchorSettings settings, RelayTransport transport, List<AnchoredInterface> interfaces)
            throws IOException {
        this.transport = transport;
        this.interfaces = List.copyOf(interfaces);
        server = listen(settings);
        address =
                new AnchorAddress(
                        settings.host(),
                        server.getLocalPort(),
                        settings.key(),
                        LocalMachine.IDENTITY);
        Thread.ofPlatform().daemon().name("queztl-anchor").start(this::accept);
    }

    private static ServerSocket listen(AnchorSettings settings) throws IOException {
        InetAddress host = ListenAddress.of(settings.host());
        for (int port = settings.firstPort(); port <= settings.lastPort(); port++) {
            ServerSocket server = new ServerSocket();
            try {
                server.bind(new InetSocketAddress(host, port));
                return server;
            } catch (BindException e) {
                server.close();
            }
        }
        throw new IOException(
                ("cannot relay the VM's connections: ports %d to %d of %s are all in use; try again"
                                + " when the anchors of earlier migrations have ended")
                        .formatted(settings.firstPort(), settings.lastPort(), settings.host()));
    }

    private void accept() {
        try {
            while (!server.isClosed()) {
                acceptOne();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void acceptOne() throws InterruptedException {
        try {
            Socket socket = server.accept();
            handshakes.add(socket);
            Thread.ofPlatform().daemon().name("queztl-relay-in").start(() -> serve(socket));
        } catch (IOException e) {
            Thread.sleep(ACCEPT_PAUSE_MILLIS); // closed, or out of file descriptors
        }
    }

    private void serve(Socket socket) {
        try (socket) {
            RelayConnection connection =
                    new RelayConnection(transport.accept(socket, address.key()));
            long index = connection.readHello();
            handshakes.remove(socket);
            if (index >= 0 && index < interfaces.size() && slots.tryAcquire()) {
                try {
                    interfaces.get((int) index).serve(connection, index);
                } finally {
                    slots.release();
                }
            }
        } catch (IOException | InterruptedException e) {
            // A stranger, or a process that no longer runs the VM.
        } finally {
            handshakes.remove(socket);
        }
    }

    @Override
    public void close() {
        try {
            server.close();
        } catch (IOException e) {
            // It is closed either way.
        }
        interfaces.forEach(AnchoredInterface::close);
    }
}
