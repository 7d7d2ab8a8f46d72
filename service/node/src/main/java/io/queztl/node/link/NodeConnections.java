package io.queztl.node.link;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import io.queztl.devices.net.Uplink;
import io.queztl.linux.PendingConnections;
import io.queztl.store.network.NetworkPlan;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * A link's connections to the other nodes, over mutual TLS with the nodes' keys. Of two nodes, the
 * one whose name sorts first connects. A node that leaves the plan is disconnected at once.
 */
final class NodeConnections implements AutoCloseable {
    private static final int HANDSHAKE_MILLIS = 5_000;
    private static final int SILENCE_MILLIS = 10_000;
    private static final int FIRST_RETRY_MILLIS = 20;
    private static final int LAST_RETRY_MILLIS = 250;
    private static final int MAX_HANDSHAKES = 128;

    private record Peer(NodeAddress address, String fingerprint, NodeConnection connection) {}

    private final Identity key;
    private final NodeConnection.Events events;
    private final ProblemLog problems;
    private final MutualTls server;
    private final Map<String, Peer> peers = new ConcurrentHashMap<>();
    private final PendingConnections handshakes = new PendingConnections(MAX_HANDSHAKES);
    private volatile double timeScale = 1;
    private @Nullable NodeAddress address;
    private @Nullable ServerSocket listener;

    NodeConnections(Identity key, NodeConnection.Events events, ProblemLog problems) {
        this.key = key;
        this.events = events;
        this.problems = problems;
        server = new MutualTls(key, fingerprint -> find(fingerprint) != null);
    }

    private @Nullable Peer find(String fingerprint) {
        return peers.values().stream()
                .filter(peer -> peer.fingerprint.equals(fingerprint))
                .findAny()
                .orElse(null);
    }

    /** Returns the connections as one network uses them. */
    Uplink.Nodes of(long network) {
        return new Uplink.Nodes() {
            @Override
            public boolean send(String node, ByteBuffer packet, boolean urgent) {
                Peer peer = peers.get(node);
                return peer != null && peer.connection.send(network, packet, urgent);
            }

            @Override
            public void broadcast(ByteBuffer packet, boolean urgent) {
                peers.values().forEach(peer -> peer.connection.send(network, packet, urgent));
            }
        };
    }

    /** Follows the nodes of a plan. */
    void apply(NetworkPlan plan) {
        timeScale = plan.timeScale();
        for (String name : List.copyOf(peers.keySet())) {
            Peer peer = peers.get(name);
            NetworkPlan.Node node = plan.nodes().get(name);
            if (peer != null
                    && (node == null
                            || !node.address().equals(peer.address)
                            || !node.fingerprint().equals(peer.fingerprint))) {
                peers.remove(name);
                peer.connection.close();
                events.removed(name);
            }
        }
        plan.nodes()
                .forEach((name, node) -> {
                    if (name.equals(plan.self())) {
                        address = node.address();
                    } else if (!peers.containsKey(name)) {
                        Peer peer =
                                new Peer(
                                        node.address(),
                                        node.fingerprint(),
                                        new NodeConnection(name, events, problems));
                        peers.put(name, peer);
                        if (plan.self().compareTo(name) < 0) {
                            Thread.ofPlatform()
                                    .daemon()
                                    .name("queztl-link-in")
                                    .start(() -> dial(peer));
                        }
                    }
                });
        listen();
    }

    private int scaled(int millis) {
        return (int) Math.round(millis * timeScale);
    }

    private void dial(Peer peer) {
        MutualTls tls = new MutualTls(key, peer.fingerprint::equals);
        int retry = FIRST_RETRY_MILLIS;
        try {
            while (!peer.connection.isClosed()) {
                long start = System.nanoTime();
                try {
                    TlsConnection connection =
                            tls.connect(
                                    peer.address.link(),
                                    Duration.ofMillis(scaled(HANDSHAKE_MILLIS)));
                    peer.connection.serve(connection, scaled(SILENCE_MILLIS));
                } catch (IOException e) {
                    peer.connection.failed(e.getMessage());
                }
                boolean lasted = System.nanoTime() - start > Duration.ofSeconds(1).toNanos();
                retry = lasted ? FIRST_RETRY_MILLIS : Math.min(2 * retry, LAST_RETRY_MILLIS);
                Thread.sleep(retry);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Listens on this node's address, unless it does already. */
    void listen() {
        if (listener != null || address == null) {
            return;
        }
        String subject = "the link's port";
        try {
            ServerSocket socket = new ServerSocket();
            try {
                socket.bind(address.link(), MAX_HANDSHAKES);
            } catch (IOException e) {
                socket.close();
                throw e;
            }
            listener = socket;
            Thread.ofPlatform().daemon().name("queztl-link-accept").start(() -> accept(socket));
            problems.solved(subject);
        } catch (IOException e) {
            problems.report(
                    subject, "cannot listen on %s: %s".formatted(address.link(), e.getMessage()));
        }
    }

    private void accept(ServerSocket socket) {
        try {
            while (!socket.isClosed()) {
                try {
                    Socket tcp = socket.accept();
                    handshakes.add(tcp);
                    Thread.ofPlatform().daemon().name("queztl-link-in").start(() -> serve(tcp));
                } catch (IOException e) {
                    Thread.sleep(FIRST_RETRY_MILLIS); // closed, or out of file descriptors
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void serve(Socket tcp) {
        TlsConnection tls;
        try {
            tls = server.accept(tcp, Duration.ofMillis(scaled(HANDSHAKE_MILLIS)));
        } catch (IOException e) {
            return; // a stranger, or a new node that retries
        } finally {
            handshakes.remove(tcp);
        }
        Peer peer = find(tls.peer());
        if (peer == null) {
            tls.close();
        } else {
            peer.connection.serve(tls, scaled(SILENCE_MILLIS));
        }
    }

    @Override
    public void close() {
        try {
            if (listener != null) {
                listener.close();
            }
        } catch (IOException e) {
            // It is closed anyway.
        }
        peers.values().forEach(peer -> peer.connection.close());
        peers.clear();
    }
}
