package io.queztl.cluster.failover;

import io.queztl.cluster.peer.Peers;
import io.queztl.store.cluster.Lease;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** What a member asks of the leader once a second, while it has VMs that fail over. */
public interface LeaseService extends Peers.Vital {
    /**
     * A granted lease.
     *
     * @param index that of the state from which it was made
     * @param nanos how long it lasts, from the moment it was asked for
     * @param grace the id of the node's grace; null if it has none
     */
    record Granted(long index, long nanos, Map<String, Lease.Grant> vms, @Nullable Long grace) {}

    /**
     * Returns a node's lease; null unless a majority has just confirmed this member as the leader.
     *
     * @param stopping the node's daemon has committed a grace, and asks for the last time
     */
    @Nullable Granted renew(String node, boolean stopping) throws InterruptedException;

    /** Passes {@link #renew} on to the leader, for a node whose own link to it may be broken. */
    @Nullable Granted relay(String node, boolean stopping) throws InterruptedException;
}
