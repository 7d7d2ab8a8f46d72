package io.queztl.cluster.member;

import io.queztl.api.rpc.RpcServer;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.cluster.peer.LocalListener;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Offers one service to this node's runners. They need no member's key for it, and receive only the
 * key of each loan.
 */
public final class LendingSocket implements AutoCloseable {
    private final Cluster cluster;
    private @Nullable LocalListener listener;

    /** Listens in the runtime folder. A failure is logged: the member works without loans. */
    public <T> LendingSocket(Cluster cluster, String name, Class<T> type, T service) {
        this.cluster = cluster;
        RpcServer server = new RpcServer(cluster.home());
        server.add(type, service);
        Path socket = RuntimeFolder.of(cluster.home()).path().resolve(name);
        try {
            listener = LocalListener.open(socket, server);
        } catch (IOException e) {
            cluster.log().warn("cannot listen on %s: %s".formatted(socket, e.getMessage()));
        }
    }

    @Override
    public void close() {
        try {
            if (listener != null) {
                listener.close();
            }
        } catch (IOException e) {
            cluster.log().warn("cannot remove the socket for loans: " + e.getMessage());
        }
    }
}
