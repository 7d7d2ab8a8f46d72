package io.queztl.cluster.state;

import java.util.Map;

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
            Map<String, CheckpointHolders.Holders> vms =
                    ClusterState.with(
                            state.checkpoints().vms(),
                            vm,
                            holders.all().isEmpty() ? null : holders);
            vms.keySet().retainAll(state.vms().keySet());
            return state.withCheckpoints(new CheckpointHolders(vms));
        }
    }
}
