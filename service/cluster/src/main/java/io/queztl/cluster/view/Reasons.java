package io.queztl.cluster.view;

import io.queztl.base.CommandException;
import io.queztl.cluster.state.ClusterStore;
import io.queztl.cluster.state.VmChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.linux.Log;

/** Records why VMs are where they are. */
public final class Reasons {
    private Reasons() {}

    /**
     * Records why a VM has just been put on a node. If that fails, the VM has no reason, and
     * rebalancing leaves it alone.
     */
    public static void record(ClusterStore store, String vm, String node, VmRecord.Reason reason)
            throws InterruptedException {
        try {
            store.commit(new VmChange.ExplainVm(vm, node, reason));
        } catch (CommandException e) {
            Log.warn(
                    Reasons.class,
                    "cannot record why VM %.12s is on its node".formatted(vm),
                    e,
                    "rebalancing leaves it where it is");
        }
    }
}
