package io.queztl.api.control;

import io.queztl.base.CommandException;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.json.FormatVersion;
import io.queztl.base.json.JsonObject;
import io.queztl.base.process.Privileges;
import io.queztl.linux.Broker;
import io.queztl.linux.Log;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Serves the control socket of one VM ({@code docs/reference/control-socket.md}). Each connection
 * has its own thread, so that a stalled client blocks no other. When there are too many
 * connections, the one that has been idle longest is closed.
 */
public final class ControlServer implements AutoCloseable {
    private static final int MAX_CONNECTIONS = 64;

    /** Executes commands. */
    @FunctionalInterface
    public interface Handler {
        /**
         * Executes a command and answers on the connection.
         *
         * @throws ControlException if the command fails; the message becomes the answer
         * @throws IOException to close the connection
         */
        void serve(String command, JsonObject arguments, ControlConnection connection)
                throws ControlException, IOException, InterruptedException;
    }

    private final RuntimeFolder folder;
    private final RuntimeFolder.Endpoint endpoint;
    private final Handler handler;
    private final List<Peer> peers = new ArrayList<>(); // guarded by itself

    private static final class Peer {
        final ControlConnection connection;
        volatile long since = System.nanoTime();
        volatile boolean busy;

        Peer(ControlConnection connection) {
            this.connection = connection;
        }
    }

    /** Takes ownership of an endpoint of the folder, and serves it until {@link #close}. */
    public ControlServer(RuntimeFolder folder, RuntimeFolder.Endpoint endpoint, Handler handler) {
        this.folder = folder;
        this.endpoint = endpoint;
        this.handler = handler;
    }

    /** Starts to accept connections. */
    public ControlServer start() {
        Thread.ofPlatform().daemon().name("queztl-control").start(this::accept);
        return this;
    }

    /** Returns the VM's name. */
    public String name() {
        return endpoint.name();
    }

    private void accept() {
        if (Privileges.broker() instanceof Broker broker) {
            broker.acceptForThisThread(RelayedRequest.signs());
        }
        while (endpoint.channel().isOpen()) {
            try {
                SocketChannel channel = endpoint.channel().accept();
                Peer peer = new Peer(new ControlConnection(channel));
                synchronized (peers) {
                    if (peers.size() >= MAX_CONNECTIONS) {
                        dropOne();
                    }
                    peers.add(peer);
                }
                Thread.ofPlatform().daemon().name("queztl-control-peer").start(() -> serve(peer));
            } catch (ClosedChannelException e) {
                return;
            } catch (IOException e) {
                // Possibly temporary, for example when the host is out of file descriptors.
                Log.warn(
                        ControlServer.class,
                        "cannot accept a connection to the control socket",
                        e,
                        "commands wait until that works again; check 'ulimit -n'");
                pause();
            }
        }
    }

    private static void pause() {
        try {
            Thread.sleep(100);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void dropOne() {
        Optional<Peer> idle =
                peers.stream()
                        .min(
                                Comparator.comparing((Peer p) -> p.busy)
                                        .thenComparing((a, b) -> Long.signum(a.since - b.since)));
        idle.ifPresent(this::drop);
    }

    private void drop(Peer peer) {
        synchronized (peers) {
            peers.remove(peer);
        }
        try {
            peer.connection.close();
        } catch (IOException e) {
            // The connection is dropped in any case.
        }
    }

    private void serve(Peer peer) {
        ControlConnection connection = peer.connection;
        try {
            String line;
            while ((line = connection.readLine()) != null) {
                peer.busy = true;
                try {
                    dispatch(ControlConnection.message(line), connection);
                } catch (ControlException e) {
                    connection.refuse(String.valueOf(e.getMessage()));
                } catch (RuntimeException e) {
                    Log.error(
                            ControlServer.class,
                            "a control request has met a bug; please report it.",
                            e);
                    connection.refuse("internal error in Queztl; please report it: " + e + ".");
                }
                peer.since = System.nanoTime();
                peer.busy = false;
            }
        } catch (ClosedChannelException e) {
            // Closed by drop().
        } catch (IOException e) {
            // The client disconnected, or violated the protocol.
            Log.debug(ControlServer.class, "a control connection", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            drop(peer);
        }
    }

    private void dispatch(JsonObject request, ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        if (FormatVersion.refusal(request.members()) instanceof String refusal) {
            throw new ControlException("the request %s.".formatted(refusal));
        }
        String command;
        JsonObject arguments;
        try {
            command = request.requiredText("command");
            arguments = request.object("arguments");
        } catch (CommandException e) {
            throw new ControlException("the argument " + e.getMessage(), e);
        }
        handler.serve(command, arguments, connection);
    }

    /** Removes the socket and closes all connections. Thread-safe and idempotent. */
    @Override
    public void close() {
        folder.close(endpoint);
        List<Peer> all;
        synchronized (peers) {
            all = List.copyOf(peers);
        }
        all.forEach(this::drop);
    }
}
