package io.queztl.cluster.state;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;

/**
 * A change of where VMs are. A migration begins with a compare-and-set, and ends with either {@link
 * CommitMigration} or {@link AbortMigration}, whichever is first in the log. Both leave the VM with
 * the migration's epoch, so no two migrations of a VM have the same one.
 */
public sealed interface MigrationChange extends Change {
    /**
     * Records a migration of a VM that is still on {@code source} and has none.
     *
     * @param migration its epoch must be above the VM's
     */
    record BeginMigration(String vm, String source, VmRecord.Migration migration)
            implements MigrationChange {
        @Override
        public ClusterState apply(ClusterState state) {
            VmRecord record = state.vms().get(vm);
            if (record == null) {
                throw new CommandException(ErrorCode.NOT_FOUND, "the VM has just been removed.");
            }
            state.failovers().requireNotPending(record);
            if (record.migration() != null) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "VM '%s' is already migrating to node '%s'; wait for it, or run 'queztl migrate --cancel %s'."
                                .formatted(
                                        record.name(), record.migration().target(), record.name()));
            }
            if (!record.node().equals(source) || migration.epoch() <= record.epoch()) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "VM '%s' has just been migrated; try again.".formatted(record.name()));
            }
            Member target = state.member(migration.target());
            if (target.name().equals(source)) {
                throw CommandException.usage("a migration within one node needs no record.");
            }
            if (target.drained()) {
                throw drained(target.name());
            }
            PlacementRules.require(state, record, target.name());
            return state.withVm(vm, record.placed(source, record.epoch(), migration));
        }

        /** Returns the refusal of a drained target. */
        public static CommandException drained(String node) {
            return new CommandException(
                    ErrorCode.CONFLICT,
                    "node '%s' is drained; choose another node, or run 'queztl cluster drain --undo %s'."
                            .formatted(node, node));
        }
    }

    /** Gives a VM to the target of a migration; does nothing if that migration has ended. */
    record CommitMigration(String vm, String migration) implements MigrationChange {
        @Override
        public ClusterState apply(ClusterState state) {
            return end(state, vm, migration, true);
        }
    }

    /** Leaves a VM with the source of a migration; does nothing if that migration has ended. */
    record AbortMigration(String vm, String migration) implements MigrationChange {
        @Override
        public ClusterState apply(ClusterState state) {
            return end(state, vm, migration, false);
        }
    }

    private static ClusterState end(ClusterState state, String vm, String id, boolean arrived) {
        VmRecord record = state.vms().get(vm);
        VmRecord.Migration migration = record == null ? null : record.migration();
        if (record == null || migration == null || !migration.id().equals(id)) {
            return state;
        }
        // A target that was removed from the cluster cannot own a VM.
        boolean moved = arrived && state.members().containsKey(migration.target());
        String node = moved ? migration.target() : record.node();
        return state.withVm(vm, record.placed(node, migration.epoch(), null));
    }

    /** Marks a node as drained, or as available. */
    record SetDrained(String node, boolean drained) implements MigrationChange {
        @Override
        public ClusterState apply(ClusterState state) {
            return state.withMember(
                    node,
                    new Member(
                            node,
                            state.member(node).address(),
                            state.member(node).fingerprint(),
                            drained));
        }
    }
}
