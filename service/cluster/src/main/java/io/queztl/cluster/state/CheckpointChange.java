package io.queztl.cluster.state;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** A change of the {@link CheckpointHolders}. */
public sealed interface CheckpointChange extends Change {
    @Override
    default int version() {
        return 2;
    }

    /** Replaces the holders of a VM; does nothing unless it is on that node, with that epoch. */
    record SetHolders(String vm, String node, long epoch, CheckpointHolders.Holders holders)
            implements CheckpointChange {
        @Override
        public ClusterState apply(ClusterState state) {
            VmRecord record = state.vms().get(vm);
            if (record == null || !record.node().equals(node) || record.epoch() != epoch) {
                return state;
            }
            return CheckpointHolders.set(state, vm, holders, state.checkpoints().quorum(vm));
        }
    }

    /**
     * Replaces the {@link Quorum} of a VM; does nothing unless it is on that node, with that epoch.
     *
     * @param previous the generation that it replaces, or 0, so that a late commit does no harm
     */
    record SetQuorum(
            String vm,
            String node,
            long epoch,
            long previous,
            @Nullable String writer,
            List<String> nodes,
            boolean alone)
            implements CheckpointChange {
        @Override
        public int version() {
            return Quorum.VERSION;
        }

        @Override
        public ClusterState apply(ClusterState state) {
            Quorum old = state.checkpoints().quorum(vm);
            boolean due =
                    state.vms().get(vm) instanceof VmRecord record
                            && record.node().equals(node)
                            && record.epoch() == epoch
                            && record.placement().isSynchronous()
                            && !state.failovers().isPending(vm)
                            && previous == (old == null ? 0 : old.generation())
                            // A node that is no longer listed may have deleted its copy.
                            && state.checkpoints().of(vm).all().containsAll(nodes);
            return due
                    ? CheckpointHolders.set(
                            state,
                            vm,
                            state.checkpoints().of(vm),
                            new Quorum(state.index() + 1, epoch, writer, nodes, alone))
                    : state;
        }
    }
}
