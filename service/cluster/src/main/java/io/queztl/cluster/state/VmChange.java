package io.queztl.cluster.state;

import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import org.jspecify.annotations.Nullable;

/**
 * A change of which VMs exist, and of their names, which are unique in the cluster. Only the daemon
 * of a VM's node commits these. A change that names the node is refused if the VM is no longer
 * there or is being migrated, so a daemon with an outdated state does no harm.
 */
public sealed interface VmChange extends Change {
    /** Adds a VM. */
    record AddVm(VmRecord vm) implements VmChange {
        @Override
        public int version() {
            if (vm.placement().ha() == PlacementSpec.Ha.CHECKPOINTS) {
                return Quorum.VERSION;
            }
            return vm.placement().isDefault() && vm.reason() == null ? 1 : 2;
        }

        @Override
        public ClusterState apply(ClusterState state) {
            state.member(vm.node());
            VmRecord known = state.vms().get(vm.id());
            if (known != null) {
                requireAtRest(state, known, vm.node());
                return state;
            }
            requireFree(state, vm.name(), vm.id());
            PlacementRules.require(state, vm, vm.node());
            return state.withVm(vm.id(), vm).withVolumes(state.volumes().vmAdded(vm));
        }
    }

    /** Renames a VM. */
    record RenameVm(String id, String node, String name) implements VmChange {
        @Override
        public ClusterState apply(ClusterState state) {
            VmRecord vm = existing(state, id, node);
            requireFree(state, name, id);
            return state.withVm(id, vm.named(name));
        }
    }

    /** Records that a VM's definition has been updated. */
    record RedefineVm(String id, String node, int cpus, long memoryBytes, String definition)
            implements VmChange {
        @Override
        public ClusterState apply(ClusterState state) {
            return state.withVm(
                    id, existing(state, id, node).defined(cpus, memoryBytes, definition));
        }
    }

    /**
     * Drops the record of a VM that its node has deleted, and has its root disk on RBD deleted;
     * does nothing if there is none.
     *
     * @param epoch that of the record when the VM was found missing. A VM that has left and come
     *     back since has another.
     */
    record RemoveVm(String id, String node, long epoch) implements VmChange {
        @Override
        public ClusterState apply(ClusterState state) {
            VmRecord vm = state.vms().get(id);
            if (vm == null) {
                return state;
            }
            requireAtRest(state, vm, node);
            if (vm.epoch() != epoch) {
                throw migrated(vm);
            }
            return state.withVm(id, null).withVolumes(state.volumes().vmDeleted(vm));
        }
    }

    /**
     * Records why a VM is on a node; does nothing if it is not there. Any member may commit this.
     */
    record ExplainVm(String id, String node, VmRecord.Reason reason) implements VmChange {
        @Override
        public int version() {
            return 2;
        }

        @Override
        public ClusterState apply(ClusterState state) {
            VmRecord vm = state.vms().get(id);
            return vm == null || !vm.node().equals(node)
                    ? state
                    : state.withVm(id, vm.because(reason));
        }
    }

    /** Returns the VM with a name, or null. */
    static @Nullable VmRecord named(ClusterState state, String name) {
        for (VmRecord vm : state.vms().values()) {
            if (vm.name().equals(name)) {
                return vm;
            }
        }
        return null;
    }

    /** Returns the refusal of a name that a VM on some node has. */
    static CommandException taken(String name, String node) {
        return new CommandException(
                ErrorCode.CONFLICT,
                "there is a VM '%s' already, on node '%s'; choose another name."
                        .formatted(name, node));
    }

    private static void requireFree(ClusterState state, String name, String id) {
        VmRecord other = named(state, name);
        if (other != null && !other.id().equals(id)) {
            throw taken(name, other.node());
        }
    }

    private static VmRecord existing(ClusterState state, String id, String node) {
        VmRecord vm = state.vms().get(id);
        if (vm == null) {
            throw new CommandException(ErrorCode.NOT_FOUND, "the VM has just been removed.");
        }
        requireAtRest(state, vm, node);
        return vm;
    }

    /** Refuses a VM that is migrating, failing over, or on another node. */
    static void requireAtRest(ClusterState state, VmRecord vm, String node) {
        state.failovers().requireNotPending(vm);
        if (vm.migration() != null) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "VM '%s' is migrating to node '%s'; wait for it, or run 'queztl migrate --cancel %s'."
                            .formatted(vm.name(), vm.migration().target(), vm.name()));
        }
        if (!vm.node().equals(node)) {
            throw migrated(vm);
        }
    }

    private static CommandException migrated(VmRecord vm) {
        return new CommandException(
                ErrorCode.CONFLICT,
                "VM '%s' has been migrated, and is on node '%s'; try again."
                        .formatted(vm.name(), vm.node()));
    }
}
