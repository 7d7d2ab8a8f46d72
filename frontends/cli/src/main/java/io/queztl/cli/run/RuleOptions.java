package io.queztl.cli.run;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.NodeLabels;
import io.queztl.api.spec.PlacementSpec;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import picocli.CommandLine.Option;

/** The options that limit the nodes of a VM, or of the members of a group. */
final class RuleOptions {
    @Option(
            names = "--node-label",
            paramLabel = "KEY[=VALUE]",
            description = "run a persistent VM only on nodes that have this label")
    private List<String> nodeLabels = new ArrayList<>();

    @Option(
            names = "--affinity",
            paramLabel = "NAME",
            description = "run a persistent VM on a node that has this VM, or a VM of this group")
    private List<String> affinity = new ArrayList<>();

    @Option(
            names = "--anti-affinity",
            paramLabel = "NAME",
            description = "keep a persistent VM off the nodes of this VM, or a VM of this group")
    private List<String> antiAffinity = new ArrayList<>();

    /** For picocli. */
    RuleOptions() {}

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
}
