package io.queztl.cli.run;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.NodeLabels;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.CommandException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} that choose the VM's node in a cluster. */
final class PlacementOptions {
    @Option(
            names = "--node",
            paramLabel = "NODE",
            description =
                    "with -d: run the VM on this member (default: the least busy one, or this"
                            + " one if the VM uses its files)")
    private @Nullable String node;

    @Option(
            names = "--local",
            description =
                    "run the VM on this node without recording it in the cluster; needs no quorum")
    private boolean local;

    @Option(
            names = "--node-label",
            paramLabel = "KEY[=VALUE]",
            description = "with -d: run the VM only on nodes that have this label")
    private List<String> nodeLabels = new ArrayList<>();

    @Option(
            names = "--affinity",
            paramLabel = "NAME",
            description =
                    "with -d: run the VM on a node that has this VM, or a member of this group")
    private List<String> affinity = new ArrayList<>();

    @Option(
            names = "--anti-affinity",
            paramLabel = "NAME",
            description = "with -d: never share a node with this VM, or a member of this group")
    private List<String> antiAffinity = new ArrayList<>();

    /** For picocli. */
    PlacementOptions() {}

    /** Returns a VM whose placement also has the rules of the options. */
    VmDefinition addRules(VmDefinition vm) {
        PlacementSpec old = vm.placement();
        if (nodeLabels.isEmpty() && affinity.isEmpty() && antiAffinity.isEmpty()) {
            return vm;
        }
        Map<String, String> labels = new HashMap<>(old.nodeLabels());
        labels.putAll(NodeLabels.parse(nodeLabels));
        PlacementSpec placement =
                new PlacementSpec(
                        old.ha(),
                        labels,
                        union(old.affinity(), affinity),
                        union(old.antiAffinity(), antiAffinity),
                        old.group());
        placement.validate();
        return vm.withPlacement(placement);
    }

    private static List<String> union(List<String> first, List<String> second) {
        return Stream.concat(first.stream(), second.stream()).distinct().toList();
    }

    /**
     * Returns the value for {@link VmDefinition#node}.
     *
     * @param detached whether the command starts a VM in the background
     */
    @Nullable String node(boolean detached) {
        if (node != null && local) {
            throw CommandException.usage("--node and --local contradict each other; give one.");
        }
        if (node != null && !detached) {
            throw CommandException.usage(
                    "--node needs -d: a foreground VM runs where it is started, and a description names no node.");
        }
        return local ? VmDefinition.LOCAL : node;
    }
}
