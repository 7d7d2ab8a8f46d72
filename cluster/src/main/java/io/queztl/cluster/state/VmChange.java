package io.queztl.cluster.state;

/** A change of which VMs exist. */
public sealed interface VmChange extends Change {
    /** Adds a VM. */
    record AddVm(VmRecord vm) implements VmChange {
        @Override
        public ClusterState apply(ClusterState state) {
            return state.withVm(vm.id(), vm);
        }
    }
}
