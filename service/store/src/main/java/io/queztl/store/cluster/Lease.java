package io.queztl.store.cluster;

import io.queztl.store.vm.Place;
import java.util.Map;

/**
 * A node's permission to run VMs that fail over. Times are those of its own {@link BootClock}.
 *
 * @param askedNanos when its daemon sent the request that the leader has granted
 * @param deadlineNanos when it runs out
 * @param vms the VMs that it covers, by id
 */
public record Lease(long askedNanos, long deadlineNanos, Map<String, Grant> vms) {
    /**
     * What the cluster state says about one VM.
     *
     * @param since the lowest epoch that may run it
     * @param wanted whether another node would start it after a failure
     */
    public record Grant(long since, boolean wanted) {}

    /** What a lease means for one process. */
    public enum Verdict {
        /** It may run its guest. */
        VALID,
        /** It must pause, and may resume after a renewal. */
        EXPIRED,
        /** The VM is another node's, or is failing over. */
        ABSENT,
        /** The VM has failed over since, and come back to this node. */
        SUPERSEDED;

        /**
         * Returns whether the process must end at once. One that is part of a migration only
         * pauses: the migration ends it, after it has handed over its connections.
         */
        public boolean ends(Place.State folder) {
            return this == SUPERSEDED || this == ABSENT && folder == Place.State.HERE;
        }
    }

    /** Copies the map. */
    public Lease {
        vms = Map.copyOf(vms);
    }

    /**
     * Judges a process of a VM.
     *
     * @param epoch that of the VM's folder when the process started
     */
    public Verdict judge(String vm, long epoch, long nowNanos) {
        Grant grant = vms.get(vm);
        if (grant == null) {
            return Verdict.ABSENT;
        }
        if (epoch < grant.since()) {
            return Verdict.SUPERSEDED;
        }
        return nowNanos < deadlineNanos ? Verdict.VALID : Verdict.EXPIRED;
    }
}
