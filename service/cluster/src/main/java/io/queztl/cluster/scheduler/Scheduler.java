package io.queztl.cluster.scheduler;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Setting;
import io.queztl.cluster.state.Settings;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Chooses nodes for VMs. A scheduler is made from one state and one set of loads, reads nothing
 * else, and counts its own choices in its later ones. Not thread-safe.
 *
 * <p>A node qualifies if it answers, is not drained, suits the VM's {@link Rules}, has the VM's
 * memory available, and stays within the overcommit ratios. Of those, the VM goes to the one that
 * suits affinities best, then has the fewest members of its group, then is least committed, and
 * then is the first in the list of loads. A node is passed over if the VM would use the {@link
 * Reserve}.
 */
public final class Scheduler {
    private static final int NAMED_NODES = 5;

    /** Why a VM needs a node. */
    private enum Purpose {
        NEW,
        /** The planned loss of a node, which may use the reserve. */
        DRAIN,
        /** It may use the reserve, and affinity is only a preference. */
        FAILOVER,
        REBALANCE
    }

    private record Option(Site site, int distance, int siblings, double commitment, int position) {
        static final Comparator<Option> BEST_FIRST =
                Comparator.comparingInt(Option::distance)
                        .thenComparingInt(Option::siblings)
                        .thenComparingDouble(Option::commitment)
                        .thenComparingInt(Option::position);
    }

    private final Layout layout;
    private final Reserve reserve;
    private final boolean reserves;

    /**
     * Creates a scheduler.
     *
     * @param loads of the members that answer
     */
    public Scheduler(ClusterState state, List<NodeLoad> loads) {
        layout = new Layout(state, loads);
        reserve = new Reserve(layout);
        reserves = state.settings().isOn(Setting.FAILOVER_RESERVE);
    }

    /**
     * Checks that a node has the room for a VM, whether or not it is drained.
     *
     * @throws CommandException if it does not
     */
    public static void requireRoom(Demand vm, NodeLoad node, Settings settings) {
        refuse(node.node(), new Site(node.node(), settings, node).shortage(vm));
    }

    private static void refuse(String node, @Nullable String obstacle) {
        if (obstacle != null) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "node '%s' %s; choose another node.".formatted(node, obstacle));
        }
    }

    /**
     * Counts a VM that has a node, but possibly no record yet.
     *
     * @param measured the node's load includes it
     */
    public void assume(Workload vm, String node, boolean measured) {
        if (layout.site(node) instanceof Site site) {
            if (layout.residences(vm.id()).isEmpty()) {
                layout.add(vm, site);
            }
            if (!measured) {
                site.load(site.load().plus(vm.demand()));
            }
            reserve.forget();
        }
    }

    /** Chooses the node for a new VM. */
    public Decision place(Workload vm) {
        return place(vm, _ -> true);
    }

    /** Chooses the node for a new VM, among some nodes. */
    public Decision place(Workload vm, Predicate<String> among) {
        return decide(vm, Purpose.NEW, site -> among.test(site.name));
    }

    /**
     * Puts a new VM on the only node that it may run on.
     *
     * @param needsMemory false to let it start although the host has less memory available
     * @throws CommandException if the node does not qualify
     */
    public void placeOn(Workload vm, String node, boolean needsMemory) {
        Site site = layout.site(node);
        if (site == null || !site.answers()) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    "node '%s' does not answer; choose another node, or see 'queztl cluster status'."
                            .formatted(node));
        }
        refuse(node, new Rules(layout, vm, true).obstacle(site, true));
        refuse(node, needsMemory ? site.shortage(vm.demand()) : site.excess(vm.demand()));
        refuse(node, move(vm, site, Purpose.NEW));
    }

    /** Chooses another node for a VM of a node that is being drained, among some nodes. */
    public Decision evacuate(Workload vm, Predicate<String> among) {
        return decide(vm, Purpose.DRAIN, site -> among.test(site.name));
    }

    /**
     * Chooses another node for a VM of a lost node, among some nodes. If all {@code --ha} VMs of
     * the lost node fit somewhere, the others still do afterwards.
     */
    public Decision failOver(Workload vm, Predicate<String> among) {
        return decide(vm, Purpose.FAILOVER, site -> among.test(site.name));
    }

    /** Chooses another node for a running VM, where its group is spread no worse. */
    Decision rebalance(Workload vm, Site source, Predicate<Site> among) {
        Rules rules = new Rules(layout, vm, false);
        return decide(
                vm,
                Purpose.REBALANCE,
                site -> among.test(site) && rules.siblings(site) <= rules.siblings(source));
    }

    Layout layout() {
        return layout;
    }

    private Decision decide(Workload vm, Purpose purpose, Predicate<Site> among) {
        Rules rules = new Rules(layout, vm, purpose == Purpose.NEW);
        boolean strict = purpose != Purpose.FAILOVER;
        List<Site> own = layout.residences(vm.id()).stream().map(Layout.Resident::site).toList();
        List<Option> options = new ArrayList<>();
        List<String> obstacles = new ArrayList<>();
        int excluded = 0;
        for (Site site : layout.sites()) {
            if (own.contains(site) || !among.test(site)) {
                continue;
            }
            if (site.isOpen()
                    && site.fits(vm.demand())
                    && rules.permits(site)
                    && (!strict || rules.unmetAffinity(site) == null)) {
                options.add(
                        new Option(
                                site,
                                rules.distance(site),
                                rules.siblings(site),
                                site.commitment(vm.demand()),
                                options.size()));
            } else if (excluded++ < NAMED_NODES) {
                obstacles.add(site.name + " " + obstacle(vm, rules, site, strict));
            }
        }
        Reserve.Standby standby =
                purpose == Purpose.FAILOVER && !own.isEmpty() ? reserve.pack(own.getFirst()) : null;
        // The search then ends at the latest on the node that the reserve has for this VM.
        boolean guarded =
                standby != null
                        && options.stream()
                                .anyMatch(each -> each.site() == standby.targets().get(vm.id()));
        PriorityQueue<Option> queue =
                new PriorityQueue<>(Math.max(options.size(), 1), Option.BEST_FIRST);
        queue.addAll(options);
        while (queue.poll() instanceof Option best) {
            if (guarded
                    && standby != null
                    && best.site() != standby.targets().get(vm.id())
                    && strands(vm, own.getFirst(), best.site(), standby)) {
                continue;
            }
            String obstacle = move(vm, best.site(), purpose);
            if (obstacle == null) {
                String choice = describe(vm, rules, best.site(), queue.size() + 1);
                return new Decision(
                        best.site().name,
                        excluded == 0 ? choice : choice + " (" + list(obstacles, excluded) + ")");
            }
            if (excluded++ < NAMED_NODES) {
                obstacles.add(best.site().name + " " + obstacle);
            }
        }
        return new Decision(
                null,
                "no node can take the VM: "
                        + (excluded == 0 ? "no suitable node answers" : list(obstacles, excluded)));
    }

    private static @Nullable String obstacle(Workload vm, Rules rules, Site site, boolean strict) {
        if (!site.isOpen()) {
            return site.answers() ? "is drained" : "does not answer";
        }
        return rules.obstacle(site, strict) instanceof String rule
                ? rule
                : site.shortage(vm.demand());
    }

    private static String list(List<String> obstacles, int all) {
        int more = all - obstacles.size();
        return String.join(", ", obstacles)
                + (more == 0 ? "" : ", and %d more do not qualify".formatted(more));
    }

    private static String describe(Workload vm, Rules rules, Site site, int suitable) {
        StringBuilder text =
                new StringBuilder(
                        suitable == 1
                                ? "chosen as the only suitable node"
                                : "chosen among %d suitable nodes".formatted(suitable));
        if (suitable > 1) {
            text.append(" for ");
            text.append(rules.isDrawnTo(site) ? "affinity, then " : "");
            if (vm.placement().group() instanceof String group) {
                text.append("the fewest members of group '%s', then ".formatted(group));
            }
            text.append("the lowest load");
        }
        return text.toString();
    }

    /**
     * Returns whether starting a lost node's VM on a node would leave no room for its other VMs.
     */
    private boolean strands(Workload vm, Site lost, Site site, Reserve.Standby before) {
        Runnable undo = shift(vm, site);
        boolean worse = reserve.pack(lost).stranded() > before.stranded();
        undo.run();
        return worse;
    }

    /** Moves a VM to a node, unless that uses the reserve; then says so. */
    private @Nullable String move(Workload vm, Site site, Purpose purpose) {
        if (!reserves || purpose == Purpose.DRAIN || purpose == Purpose.FAILOVER) {
            var _ = shift(vm, site);
            reserve.forget();
            return null;
        }
        reserve.prepare();
        List<Layout.Resident> before = List.copyOf(layout.residences(vm.id()));
        Runnable undo = shift(vm, site);
        Site lost = reserve.accept(vm, site);
        if (lost == null) {
            before.forEach(each -> reserve.refresh(each.site()));
            return null;
        }
        undo.run();
        return lost == site
                ? "would have more --ha VMs than the other nodes have room for (failover-reserve)"
                : "keeps its room for the --ha VMs of %s (failover-reserve)".formatted(lost.name);
    }

    /** Moves a VM and its load in the layout, and returns what undoes that. */
    private Runnable shift(Workload vm, Site site) {
        List<Layout.Resident> before = List.copyOf(layout.residences(vm.id()));
        Map<Site, NodeLoad> loads = new HashMap<>(Map.of(site, site.load()));
        for (Layout.Resident each : before) {
            layout.remove(each);
            loads.putIfAbsent(each.site(), each.site().load());
            each.site().load(each.site().load().minus(vm.demand()));
        }
        Layout.Resident after = layout.add(vm, site);
        site.load(site.load().plus(vm.demand()));
        return () -> {
            layout.remove(after);
            before.forEach(each -> layout.add(each.vm(), each.site()));
            loads.forEach(Site::load);
        };
    }
}
