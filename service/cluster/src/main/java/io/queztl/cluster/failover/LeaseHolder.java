package io.queztl.cluster.failover;

import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.store.cluster.Lease;
import org.jspecify.annotations.Nullable;

/**
 * A daemon's side of the lease protocol: when it asks, and what it makes of the answers. Requests
 * overlap, so that one to a leader that hangs does not delay the next. Not thread-safe.
 */
final class LeaseHolder {
    private static final long RETRY = LeaseTimes.SECOND / 5;

    /**
     * One request.
     *
     * @param stopping it asks for the lease of a grace
     * @param replaced the lease of an earlier daemon had been replaced before it was sent
     */
    record Request(long askedNanos, boolean stopping, boolean replaced) {}

    private final String self;
    private @Nullable Lease lease;
    private long index;
    private @Nullable Request last;
    private long askedAtIndex;
    private boolean stopping;

    LeaseHolder(String self) {
        this.self = self;
    }

    /** Returns the request to send now; null if none is due. */
    @Nullable Request next(Coverage coverage, long now) {
        ClusterState state = coverage.state();
        boolean needed =
                coverage.concerns(self)
                        || lease != null && !lease.vms().isEmpty()
                        || state.failovers().graces().containsKey(self);
        if (stopping || !needed) {
            return null;
        }
        if (last != null) {
            boolean answered = lease != null && lease.askedNanos() == last.askedNanos();
            boolean changed =
                    state.index() > Math.max(index, askedAtIndex)
                            && (lease == null || !lease.vms().equals(coverage.grants(self)));
            if (!changed && now - last.askedNanos() < (answered ? LeaseTimes.SECOND : RETRY)) {
                return null;
            }
        }
        askedAtIndex = state.index();
        last = new Request(now, false, lease != null);
        return last;
    }

    /** Returns whether requests have gone unanswered for so long that others should relay them. */
    boolean needsRelay(long now) {
        return lease == null || now - lease.askedNanos() > 2 * LeaseTimes.SECOND;
    }

    /** Ends the renewals; the daemon then commits its grace. */
    void stop() {
        stopping = true;
    }

    /** Returns the lease for the runners; null if the answer is older than the present lease. */
    @Nullable Lease leaseOf(Request request, LeaseService.Granted answer) {
        if (lease != null
                && (request.askedNanos() <= lease.askedNanos() || answer.index() < index)) {
            return null;
        }
        return new Lease(request.askedNanos(), request.askedNanos() + answer.nanos(), answer.vms());
    }

    /**
     * Notes that the runners can read a lease, and returns the change that ends the node's grace,
     * if that is due. It is not before the second answer: only then does the leader count from a
     * moment at which the long lease was gone.
     */
    @Nullable Change written(Lease written, Request request, LeaseService.Granted answer) {
        lease = written;
        index = answer.index();
        return answer.grace() != null && request.replaced() && !stopping
                ? new FailoverChange.EndGrace(self, answer.grace())
                : null;
    }
}
