package io.queztl.cluster.migration;

import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.MigrationChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.vm.Place;
import org.jspecify.annotations.Nullable;

/**
 * A migration that is recorded in the cluster state.
 *
 * @param vm the VM's id
 * @param epoch the VM's epoch once the migration has ended
 */
public record Migration(String id, String vm, String source, String target, long epoch) {
    /** Returns the migration of a VM; null if it has none, or there is no such VM. */
    static @Nullable Migration of(@Nullable VmRecord vm) {
        VmRecord.Migration migration = vm == null ? null : vm.migration();
        return vm == null || migration == null
                ? null
                : new Migration(
                        migration.id(), vm.id(), vm.node(), migration.target(), migration.epoch());
    }

    /** Returns whether a state still has this migration. */
    boolean isIn(ClusterState state) {
        return equals(of(state.vms().get(vm)));
    }

    /** Returns whether this migration has put a folder into a state. */
    boolean hasSet(@Nullable Place place, Place.State state) {
        return place != null && place.state() == state && id.equals(place.migration());
    }

    MigrationChange begin() {
        return new MigrationChange.BeginMigration(
                vm, source, new VmRecord.Migration(id, target, epoch));
    }

    MigrationChange end(boolean arrived) {
        return arrived
                ? new MigrationChange.CommitMigration(vm, id)
                : new MigrationChange.AbortMigration(vm, id);
    }
}
