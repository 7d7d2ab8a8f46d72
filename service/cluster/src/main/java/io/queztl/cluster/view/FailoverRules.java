package io.queztl.cluster.view;

import io.queztl.api.VmDefinition;
import io.queztl.api.needs.Action;
import io.queztl.api.needs.VmNeeds;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.CommandException;
import io.queztl.cluster.member.Cluster;
import io.queztl.node.NodeFacts;
import io.queztl.store.vm.StoredVm;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Refuses {@code --ha} for a VM that could not be started on another node. */
final class FailoverRules {
    private static final int ENOUGH_NODES = 3;

    private FailoverRules() {}

    /**
     * Checks a VM that is to fail over.
     *
     * @param stored null for a new VM
     * @param warnings receives lines for standard error
     */
    static void check(
            Cluster cluster,
            VmDefinition vm,
            @Nullable StoredVm stored,
            Consumer<String> warnings) {
        if (vm.autoRemove()) {
            throw CommandException.usage("a VM with --ha is persistent; leave out --rm.");
        }
        VmNeeds needs = NodeFacts.needs(cluster.home(), vm, stored);
        if (vm.placement().ha() == PlacementSpec.Ha.UNFENCED) {
            needs = needs.consented(Action.FAIL_OVER);
        }
        if (needs.refusal(Action.FAIL_OVER, true) instanceof String why) {
            throw CommandException.usage("cannot use --ha for this VM: %s.".formatted(why));
        }
        for (String change : needs.warnings(Action.FAIL_OVER)) {
            warnings.accept("queztl: warning: this VM may fail over; %s.".formatted(change));
        }
        int nodes = cluster.store().current().members().size();
        if (nodes < ENOUGH_NODES) {
            warnings.accept(
                    "queztl: warning: failover needs three nodes, and the cluster has %d; until then the VM pauses whenever the only voter is down, and its flushes wait for no node that is down."
                            .formatted(nodes));
        }
    }
}
