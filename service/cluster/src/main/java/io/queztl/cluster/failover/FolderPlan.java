package io.queztl.cluster.failover;

import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Damage;
import io.queztl.cluster.state.Failovers;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.vm.Place;
import org.jspecify.annotations.Nullable;

/** A node's decision about its folder of a VM. */
final class FolderPlan {
    /**
     * What a node has of a VM.
     *
     * @param running a process has locked it
     * @param wanted it runs, or has ended for a reason other than its guest or a user
     * @param leased by its own files the VM fails over, and it does not wait for its first record
     * @param verified it has been compared with the VM's checkpoints
     */
    record Folder(Place place, boolean running, boolean wanted, boolean leased, boolean verified) {}

    /** The next thing to do. */
    enum Action {
        NONE,
        /** Tell the cluster whether the VM should be running. */
        REPORT,
        /** Tell the cluster that the folder is damaged, or no longer. */
        REPORT_DAMAGE,
        /** Compare the folder with the VM's checkpoints. */
        VERIFY,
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
     * @param damage what is wrong with it; a folder that a user has removed has none
     */
    static Action next(
            String self,
            ClusterState state,
            String vm,
            @Nullable Folder folder,
            @Nullable Damage damage) {
        VmRecord record = state.vms().get(vm);
        Failovers.Entry entry = state.failovers().entry(vm);
        Place place = folder == null ? null : folder.place();
        if (place != null && place.state() == Place.State.ARRIVING && place.migration() != null) {
            return Action.NONE; // the migration's reconciler finds out whether the guest has run
        }
        if (record != null && entry.pending() instanceof Failovers.Pending pending) {
            if (pending.assigned() && record.node().equals(self)) {
                return takeOver(record, pending.keepers().contains(self), folder, damage);
            }
            return folder != null && folder.running() ? Action.KILL : Action.NONE;
        }
        boolean own = record != null && record.node().equals(self) && record.migration() == null;
        boolean reported = record == null || damage == state.failovers().damage(record);
        if (folder == null || place == null) {
            return own && !reported ? Action.REPORT_DAMAGE : Action.NONE;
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
        if (record == null || !record.isAt(self)) {
            // The migrations' reconciler has those that arrived by one, and knows their volumes.
            return folder.leased() || place.migration() == null && hasMoved(self, state, vm, place)
                    ? Action.SET_ASIDE
                    : Action.NONE;
        }
        if (!own) {
            return Action.NONE;
        }
        boolean failsOver = record.placement().failsOver();
        if (failsOver && damage == null && !folder.verified()) {
            return Action.VERIFY;
        }
        if (!reported) {
            return Action.REPORT_DAMAGE;
        }
        if (!failsOver || damage != null) {
            return Action.NONE;
        }
        if (folder.wanted() != entry.wanted()) {
            return Action.REPORT;
        }
        return folder.wanted() && !folder.running() ? Action.START : Action.NONE;
    }

    /**
     * Returns whether a folder claims a VM that has left it since. A state that is older than the
     * folder, as after a recovery, proves nothing.
     */
    static boolean hasMoved(String self, ClusterState state, String vm, Place place) {
        return state.vms().get(vm) instanceof VmRecord record
                && place.state() == Place.State.HERE
                && !state.failovers().isPending(vm)
                && (place.epoch() < state.failovers().since(vm)
                        || !record.isAt(self) && place.epoch() <= record.epoch());
    }

    private static Action takeOver(
            VmRecord record, boolean keeper, @Nullable Folder folder, @Nullable Damage damage) {
        if (folder == null || folder.place().state() == Place.State.ARRIVING) {
            return keeper ? Action.DECLINE : Action.RESTORE;
        }
        if (folder.place().epoch() == record.epoch()
                && folder.place().state() == Place.State.HERE) {
            return Action.COMPLETE;
        }
        if (!keeper) {
            return Action.SET_ASIDE;
        }
        if (damage != null) {
            return Action.DECLINE;
        }
        return folder.verified() ? Action.ADOPT : Action.VERIFY;
    }
}
