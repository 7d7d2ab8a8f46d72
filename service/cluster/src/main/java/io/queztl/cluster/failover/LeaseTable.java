package io.queztl.cluster.failover;

import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Failovers;
import java.util.HashMap;
import java.util.Map;

/**
 * What the leader remembers of the leases that it has granted. It is not replicated: a node without
 * an entry counts as having asked just now. So forgetting is always safe, and a new leader waits
 * for every lease that its predecessors may have granted. Thread-safe.
 */
final class LeaseTable {
    private record Revocation(String vm, long epoch) {}

    private final LeaseTimes times;
    private final Map<String, Long> asked = new HashMap<>();
    private final Map<Revocation, Long> expiries = new HashMap<>();
    private long term;
    private long observed;

    LeaseTable(LeaseTimes times) {
        this.times = times;
    }

    /**
     * Notes the term in which this member leads, several times a second. After a longer gap the
     * leader itself was not running, and the silence of the others proves nothing.
     *
     * @param leaderTerm 0 if it does not lead
     */
    synchronized void observe(long leaderTerm, long now) {
        if (leaderTerm != term || now - observed > times.margin()) {
            asked.clear();
            expiries.clear();
        }
        term = leaderTerm;
        observed = now;
    }

    /** Notes a request, before the state for its answer is read. */
    synchronized void asked(String node, long now) {
        asked.merge(node, now, (one, other) -> other - one > 0 ? other : one);
    }

    /** Returns whether a node has not asked for so long that its lease has run out. */
    synchronized boolean isSilent(ClusterState state, String node, long now) {
        return now - expiry(state, node, now) >= 0;
    }

    /**
     * Returns whether all leases from before a VM's failover have run out. A holder may have asked
     * again while the revocation was being committed, so the time is fixed only now that it has
     * been. Later leases leave the VM out.
     */
    synchronized boolean hasExpired(
            ClusterState state, String vm, Failovers.Pending pending, long now) {
        long expiry =
                expiries.computeIfAbsent(
                        new Revocation(vm, pending.revoked()),
                        _ ->
                                now
                                        + pending.holders().stream()
                                                .mapToLong(node -> expiry(state, node, now) - now)
                                                .max()
                                                .orElse(0));
        return now - expiry >= 0;
    }

    private long expiry(ClusterState state, String node, long now) {
        return asked.computeIfAbsent(node, _ -> now) + times.expiry(state, node);
    }

    /** Forgets the nodes that have no reason to ask, and the failovers that have ended. */
    synchronized void retain(Coverage coverage) {
        asked.keySet().removeIf(node -> !coverage.concerns(node));
        expiries.keySet().removeIf(each -> !coverage.state().failovers().isPending(each.vm()));
    }
}
