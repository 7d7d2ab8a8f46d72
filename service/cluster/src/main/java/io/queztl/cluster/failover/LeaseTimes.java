package io.queztl.cluster.failover;

import io.queztl.cluster.state.ClusterState;
import java.util.concurrent.TimeUnit;

/**
 * The times of the lease protocol, in nanoseconds.
 *
 * @param lease how long a lease lasts, from the moment it was asked for
 * @param grace the same for a daemon that is stopped in order
 * @param margin how much longer the leader waits, for clocks that run at different rates
 */
record LeaseTimes(long lease, long grace, long margin) {
    static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    /** Returns the times for a value of {@code QUEZTL_CLUSTER_TIME_SCALE}. */
    static LeaseTimes scaled(double scale) {
        long second = Math.round(SECOND * scale);
        return new LeaseTimes(6 * second, 60 * second, 2 * second);
    }

    /** Returns how long a node's leases last at most. */
    long length(ClusterState state, String node) {
        return state.failovers().graces().containsKey(node) ? grace : lease;
    }

    /** Returns how long after a node's last request its lease has certainly run out. */
    long expiry(ClusterState state, String node) {
        return length(state, node) + margin;
    }
}
