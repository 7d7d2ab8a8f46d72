package io.queztl.cluster.failover;

import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.linux.BootClock;
import io.queztl.linux.Log;
import io.queztl.store.cluster.Clearance;
import java.io.IOException;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Writes this node's {@link Clearance}. One thread uses it. */
final class Clearances {
    private final Cluster cluster;
    private boolean confirmed;
    private @Nullable Clearance written;
    private long writtenNanos;

    /** An earlier daemon's confirmation holds, unless the node's state has gone back since. */
    Clearances(Cluster cluster) {
        this.cluster = cluster;
        confirmed =
                Clearance.read(cluster.home()) instanceof Clearance last
                        && last.confirmed()
                        && last.index() <= cluster.store().current().index();
    }

    boolean isConfirmed() {
        return confirmed;
    }

    /**
     * Has the leader confirm this node's state.
     *
     * @throws CommandException without a quorum
     */
    ClusterState confirm() throws InterruptedException {
        ClusterState state = cluster.store().latest();
        confirmed = true;
        return state;
    }

    /** Replaces the file if it differs. A failure is tried again by the next call. */
    void publish(ClusterState state, Set<String> withheld, Map<String, Long> moved) {
        try {
            Clearance next =
                    new Clearance(
                            BootClock.bootId(),
                            state.index(),
                            confirmed,
                            confirmed ? withheld : state.vms().keySet(),
                            moved);
            // In a burst of changes, the index alone is brought up to date once a second.
            boolean recent = System.nanoTime() - writtenNanos < LeaseTimes.SECOND;
            if (written == null || !next.equals(recent ? written.at(state.index()) : written)) {
                next.write(cluster.home());
                written = next;
                writtenNanos = System.nanoTime();
            }
        } catch (IOException e) {
            Log.warn(
                    Clearances.class,
                    "cannot write this node's clearance",
                    e,
                    "VMs may wait for it, or start by an older one; check the" + " runtime folder");
        }
    }
}
