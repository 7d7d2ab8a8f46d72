package io.queztl.cluster.state;

import io.queztl.base.CommandException;
import java.util.Comparator;
import org.jspecify.annotations.Nullable;

/**
 * The placement rules that the state machine itself enforces: node labels and anti-affinity. So
 * they hold although two members place VMs at the same instant, or a user migrates one.
 */
public final class PlacementRules {
    private PlacementRules() {}

    /**
     * Checks that a VM may be on a node.
     *
     * @throws CommandException if it may not
     */
    public static void require(ClusterState state, VmRecord vm, String node) {
        if (obstacle(state, vm, node) instanceof String obstacle) {
            throw CommandException.usage(
                    "node '%s' %s; choose another node.".formatted(node, obstacle));
        }
    }

    /** Says which rule keeps a VM off a node, as the rest of a sentence; null if none. */
    public static @Nullable String obstacle(ClusterState state, VmRecord vm, String node) {
        if (vm.placement().missingLabel(state.settings().labels(node)) instanceof String label) {
            return lacks(label);
        }
        return state.vms().values().stream()
                .filter(other -> !other.id().equals(vm.id()) && other.isAt(node))
                .filter(other -> avoids(vm, other) || avoids(other, vm))
                .map(VmRecord::name)
                .min(Comparator.naturalOrder())
                .map(PlacementRules::repels)
                .orElse(null);
    }

    private static boolean avoids(VmRecord vm, VmRecord other) {
        return vm.placement().antiAffinity().stream().anyMatch(other::isCalled);
    }

    /** Returns the obstacle of a node without a label. */
    public static String lacks(String label) {
        return "lacks the label " + label;
    }

    /** Returns the obstacle of a node with a VM that anti-affinity keeps apart. */
    public static String repels(String other) {
        return "has VM '%s' (anti-affinity)".formatted(other);
    }
}
