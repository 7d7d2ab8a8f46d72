package io.queztl.cluster.failover;

import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Failovers;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.vm.Place;
import org.jspecify.annotations.Nullable;

/** A node's decision about its folder of a VM that fails over. */
final class FolderPlan {
    /**
     * What a node has of a VM.
     *
     * @param running a process has locked it
     * @param wanted it runs, or has ended for a reason other than its guest or a user
     */
    record Folder(Place place, boolean running, boolean wanted) {}

    /** The next thing to do. */
    enum Action {
        NONE,
        /** Tell the cluster whether the VM should be running. */
        REPORT,
        /** Start a VM whose process was killed, or that has failed over to this node. */
        START,
        /** End an outdated process. Its folder stays, since the VM may be given back. */
        KILL,
        SET_ASIDE,
        /** Delete an incomplete restore. */
        DISCARD,
        /** Fence the storage, and make this node's own folder the VM's again. */
        ADOPT,
        /** Fence the storage, and build the folder from a checkpoint. */
        RESTORE,
        /** Tell the leader that this node does not have the VM's own folder after all. */
        DECLINE,
        /** Tell the cluster that the folder is ready. */
        COMPLETE
    }

    private FolderPlan() {}

    /**
     * Decides.
     *
     * @param folder null if the node has none; read before the state
     */
    static Action next(String self, ClusterState state, String vm, @Nullable Folder folder) {
        VmRecord record = state.vms().get(vm);
        Failovers.Entry entry = state.failovers().entry(vm);
        Place place = folder == null ? null : folder.place();
        if (place != null && place.state() == Place.State.ARRIVING && place.migration() != null) {
            return Action.NONE; // the migration's reconciler finds out whether the guest has run
        }
        if (record != null && entry.pending() instanceof Failovers.Pending pending) {
            if (pending.assigned() && record.node().equals(self)) {
                return takeOver(record, pending.keepers().contains(self), place);
            }
            return folder != null && folder.running() ? Action.KILL : Action.NONE;
        }
        if (folder == null || place == null) {
            return Action.NONE;
        }
        if (place.state() == Place.State.ARRIVING) {
            return Action.DISCARD;
        }
        if (record != null && place.epoch() < entry.since()) {
            return Action.SET_ASIDE;
        }
        if (place.state() != Place.State.HERE) {
            return Action.NONE;
        }
        if (record == null || !Coverage.nodesOf(record).contains(self)) {
            return Action.SET_ASIDE;
        }
        if (record.migration() != null || !record.placement().failsOver()) {
            return Action.NONE;
        }
        if (folder.wanted() != entry.wanted()) {
            return Action.REPORT;
        }
        return folder.wanted() && !folder.running() ? Action.START : Action.NONE;
    }

    private static Action takeOver(VmRecord record, boolean keeper, @Nullable Place place) {
        if (place == null || place.state() == Place.State.ARRIVING) {
            return keeper ? Action.DECLINE : Action.RESTORE;
        }
        if (place.epoch() == record.epoch() && place.state() == Place.State.HERE) {
            return Action.COMPLETE;
        }
        return keeper ? Action.ADOPT : Action.SET_ASIDE;
    }
}
