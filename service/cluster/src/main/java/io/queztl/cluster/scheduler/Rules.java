package io.queztl.cluster.scheduler;

import io.queztl.cluster.state.PlacementRules;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BinaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What labels, affinity, anti-affinity and its group mean for one VM in a {@link Layout}.
 * Anti-affinity binds both VMs. Affinity binds the VM that has it, and only attracts the other.
 */
final class Rules {
    private final Workload vm;

    /** For each node that anti-affinity excludes, the first such VM on it by name. */
    private final Map<Site, String> repelling = new HashMap<>();

    /** For each affinity, the open nodes that satisfy it. One that none satisfies is left out. */
    private final Map<String, Set<Site>> wanted = new LinkedHashMap<>();

    private final Set<Site> attracting = new HashSet<>();
    private final Map<Site, Integer> siblings = new HashMap<>();

    /**
     * @param isNew a new VM also waits for a partner on a silent or drained node; one that has to
     *     leave its node goes ahead, and the partner follows
     */
    Rules(Layout layout, Workload vm, boolean isNew) {
        this(layout, vm);
        for (String name : vm.placement().affinity()) {
            List<Site> sites =
                    others(layout.named(name))
                            .map(Layout.Resident::site)
                            .filter(site -> isNew || site.isOpen())
                            .toList();
            // The first member of a group has nobody to join.
            if (!sites.isEmpty() || isNew && !vm.names().contains(name)) {
                wanted.put(name, new HashSet<>(sites));
            }
        }
        if (vm.name() != null) {
            others(layout.attractedTo(vm.name())).forEach(other -> attracting.add(other.site()));
        }
        if (vm.placement().group() instanceof String group) {
            others(layout.named(group))
                    .filter(other -> group.equals(other.vm().placement().group()))
                    .forEach(other -> siblings.merge(other.site(), 1, Integer::sum));
        }
    }

    /** Creates only the rules that {@link #permits} needs. */
    Rules(Layout layout, Workload vm) {
        this.vm = vm;
        for (String name : vm.placement().antiAffinity()) {
            repel(layout.named(name));
        }
        for (String name : vm.names()) {
            repel(layout.repelledBy(name));
        }
    }

    private void repel(List<Layout.Resident> residents) {
        for (Layout.Resident other : residents) {
            if (!other.vm().id().equals(vm.id())) {
                repelling.merge(
                        other.site(),
                        Objects.requireNonNullElse(other.vm().name(), other.vm().id()),
                        BinaryOperator.minBy(Comparator.<String>naturalOrder()));
            }
        }
    }

    private Stream<Layout.Resident> others(List<Layout.Resident> residents) {
        return residents.stream().filter(other -> !other.vm().id().equals(vm.id()));
    }

    /** Returns whether the labels and anti-affinity allow a node. */
    boolean permits(Site site) {
        return !repelling.containsKey(site) && vm.placement().missingLabel(site.labels) == null;
    }

    /** Returns the first affinity that a node does not satisfy, or null. */
    @Nullable String unmetAffinity(Site site) {
        for (Map.Entry<String, Set<Site>> each : wanted.entrySet()) {
            if (!each.getValue().contains(site)) {
                return each.getKey();
            }
        }
        return null;
    }

    /** Says which rule excludes a node, as the rest of a sentence; null if none. */
    @Nullable String obstacle(Site site, boolean withAffinity) {
        if (vm.placement().missingLabel(site.labels) instanceof String label) {
            return PlacementRules.lacks(label);
        }
        if (repelling.get(site) instanceof String other) {
            return PlacementRules.repels(other);
        }
        return withAffinity && unmetAffinity(site) instanceof String name
                ? lacksPartner(name)
                : null;
    }

    static String lacksPartner(String name) {
        return "has no VM or group member of '%s' (affinity)".formatted(name);
    }

    /** Returns how well a node suits affinities; less is better. */
    int distance(Site site) {
        return (unmetAffinity(site) == null ? 0 : 2)
                + (attracting.isEmpty() || attracting.contains(site) ? 0 : 1);
    }

    /** Returns whether an affinity of this VM or of another one has drawn it to a node. */
    boolean isDrawnTo(Site site) {
        return attracting.contains(site) || !wanted.isEmpty() && unmetAffinity(site) == null;
    }

    /** Returns how many other members of the VM's group a node has. */
    int siblings(Site site) {
        return siblings.getOrDefault(site, 0);
    }
}
