package io.queztl.cluster.peer;

import io.queztl.api.rpc.RpcClient;
import java.time.Duration;

/** Reaches the services of the members' daemons, including this node's own. */
public interface Peers {
    /**
     * Marks a service that failover depends on. It is also called on a member whose Queztl is too
     * old, since a refusal would pause VMs or put their data at risk.
     */
    interface Vital {}

    /**
     * Returns a service of a member, with a time limit that suits a busy node. See {@link
     * RpcClient}.
     */
    <T> T service(String node, Class<T> type);

    /** Returns a service whose calls fail if the member is silent for about {@code timeout}. */
    <T> T service(String node, Class<T> type, Duration timeout);
}
