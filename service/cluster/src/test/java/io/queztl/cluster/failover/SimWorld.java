package io.queztl.cluster.failover;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.CommandException;
import io.queztl.cluster.raft.RaftStore;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.CheckpointChange;
import io.queztl.cluster.state.CheckpointHolders;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.MemberChange;
import io.queztl.cluster.state.SettingChange;
import io.queztl.cluster.state.VmChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.checkpoint.Lineage;
import io.queztl.store.vm.Place;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * One history in simulated time: a few nodes and VMs, a network that delays and loses messages, and
 * a model of Raft that applies the real changes to the real state. All of it follows from a seed.
 */
final class SimWorld {
    static final long SECOND = LeaseTimes.SECOND;
    static final long MILLI = SECOND / 1000;
    static final long TICK = 200 * MILLI;
    static final LeaseTimes TIMES = LeaseTimes.scaled(1);

    private static final long TROUBLE = 120 * SECOND;

    /** Enough for a grace, the late commits and a failover. */
    private static final long CALM = 120 * SECOND;

    /**
     * Something that happens. A {@link CommandException} ends it, as it would end a daemon's step.
     */
    @FunctionalInterface
    interface Action {
        void run() throws Exception;
    }

    private record Event(long time, long order, Action action) {}

    final Random random;
    final Fault fault;
    final Map<String, SimNode> nodes = new TreeMap<>();
    final List<SimVm> vms = new ArrayList<>();

    /** How often each kind of step was taken. */
    final Map<String, Integer> counts = new TreeMap<>();

    long now;
    boolean healed;

    /** What Raft has committed. */
    ClusterState state = ClusterState.EMPTY;

    private final PriorityQueue<Event> events =
            new PriorityQueue<>(
                    Comparator.comparingLong(Event::time).thenComparingLong(Event::order));
    private final List<SimNode> voters = new ArrayList<>();
    private final Set<List<SimNode>> cuts = new HashSet<>();
    private final int slowPercent;

    /** Whether disks fail, and all nodes lose power, in this history. */
    private final boolean disasters;

    private long order;
    private long term;
    private @Nullable SimNode leader;

    SimWorld(long seed, Fault fault) {
        random = new Random(new SplittableRandom(seed).nextLong());
        this.fault = fault;
        slowPercent = List.of(0, 1, 5, 20).get(random.nextInt(4));
        disasters = random.nextInt(3) > 0;
        int size = random.nextInt(3, 6);
        for (int i = 0; i < size; i++) {
            String name = "n" + i;
            state = state.withMember(name, new Member(name, new NodeAddress(name, 1), name, false));
            state = new MemberChange.SetVersion(name, ClusterState.VERSION).apply(state);
            nodes.put(name, new SimNode(this, name));
        }
        voters.addAll(List.copyOf(nodes.values()).subList(0, RaftStore.votersAmong(size)));
        for (int i = random.nextInt(1, 4); i > 0; i--) {
            add(new SimVm(this, "vm" + i, random.nextBoolean(), true), anyNode());
        }
        add(new SimVm(this, "plain", random.nextBoolean(), false), anyNode());
        state = new SettingChange.Configure("cold-start-wait", "20").apply(state);
        nodes.values().forEach(node -> node.host.backUp(state));
    }

    private void add(SimVm vm, SimNode node) {
        vms.add(vm);
        apply(
                new VmChange.AddVm(
                        new VmRecord(vm.id, vm.id, node.name, 0, 1, 1 << 30, "", null)
                                .withPlacement(
                                        PlacementSpec.DEFAULT.withHa(
                                                vm.failsOver
                                                        ? PlacementSpec.Ha.ON
                                                        : PlacementSpec.Ha.OFF))));
        CheckpointHolders.Holders all =
                new CheckpointHolders.Holders(List.copyOf(nodes.keySet()), List.of());
        apply(new CheckpointChange.SetHolders(vm.id, node.name, 0, all));
        node.host.create(vm, Place.FIRST).wanted = true;
        if (vm.failsOver) {
            nodes.values()
                    .forEach(each ->
                            each.host.copies.put(
                                    vm.id, new SimCheckpoints.Copy(vm.empty, Lineage.NONE, 0)));
        }
    }

    /** Runs the history; an {@link AssertionError} says which promise it has broken. */
    void run() throws Exception {
        nodes.values().forEach(SimNode::startDaemon);
        every(TICK, this::tick);
        after(between(SECOND, 8 * SECOND), this::disturb);
        runUntil(TROUBLE);
        healed = true;
        cuts.clear();
        nodes.values().forEach(SimNode::heal);
        runUntil(TROUBLE + 30 * SECOND);
        while (now < TROUBLE + CALM && !vms.stream().allMatch(SimVm::isAtRest)) {
            runUntil(now + 5 * SECOND);
        }
        for (SimVm vm : vms) {
            assertThat(vm.isAtRest()).as("%s has recovered: %s", vm, state.failovers()).isTrue();
        }
        assertThat(state.failovers().graces()).isEmpty();
    }

    private void runUntil(long end) throws Exception {
        while (events.element().time() <= end) {
            Event event = events.remove();
            now = event.time();
            try {
                event.action().run();
            } catch (CommandException e) {
                count("refused");
            }
        }
        now = end;
    }

    private void tick() {
        elect();
        for (SimNode node : nodes.values()) {
            node.host.runProcesses();
        }
        vms.forEach(SimVm::checkOneWriter);
    }

    // ---- time and chance

    void after(long delay, Action action) {
        events.add(new Event(now + delay, order++, action));
    }

    private void every(long period, Action action) {
        after(
                period,
                () -> {
                    every(period, action);
                    action.run();
                });
    }

    long between(long least, long most) {
        return random.nextLong(least, most);
    }

    /** Returns true so often while there is trouble. */
    boolean mishap(int percent) {
        return !healed && random.nextInt(100) < percent;
    }

    /** Returns how long a message or a thread takes. */
    long latency() {
        return mishap(slowPercent) ? between(0, 5 * SECOND) : between(MILLI, 30 * MILLI);
    }

    SimNode node(String name) {
        return Objects.requireNonNull(nodes.get(name));
    }

    SimNode anyNode() {
        return node("n" + random.nextInt(nodes.size()));
    }

    void count(String what) {
        counts.merge(what, 1, Integer::sum);
    }

    // ---- the network and Raft

    /** Returns whether one node can connect to another, which says nothing of the other way. */
    boolean linked(SimNode one, SimNode other) {
        return cuts.isEmpty() || !cuts.contains(List.of(one, other));
    }

    /** Returns whether one daemon would get an answer from another now. */
    boolean answers(SimNode from, SimNode to) {
        return to.isAwake() && linked(from, to);
    }

    /** Returns a node through which one reaches another; null if there is none. */
    @Nullable SimNode relay(SimNode from, SimNode to) {
        return nodes.values().stream()
                .filter(via -> via != from && via != to && answers(from, via) && linked(via, to))
                .findFirst()
                .orElse(null);
    }

    List<SimNode> voters() {
        return voters;
    }

    private boolean hasMajority(SimNode node) {
        return node.isAwake()
                && voters.stream().filter(voter -> answers(node, voter)).count()
                        > voters.size() / 2;
    }

    /** A deposed leader learns of that only some time later. */
    private void elect() {
        boolean lost = leader == null || leader.leaderTerm != term || !hasMajority(leader);
        SimNode candidate = voters.get(random.nextInt(voters.size()));
        if ((lost ? random.nextInt(4) == 0 : random.nextInt(3) == 0 && mishap(1))
                && hasMajority(candidate)) {
            leader = candidate;
            candidate.leaderTerm = ++term;
            candidate.learn(state);
        }
        for (SimNode node : nodes.values()) {
            if (node.isAwake() && reachesLeader(node) && !mishap(20)) {
                node.learn(state);
                node.leaderTerm = node.leaderTerm == term ? term : 0;
            }
        }
    }

    /** Returns whether a majority confirms a node as the leader in a term. */
    boolean confirms(SimNode node, long ownTerm) {
        boolean confirmed =
                node == leader && ownTerm == term && node.leaderTerm == term && hasMajority(node);
        if (confirmed) {
            node.learn(state);
        }
        return confirmed;
    }

    boolean reachesLeader(SimNode node) {
        return leader != null
                && leader.leaderTerm == term
                && (linked(node, leader) || relay(node, leader) != null)
                && hasMajority(leader);
    }

    ClusterState apply(Change change) {
        state = change.apply(state).at(state.index() + 1);
        count(change.getClass().getSimpleName());
        if (state.vms().size() < vms.size()) {
            throw new AssertionError(
                    "a last copy may be deleted, since a record was dropped without a user's command: "
                            + change);
        }
        if (change instanceof FailoverChange.ExplainFailover explain
                && String.valueOf(explain.obstacle()).contains("may still be booting")) {
            count("waited for a late node");
        }
        // Trouble is most telling right after a step of a failover.
        if (change instanceof FailoverChange.RevokeLeases revoke && mishap(40)) {
            SimNode holder = node(Objects.requireNonNull(state.vms().get(revoke.vm())).node());
            after(0, () -> strike(holder));
        } else if (change instanceof FailoverChange.AssignFailover assign && mishap(10)) {
            after(latency(), () -> strike(node(assign.node())));
        }
        return state;
    }

    // ---- trouble

    private void disturb() {
        if (healed) {
            return;
        }
        after(between(200 * MILLI, 9 * SECOND), this::disturb);
        SimVm vm = vms.get(random.nextInt(vms.size()));
        int choice = random.nextInt(disasters ? 15 : 10);
        if (choice >= 10) {
            disaster(random.nextBoolean() ? vm.owner() : anyNode());
        } else if (choice < 3) {
            SimNode target = anyNode();
            if (random.nextBoolean()) {
                SimNode victim = random.nextBoolean() ? target : vm.owner();
                after(between(0, 1500 * MILLI), () -> strike(victim));
            }
            SimMigration.begin(this, vm, target);
        } else if (choice == 3) {
            vm.startOrStop();
        } else {
            strike(choice < 7 ? vm.owner() : choice == 7 && leader != null ? leader : anyNode());
        }
    }

    /** A disk that fails in the middle of a migration is not simulated. */
    private void disaster(SimNode node) {
        long duration = between(SECOND, 25 * SECOND);
        boolean migrating =
                vms.stream()
                        .map(SimVm::record)
                        .anyMatch(vm -> vm.migration() != null && vm.isAt(node.name));
        int choice = random.nextInt(7);
        if (choice < 2) {
            node.host.backUp(node.current());
        } else if (choice == 2 || migrating) {
            nodes.values().forEach(each -> each.crash(between(SECOND, 15 * SECOND)));
            count("cold start");
        } else if (choice < 5) {
            node.crash(duration / 3);
            node.learn(node.host.restore());
        } else if (choice == 5) {
            node.crash(duration / 3);
            node.host.unmount();
            after(duration, node.host::mount);
        } else {
            node.host.failDisk();
            after(duration, () -> node.host.readOnly = false);
        }
    }

    /** Lets one link fail for long, in a cluster without other trouble. */
    void runWithABrokenLink() throws Exception {
        healed = true;
        nodes.values().forEach(SimNode::startDaemon);
        every(TICK, this::tick);
        runUntil(20 * SECOND);
        cut(vms.getFirst().owner(), requireNonNull(leader), 60 * SECOND);
        runUntil(90 * SECOND);
    }

    /** Many outages end just when the leader loses patience. */
    void strike(SimNode node) {
        if (healed) {
            return;
        }
        long duration =
                random.nextBoolean()
                        ? between(6 * SECOND, 10 * SECOND)
                        : between(SECOND, 30 * SECOND);
        switch (random.nextInt(9)) {
            case 0 -> node.crash(duration);
            case 1 -> node.killDaemon(duration);
            case 2 -> node.stopDaemon(random.nextInt(4) == 0 ? 70 * SECOND : duration);
            case 3 -> node.freeze(duration, random.nextBoolean());
            case 4 -> node.host.freeze(duration);
            case 6 -> node.freeze(2 * duration, true);
            case 5 -> cut(node, anyNode(), duration);
            default -> nodes.values().forEach(other -> cut(node, other, duration));
        }
    }

    private void cut(SimNode one, SimNode other, long duration) {
        if (one != other) {
            List<List<SimNode>> both = List.of(List.of(one, other), List.of(other, one));
            List<List<SimNode>> ways =
                    random.nextInt(3) > 0 ? both : List.of(both.get(random.nextInt(2)));
            count(ways.size() == 1 ? "cut one way" : "cut");
            cuts.addAll(ways);
            after(duration, () -> ways.forEach(cuts::remove));
        }
    }
}
