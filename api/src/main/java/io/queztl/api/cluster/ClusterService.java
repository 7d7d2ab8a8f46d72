package io.queztl.api.cluster;

import io.queztl.base.CommandException;
import java.time.Duration;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A node's membership in a cluster. Failures are reported as {@link CommandException}. */
public interface ClusterService {
    /**
     * Makes this node the first member of a new cluster.
     *
     * @param name null for the host's name
     * @param address null for loopback
     */
    ClusterStatus init(@Nullable String name, @Nullable NodeAddress address)
            throws InterruptedException;

    /** Returns a token with which one node can join. */
    String token(Duration validity) throws InterruptedException;

    /**
     * Joins the cluster that issued a token.
     *
     * @param name null for the host's name
     * @param address null for loopback
     */
    ClusterStatus join(
            String token,
            @Nullable String name,
            @Nullable NodeAddress address,
            Consumer<String> progress)
            throws InterruptedException;

    /**
     * Removes a member.
     *
     * @param node null for this node
     * @param force also if it does not answer, or has VMs
     * @return false if this node has left by force, and the others do not know it
     */
    boolean leave(@Nullable String node, boolean force) throws InterruptedException;

    /** Returns the members, also without a quorum; null if this node is in no cluster. */
    @Nullable ClusterStatus status();

    /** Makes this node the only voter, after a majority was lost for good. All members remain. */
    ClusterStatus recover() throws InterruptedException;
}
