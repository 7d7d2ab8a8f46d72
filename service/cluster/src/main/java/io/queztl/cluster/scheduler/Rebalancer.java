package io.queztl.cluster.scheduler;

import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Setting;
import io.queztl.cluster.state.VmRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Plans one round of migrations from busy nodes to others. A node's load is the larger of two
 * ratios: its VMs' vCPUs to its CPUs, and their RAM to its memory. It does not follow what the
 * guests do, so it changes only when VMs start, stop, move or are resized.
 *
 * <p>Four rules keep VMs from going back and forth:
 *
 * <ol>
 *   <li>A node becomes busy above the average plus the threshold, and stays busy down to the
 *       average plus half of it. VMs leave only a node that was busy in the previous round too.
 *   <li>A target ends up below the source's old load. So each move lowers the sorted list of loads,
 *       and no sequence of moves can repeat.
 *   <li>A target does not become busy, unless it stays below even the source's new load.
 *   <li>A VM rests for {@link #REST_ROUNDS} after a move, whether or not that has succeeded.
 * </ol>
 */
public final class Rebalancer {
    /** How many rounds pass before a VM is moved again. */
    public static final int REST_ROUNDS = 30;

    /** Bounds the time of a round in which VMs find no target, for each move that it may plan. */
    private static final int ATTEMPTS_PER_MOVE = 20;

    /**
     * A planned migration.
     *
     * @param vm its record when it was planned
     * @param reason for {@code queztl inspect}
     */
    public record Move(VmRecord vm, String target, String reason) {}

    /**
     * What one round passes to the next. A new leader starts with {@link #NONE}.
     *
     * @param busy the names of nodes
     * @param resting by a VM's id, the rounds until it is considered again
     */
    public record History(Set<String> busy, Map<String, Integer> resting) {
        /** The history before the first round. */
        public static final History NONE = new History(Set.of(), Map.of());
    }

    /** The result of a round. */
    public record Plan(List<Move> moves, History history) {}

    private final ClusterState state;
    private final Set<String> running;
    private final Scheduler scheduler;
    private final List<Site> open;
    private final Map<String, Integer> resting = new HashMap<>();
    private final double average;
    private final double high;
    private final double low;
    private int attempts;

    private Rebalancer(ClusterState state, List<NodeLoad> loads, Set<String> running) {
        this.state = state;
        this.running = running;
        scheduler = new Scheduler(state, loads);
        open = scheduler.layout().sites().stream().filter(Site::isOpen).toList();
        average = average(open.stream().map(Site::load).toList());
        double threshold = state.settings().number(Setting.REBALANCE_THRESHOLD) / 100;
        double floor = state.settings().number(Setting.REBALANCE_FLOOR) / 100;
        high = Math.max(average * (1 + threshold), floor);
        low = Math.max(average * (1 + threshold / 2), floor);
    }

    /**
     * Plans a round. It has no moves while rebalancing is off or a VM fails over.
     *
     * @param loads of the members that answer
     * @param running the ids of the VMs that run
     */
    public static Plan plan(
            ClusterState state, List<NodeLoad> loads, Set<String> running, History history) {
        return state.settings().isOn(Setting.REBALANCE)
                ? new Rebalancer(state, loads, running).plan(history)
                : new Plan(List.of(), History.NONE);
    }

    /** Returns the load of the nodes taken as one. */
    static double average(List<NodeLoad> loads) {
        return Math.max(
                share(loads, NodeLoad::usedCpus, NodeLoad::cpus),
                share(loads, NodeLoad::usedMemoryBytes, NodeLoad::memoryBytes));
    }

    private static double share(
            List<NodeLoad> loads, ToLongFunction<NodeLoad> used, ToLongFunction<NodeLoad> size) {
        return (double) loads.stream().mapToLong(used).sum()
                / Math.max(loads.stream().mapToLong(size).sum(), 1);
    }

    /** Returns whether the scheduler chose a VM's node, and no affinity keeps it there. */
    static boolean mayMove(ClusterState state, VmRecord vm) {
        return vm.isMovable()
                && vm.placement().affinity().isEmpty()
                && state.vms().values().stream()
                        .noneMatch(other ->
                                other.node().equals(vm.node())
                                        && other.placement().affinity().stream()
                                                .anyMatch(vm::isCalled));
    }

    private Plan plan(History history) {
        history.resting()
                .forEach((id, rounds) -> {
                    if (rounds > 1) {
                        resting.put(id, rounds - 1);
                    }
                });
        Set<String> busy = new HashSet<>();
        PriorityQueue<Site> sources =
                new PriorityQueue<>(
                        Comparator.comparingDouble((Site site) -> -site.load().ratio())
                                .thenComparing(site -> site.name));
        for (Site site : open) {
            boolean was = history.busy().contains(site.name);
            if (site.load().ratio() > (was ? low : high)) {
                busy.add(site.name);
                if (was) {
                    sources.add(site);
                }
            }
        }
        List<Move> moves = new ArrayList<>();
        long allowed = allowedMoves();
        while (moves.size() < allowed
                && attempts < allowed * ATTEMPTS_PER_MOVE
                && sources.poll() instanceof Site source) {
            if (relieve(source) instanceof Move move) {
                moves.add(move);
                // Its load has changed, and with it its place in the queue.
                sources.removeIf(site -> site.name.equals(move.target()));
                if (source.load().ratio() > low) {
                    sources.add(source);
                }
            }
        }
        return new Plan(List.copyOf(moves), new History(Set.copyOf(busy), Map.copyOf(resting)));
    }

    /** Migrations that are under way count against the bound, also those that users began. */
    private long allowedMoves() {
        if (state.vms().keySet().stream().anyMatch(state.failovers()::isPending)) {
            return 0;
        }
        return (long) state.settings().number(Setting.REBALANCE_MOVES)
                - state.vms().values().stream().filter(vm -> vm.migration() != null).count();
    }

    /** Moves one VM off a node in the layout; null if none can go anywhere. */
    private @Nullable Move relieve(Site source) {
        double before = source.load().ratio();
        // The most relief for each byte that has to be copied.
        Comparator<Workload> order =
                Comparator.comparingDouble((Workload vm) ->
                                (source.load().minus(vm.demand()).ratio() - before)
                                        / vm.demand().memoryBytes())
                        .thenComparing(Workload::id);
        for (Workload vm : source.vms.stream().sorted(order).toList()) {
            VmRecord record = state.vms().get(vm.id());
            double after = source.load().minus(vm.demand()).ratio();
            if (record == null || !isCandidate(record) || after >= before) {
                continue;
            }
            double limit = Math.max(low, after);
            Predicate<Site> suits =
                    site -> {
                        double load = site.load().plus(vm.demand()).ratio();
                        return site.isOpen() && load <= limit && load < before;
                    };
            if (open.stream().noneMatch(suits) || !mayMove(state, record)) {
                continue;
            }
            // A VM without a target rests too, so that later rounds reach other VMs.
            attempts++;
            resting.put(vm.id(), REST_ROUNDS);
            if (scheduler.rebalance(vm, source, suits).node() instanceof String target) {
                return new Move(
                        record,
                        target,
                        "rebalanced from node '%s', whose load was %d%% against an average of %d%%"
                                .formatted(
                                        source.name,
                                        Math.round(before * 100),
                                        Math.round(average * 100)));
            }
        }
        return null;
    }

    private boolean isCandidate(VmRecord vm) {
        return vm.isMovable()
                && vm.migration() == null
                && running.contains(vm.id())
                && !resting.containsKey(vm.id());
    }
}
