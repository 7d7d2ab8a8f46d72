package io.queztl.cluster.scheduler;

import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The room for the loss of any one node. For each node it holds a {@link Standby}: a packing of
 * that node's {@code --ha} VMs into the spare room of the others. Only one node is lost at a time,
 * so all packings use the same room.
 *
 * <p>A packing is first-fit decreasing, over the nodes in the order of their names, starting after
 * the lost one. That order does not depend on loads. So if a VM is started where the packing says,
 * packing the remaining VMs gives the same nodes again, and a failover needs no stored plan.
 */
final class Reserve {
    private static final Comparator<Workload> LARGEST_FIRST =
            Comparator.comparingLong((Workload vm) -> -vm.demand().memoryBytes())
                    .thenComparingInt(vm -> -vm.demand().cpus())
                    .thenComparing(Workload::id);

    /**
     * Where the {@code --ha} VMs of one node would start.
     *
     * @param targets by the VM's id
     * @param taken what they would take of each target
     * @param stranded how many find no room, although their rules permit some node
     */
    record Standby(Map<String, Site> targets, Map<Site, Demand> taken, int stranded) {}

    private static final Demand NOTHING = new Demand(0, 0);

    private final Layout layout;
    private final List<Site> ring;
    private final Map<Site, Integer> positions = new HashMap<>();
    private final Map<Site, Standby> standbys = new LinkedHashMap<>();

    Reserve(Layout layout) {
        this.layout = layout;
        ring = layout.sites().stream().sorted(Comparator.comparing(site -> site.name)).toList();
        ring.forEach(site -> positions.put(site, positions.size()));
    }

    /** Packs the VMs of all nodes, unless that has been done. Call it before the layout changes. */
    void prepare() {
        if (standbys.isEmpty()) {
            ring.forEach(site -> standbys.put(site, pack(site)));
        }
    }

    /** Forgets the packings, after a change that {@link #accept} has not seen. */
    void forget() {
        standbys.clear();
    }

    /**
     * Checks the layout after a VM has been added to a node, and keeps the new packings if it is no
     * worse than before.
     *
     * @return null, or a node of which more VMs would be stranded
     */
    @Nullable Site accept(Workload vm, Site site) {
        boolean repels =
                !vm.placement().antiAffinity().isEmpty()
                        || vm.names().stream().anyMatch(name -> !layout.repelledBy(name).isEmpty());
        Map<Site, Standby> changed = new HashMap<>();
        for (Map.Entry<Site, Standby> each : standbys.entrySet()) {
            Site lost = each.getKey();
            Demand taken = each.getValue().taken().get(site);
            if (lost == site
                    ? vm.placement().failsOver()
                    : taken != null && (repels || !site.fits(taken))) {
                Standby next = pack(lost);
                if (next.stranded() > each.getValue().stranded()) {
                    return lost;
                }
                changed.put(lost, next);
            }
        }
        standbys.putAll(changed);
        return null;
    }

    /** Packs the VMs of a node again, after one has left it. */
    void refresh(Site site) {
        standbys.put(site, pack(site));
    }

    /** Packs the {@code --ha} VMs of one node into the present layout. */
    Standby pack(Site lost) {
        Map<String, Site> targets = new HashMap<>();
        Map<Site, Demand> taken = new HashMap<>();
        int stranded = 0;
        int start = Objects.requireNonNull(positions.get(lost));
        for (Workload vm :
                lost.vms.stream()
                        .filter(each -> each.placement().failsOver())
                        .sorted(LARGEST_FIRST)
                        .toList()) {
            Rules rules = new Rules(layout, vm);
            boolean permitted = false;
            Site target = null;
            for (int step = 1; step < ring.size() && target == null; step++) {
                Site site = ring.get((start + step) % ring.size());
                if (!site.isOpen()
                        || permitted && !site.fits(vm.demand())
                        || !rules.permits(site)) {
                    continue;
                }
                permitted = true;
                Demand sum = taken.getOrDefault(site, NOTHING).plus(vm.demand());
                if (site.fits(sum)) {
                    target = site;
                    targets.put(vm.id(), site);
                    taken.put(site, sum);
                }
            }
            stranded += permitted && target == null ? 1 : 0;
        }
        return new Standby(targets, taken, stranded);
    }
}
