package io.queztl.cluster.scheduler;

import static io.queztl.cluster.scheduler.World.apartFrom;
import static io.queztl.cluster.scheduler.World.labelled;
import static io.queztl.cluster.scheduler.World.vm;
import static io.queztl.cluster.scheduler.World.with;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.cluster.GroupPolicy;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.cluster.group.Autoscaler;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Setting;
import io.queztl.cluster.state.VmRecord;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * Runs the scheduler, the rebalancer and the autoscaler on a {@link World} in simulated time, and
 * checks the bounds after each step. The VMs start on 70% of the nodes, and the others join. For 40
 * minutes VMs come and go, nodes fail, and the groups' loads swing. Then the loads are steady but
 * for noise, which may cause one more step of a group, and never a second. The noise ends after 70
 * minutes, and in the last 20 of 100 nothing may move or scale.
 */
final class ClusterSimulation {
    private static final int STEP_SECONDS = 20;
    private static final int JOIN = 5 * 60;
    private static final int STEADY = 40 * 60;
    private static final int CAUGHT_UP = 50 * 60;
    private static final int NOISELESS = 70 * 60;
    private static final int SETTLED = 80 * 60;
    private static final int END = 100 * 60;
    private static final int VMS_PER_NODE = 20;
    private static final int CPU_RATIO = 2;
    private static final GroupPolicy POLICY = new GroupPolicy(5, 30, 60, 300, 180, 30);

    private static final class Group {
        final PlacementSpec placement;
        final double phase;
        final Deque<String> members = new ArrayDeque<>();
        int desired = 20;
        int lateSteps;
        Autoscaler.History history = Autoscaler.History.startingAt(0, desired);

        Group(PlacementSpec placement, double phase) {
            this.placement = placement;
            this.phase = phase;
        }
    }

    private final World world = new World();
    private final Random random;
    private final int nodes;
    private final int movesPerRound;
    private final List<Group> groups = new ArrayList<>();
    private final List<String> singles = new ArrayList<>();
    private final Map<String, Integer> lastMove = new HashMap<>();
    private final Set<String> leftWhileSteady = new HashSet<>();
    private final Map<String, List<Long>> nanos = new TreeMap<>();
    private final Map<String, Integer> counts = new TreeMap<>();
    private Rebalancer.History history = Rebalancer.History.NONE;
    private int now;
    private int serial;

    ClusterSimulation(long seed, int nodes) {
        random = new Random(seed);
        this.nodes = nodes;
        movesPerRound = Math.clamp(nodes / 10, 1, 100);
    }

    /** Runs the history, and returns its figures. */
    String run() {
        world.set(Setting.CPU_OVERCOMMIT, CPU_RATIO).set(Setting.MEMORY_OVERCOMMIT, 1);
        world.set(Setting.REBALANCE, "on").set(Setting.REBALANCE_MOVES, movesPerRound);
        addNodes(0, nodes * 7 / 10);
        populate();
        for (now = 0; now < END; now += STEP_SECONDS) {
            if (now == JOIN) {
                addNodes(nodes * 7 / 10, nodes);
            }
            if (now > JOIN && now < STEADY && now % 300 == 0) {
                loseNode();
            }
            if (now < STEADY) {
                replaceSingles();
            }
            scaleGroups();
            if (now % 60 == 0) {
                rebalance();
                checkBounds();
            }
        }
        double average = Rebalancer.average(world.loads());
        double highest = world.loads().stream().mapToDouble(NodeLoad::ratio).max().orElseThrow();
        assertThat(highest).isLessThanOrEqualTo(average * 1.25);
        assertThat(counts).containsKeys("moves", "failovers", "groups grown", "groups shrunk");
        int vms = world.vms.size();
        fill();
        return "%d nodes, %d VMs, highest load %.2f, average %.2f, %s%n%s"
                .formatted(nodes, vms, highest, average, counts, times());
    }

    private void addNodes(int from, int to) {
        for (int i = from; i < to; i++) {
            int size = random.nextInt(1, 3);
            world.node("n" + i, 32 * size, 128L * size, "zone=" + i % 3);
        }
    }

    private void populate() {
        Scheduler scheduler = world.scheduler();
        for (int i = 0; i < nodes / 4; i++) {
            PlacementSpec placement = PlacementSpec.DEFAULT.withGroup("g" + i);
            Group group =
                    new Group(
                            i % 4 == 0 ? placement.withHa(PlacementSpec.Ha.ON) : placement,
                            random.nextDouble(2 * Math.PI));
            groups.add(group);
            grow(group, scheduler);
        }
        while (world.vms.size() < nodes * VMS_PER_NODE) {
            addSingle(scheduler);
        }
    }

    private Workload randomVm(PlacementSpec placement) {
        int cpus = List.of(1, 1, 2, 2, 4).get(random.nextInt(5));
        return vm("v" + serial++, cpus, (long) cpus << random.nextInt(3), placement);
    }

    private void addSingle(Scheduler scheduler) {
        String other = singles.isEmpty() ? "none" : singles.get(random.nextInt(singles.size()));
        PlacementSpec rules =
                switch (singles.isEmpty() ? -1 : random.nextInt(50)) {
                    case 0 -> with(other);
                    case 1, 2, 3 -> apartFrom(other);
                    case 4, 5, 6, 7, 8 -> labelled("zone=" + random.nextInt(3));
                    default -> PlacementSpec.DEFAULT;
                };
        Workload vm = randomVm(random.nextInt(4) == 0 ? rules.withHa(PlacementSpec.Ha.ON) : rules);
        Decision decision =
                timed("a further placement by one scheduler", () -> scheduler.place(vm));
        if (!rules.affinity().isEmpty()) {
            if (decision.node() == null) {
                return; // the partner's node is full or silent
            }
            assertThat(decision.node()).isEqualTo(world.record(other).node());
        }
        world.put(vm, decision.require(), random.nextInt(10) != 0);
        singles.add(vm.id());
    }

    private void replaceSingles() {
        int count = Math.max(nodes / 100, 1);
        for (int i = 0; i <= count; i++) {
            world.vms.remove(singles.remove(random.nextInt(singles.size())));
        }
        ClusterState state = world.state();
        List<NodeLoad> loads = world.loads();
        Workload first = randomVm(PlacementSpec.DEFAULT);
        world.put(
                first,
                timed("a placement from the state", () -> new Scheduler(state, loads).place(first))
                        .require(),
                true);
        singles.add(first.id());
        Scheduler scheduler = world.scheduler();
        for (int i = 0; i < count; i++) {
            addSingle(scheduler);
        }
    }

    /** The node that was lost before returns, with its VMs that do not fail over. */
    private void loseNode() {
        world.silent.clear();
        if (now + 300 >= STEADY) {
            return;
        }
        String lost = "n" + random.nextInt(nodes);
        world.silent.add(lost);
        for (VmRecord vm : world.on(lost)) {
            if (vm.placement().failsOver()) {
                ClusterState state = world.state();
                List<NodeLoad> loads = world.loads();
                Decision decision =
                        timed(
                                "a failover from the state",
                                () ->
                                        new Scheduler(state, loads)
                                                .failOver(Workload.of(vm), _ -> true));
                world.move(vm.id(), decision.require());
                count("failovers");
            }
        }
    }

    private void scaleGroups() {
        List<Group> changed = new ArrayList<>();
        for (Group group : groups) {
            // In percent of one member; it swings between too little and too much for the policy.
            double load = 1100 + 950 * Math.sin(group.phase + Math.min(now, STEADY) / 300.0);
            List<Double> percents = new ArrayList<>();
            for (int i = 0; i < group.members.size(); i++) {
                percents.add(
                        Math.min(
                                load
                                        / group.members.size()
                                        * (now < NOISELESS ? random.nextDouble(0.97, 1.03) : 1),
                                100));
            }
            Autoscaler.Decision decision =
                    timed(
                            "the size of a group",
                            () ->
                                    Autoscaler.decide(
                                            POLICY,
                                            group.desired,
                                            percents,
                                            group.history,
                                            now * 1000L));
            assertThat(decision.desired()).isBetween(POLICY.min(), POLICY.max());
            if (decision.desired() != group.desired) {
                assertThat(now).as("the time of the last step of a group").isLessThan(SETTLED);
                count(decision.desired() > group.desired ? "groups grown" : "groups shrunk");
                group.lateSteps += now >= CAUGHT_UP ? 1 : 0;
                assertThat(group.lateSteps)
                        .as("the steps of a group under a steady load")
                        .isLessThan(2);
                changed.add(group);
            }
            group.desired = decision.desired();
            group.history = decision.history();
        }
        changed.forEach(this::shrink);
        if (!changed.isEmpty()) {
            Scheduler scheduler = world.scheduler();
            changed.forEach(group -> grow(group, scheduler));
        }
    }

    private void shrink(Group group) {
        while (group.members.size() > group.desired) {
            world.vms.remove(group.members.removeLast());
        }
    }

    private void grow(Group group, Scheduler scheduler) {
        while (group.members.size() < group.desired) {
            Workload vm = vm("m" + serial++, 2, 4, group.placement);
            world.put(vm, scheduler.place(vm).require(), true);
            group.members.add(vm.id());
        }
    }

    private void rebalance() {
        ClusterState state = world.state();
        List<NodeLoad> loads = world.loads();
        Rebalancer.Plan plan =
                timed(
                        "a round of rebalancing",
                        () -> Rebalancer.plan(state, loads, world.vms.keySet(), history));
        history = plan.history();
        assertThat(plan.moves()).hasSizeLessThanOrEqualTo(movesPerRound);
        for (Rebalancer.Move move : plan.moves()) {
            VmRecord vm = move.vm();
            assertThat(now).as("the time of the last move").isLessThan(SETTLED);
            assertThat(vm.isMovable() && vm.placement().affinity().isEmpty())
                    .as("%s may move", vm)
                    .isTrue();
            if (lastMove.put(vm.id(), now) instanceof Integer earlier) {
                assertThat(now - earlier).isGreaterThanOrEqualTo(Rebalancer.REST_ROUNDS * 60);
                count("second moves");
            }
            assertThat(leftWhileSteady.contains(vm.id() + "@" + move.target()))
                    .as("%s returns", vm)
                    .isFalse();
            if (now >= STEADY) {
                leftWhileSteady.add(vm.id() + "@" + vm.node());
            }
            world.move(vm.id(), move.target());
            count("moves");
        }
    }

    private void checkBounds() {
        assertThat(world.loads())
                .allMatch(load ->
                        load.usedCpus() <= (long) CPU_RATIO * load.cpus()
                                && load.usedMemoryBytes() <= load.memoryBytes());
        assertThat(world.vms.values().stream().filter(this::breaksRule)).isEmpty();
        for (Group group : groups) {
            // There are more nodes than members, and all have room.
            assertThat(group.members.stream().map(id -> world.record(id).node()))
                    .doesNotHaveDuplicates();
        }
    }

    private boolean breaksRule(VmRecord vm) {
        return !world.labels(vm.node())
                        .entrySet()
                        .containsAll(vm.placement().nodeLabels().entrySet())
                || vm.placement().antiAffinity().stream()
                        .anyMatch(name ->
                                world.vms.get(name) instanceof VmRecord other
                                        && other.node().equals(vm.node()));
    }

    /** Adds large VMs until one is refused, and then loses a node of the full cluster. */
    private void fill() {
        PlacementSpec ha = PlacementSpec.DEFAULT.withHa(PlacementSpec.Ha.ON);
        Scheduler scheduler = world.scheduler();
        Workload next = vm("large", 8, 32, ha);
        while (scheduler.place(next).node() instanceof String node) {
            world.put(next, node, true);
            next = vm("large" + serial++, 8, 32, ha);
        }
        ClusterState state = world.state();
        List<NodeLoad> loads = world.loads();
        Workload refused = next;
        for (int i = 0; i < 3; i++) {
            assertThatThrownBy(
                            timed(
                                            "a refusal by a full cluster",
                                            () -> new Scheduler(state, loads).place(refused))
                                    ::require)
                    .hasMessageContaining("no node can take the VM: ");
        }
        now = JOIN;
        loseNode();
        checkBounds();
    }

    private void count(String what) {
        counts.merge(what, 1, Integer::sum);
    }

    private <T> T timed(String what, Supplier<T> decision) {
        long start = System.nanoTime();
        T result = decision.get();
        nanos.computeIfAbsent(what, _ -> new ArrayList<>()).add(System.nanoTime() - start);
        return result;
    }

    private String times() {
        StringBuilder text = new StringBuilder();
        nanos.forEach((what, all) -> {
            Collections.sort(all);
            text.append(
                    "%s: median %.3f ms, longest %.1f ms, of %d%n"
                            .formatted(
                                    what,
                                    all.get(all.size() / 2) / 1e6,
                                    all.getLast() / 1e6,
                                    all.size()));
        });
        return text.toString();
    }
}
