package io.queztl.runner.migration;

import io.queztl.api.cluster.MigrationTicket;
import io.queztl.api.migration.ListenRange;
import io.queztl.api.migration.SendRequest;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import io.queztl.emulator.jvm.CipherIntrinsics;
import io.queztl.linux.ListenAddress;
import io.queztl.linux.Log;
import io.queztl.linux.PendingConnections;
import io.queztl.vmm.migration.MigrationConnection;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;

/**
 * The connections between the two runners of a migration: TLS in which both sides prove the key of
 * the ticket, and then one byte with the connection's {@link Role}.
 */
final class MigrationSockets {
    private static final Duration HANDSHAKE_TIMEOUT = Duration.ofSeconds(30);

    /**
     * Beyond this, the oldest unfinished handshake is dropped, so strangers cannot block the
     * source.
     */
    private static final int MAX_HANDSHAKES = 16;

    private static final int POLL_MILLIS = 200;
    private static final int RENEW_MILLIS = 50;

    /** What a connection carries; the ordinal is sent. */
    enum Role {
        STREAM,
        /** The pages that the target requests during post-copy. */
        PAGES
    }

    private MigrationSockets() {}

    private static MutualTls tls(MigrationTicket ticket) {
        return MutualTls.shared(Identity.decode(ticket.key()));
    }

    private static MigrationConnection of(TlsConnection connection) {
        Thread.ofPlatform().daemon().name("queztl-migration-tls").start(() -> keepFast(connection));
        return new MigrationConnection(connection.in(), connection.out(), connection);
    }

    private static void keepFast(TlsConnection connection) {
        try {
            while (!connection.tcp().isClosed()) {
                CipherIntrinsics.renew();
                Thread.sleep(RENEW_MILLIS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Loads and compiles TLS in the background, while the target's process starts. */
    static void prepare() {
        Thread.ofPlatform().daemon().name("queztl-migration-tls").start(MigrationSockets::warmUp);
    }

    static void warmUp() {
        CipherIntrinsics.compile();
        MutualTls.warmUp();
    }

    /** Connects the source to its target. */
    static MigrationConnection connect(SendRequest request, Role role) throws IOException {
        CipherIntrinsics.compile();
        TlsConnection connection = null;
        try {
            connection =
                    tls(request.ticket())
                            .connect(
                                    new InetSocketAddress(request.host(), request.port()),
                                    HANDSHAKE_TIMEOUT);
            connection.out().write(role.ordinal());
            return of(connection);
        } catch (IOException e) {
            if (connection != null) {
                connection.close();
            }
            throw new IOException(
                    "cannot connect to the target at %s:%d: %s"
                            .formatted(request.host(), request.port(), e.getMessage()),
                    e);
        }
    }

    /** The target's listening socket. Connections without the key are closed and have no effect. */
    static final class Listener implements AutoCloseable {
        private final MutualTls tls;
        private final ServerSocket server;
        private final List<CompletableFuture<TlsConnection>> byRole =
                List.of(new CompletableFuture<>(), new CompletableFuture<>());
        private final PendingConnections handshakes = new PendingConnections(MAX_HANDSHAKES);

        /**
         * Starts to listen.
         *
         * @throws CommandException if no port of the range is available
         */
        Listener(MigrationTicket ticket, ListenRange range) {
            tls = tls(ticket);
            server = bind(range);
            Thread.ofPlatform().daemon().name("queztl-migration-listener").start(this::acceptAll);
        }

        private static ServerSocket bind(ListenRange range) {
            String reason = "";
            for (int port = range.firstPort(); port <= range.lastPort(); port++) {
                try {
                    return new ServerSocket(port, 0, ListenAddress.of(range.host()));
                } catch (IOException e) {
                    reason = String.valueOf(e.getMessage());
                }
            }
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot listen for a migration on ports %d to %d of %s: %s."
                            .formatted(range.firstPort(), range.lastPort(), range.host(), reason));
        }

        int port() {
            return server.getLocalPort();
        }

        private void acceptAll() {
            CipherIntrinsics.compile();
            try {
                while (true) {
                    Socket tcp = server.accept();
                    handshakes.add(tcp);
                    Thread.ofPlatform()
                            .daemon()
                            .name("queztl-migration-handshake")
                            .start(() -> admit(tcp));
                }
            } catch (IOException e) {
                Log.debug(MigrationSockets.class, "the listener of a migration", e);
            }
        }

        private void admit(Socket tcp) {
            try {
                TlsConnection connection = tls.accept(tcp, HANDSHAKE_TIMEOUT);
                int role = connection.in().read();
                handshakes.remove(tcp);
                if (role < 0 || role >= byRole.size() || !byRole.get(role).complete(connection)) {
                    connection.close();
                }
            } catch (IOException e) {
                handshakes.remove(tcp);
                Log.debug(MigrationSockets.class, "a connection to a migration's target", e);
            }
        }

        /**
         * Waits for a connection of the source.
         *
         * @param expected false once the source is known to have ended
         */
        MigrationConnection await(Role role, Duration timeout, BooleanSupplier expected)
                throws IOException, InterruptedException {
            long end = System.nanoTime() + timeout.toNanos();
            while (expected.getAsBoolean() && System.nanoTime() - end < 0) {
                try {
                    return of(byRole.get(role.ordinal()).get(POLL_MILLIS, TimeUnit.MILLISECONDS));
                } catch (TimeoutException | ExecutionException e) {
                    // Not yet.
                }
            }
            throw new IOException("the source has not connected");
        }

        /** Stops listening; the source's connections stay open. */
        @Override
        public void close() throws IOException {
            server.close();
        }
    }
}
