package io.queztl.cluster.member;

import io.queztl.base.tls.TlsConnection;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.ClusterStore;
import java.io.IOException;

/**
 * A duty of a member, such as migrations or networks. Its constructor takes a {@link Cluster}, adds
 * its services to {@link Cluster#peerServer}, and does not wait for a quorum.
 */
public interface ClusterPart extends AutoCloseable {
    /**
     * Makes this node's files and processes follow the state. Each part has a thread that calls
     * this about once a second, and after every change unless that takes too much CPU time. The
     * thread logs failures.
     *
     * @param state possibly out of date; confirm with {@link ClusterStore#latest} before deleting
     *     anything
     */
    void reconcile(ClusterState state) throws IOException, InterruptedException;

    /**
     * Throws a {@code CommandException} if a member, which answers, must not leave without force.
     */
    default void checkLeave(String member) throws IOException, InterruptedException {}

    /**
     * Serves a connection from a key that no member has, if the part knows that key.
     *
     * @param admitted to be run first in that case
     * @return false to leave it to others
     */
    default boolean serve(TlsConnection connection, Runnable admitted) throws IOException {
        return false;
    }

    /** Stops the part because the daemon exits or the node leaves. VMs keep running. */
    @Override
    void close();
}
