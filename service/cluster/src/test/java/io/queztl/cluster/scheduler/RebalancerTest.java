package io.queztl.cluster.scheduler;

import static io.queztl.cluster.scheduler.World.apartFrom;
import static io.queztl.cluster.scheduler.World.vm;
import static io.queztl.cluster.scheduler.World.with;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.PlacementSpec;
import io.queztl.cluster.state.Setting;
import io.queztl.cluster.state.SettingChange;
import io.queztl.cluster.state.VmRecord;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RebalancerTest {
    private static final PlacementSpec ANY = PlacementSpec.DEFAULT;

    private final World world = new World().nodes("a", "b").set(Setting.REBALANCE, "on");
    private final Set<String> stopped = new HashSet<>();
    private Rebalancer.History history = Rebalancer.History.NONE;

    private void fill(String node, int count) {
        for (int i = 0; i < count; i++) {
            world.put(vm(node + world.vms.size(), 1, 1, ANY), node, true);
        }
    }

    private List<Rebalancer.Move> plan() {
        Set<String> running = new HashSet<>(world.vms.keySet());
        running.removeAll(stopped);
        Rebalancer.Plan plan = Rebalancer.plan(world.state(), world.loads(), running, history);
        history = plan.history();
        return plan.moves();
    }

    /** Runs rounds, and returns the number of moves in each. */
    private List<Integer> rounds(int count) {
        List<Integer> counts = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            List<Rebalancer.Move> moves = plan();
            moves.forEach(move -> world.move(move.vm().id(), move.target()));
            counts.add(moves.size());
        }
        return counts;
    }

    @Test
    void byDefault_nothingMoves() {
        world.commit(new SettingChange.Configure(Setting.REBALANCE.key(), null));
        fill("a", 8);
        assertThat(rounds(3)).containsOnly(0);
    }

    @Test
    void busyNode_isRelievedFromTheSecondRound_withinTheBound() {
        fill("a", 8);
        assertThat(rounds(5)).containsExactly(0, 2, 2, 0, 0);
    }

    @Test
    void loadBetweenTheTwoLimits_startsNothing_andContinuesWhatHasBegun() {
        world.node("a", 40, 200).node("b", 40, 200).set(Setting.REBALANCE_MOVES, 1);
        fill("a", 48);
        fill("b", 32);
        assertThat(rounds(3)).containsOnly(0);

        Stream.of("b48", "b49", "b50").forEach(id -> world.move(id, "a"));
        assertThat(rounds(9)).containsExactly(0, 1, 1, 1, 1, 1, 1, 0, 0);
        assertThat(world.on("a")).hasSize(45);
    }

    @Test
    void imbalanceThatAMoveWouldOnlyMirror_stays() {
        fill("a", 3);
        fill("b", 2);
        world.set(Setting.REBALANCE_THRESHOLD, 5);
        assertThat(rounds(3)).containsOnly(0);
    }

    @Test
    void nodeBelowTheFloor_isNotBusy() {
        fill("a", 2);
        assertThat(rounds(3)).containsOnly(0);
        world.set(Setting.REBALANCE_FLOOR, 0);
        assertThat(rounds(3)).containsExactly(0, 1, 0);
    }

    @Test
    void requestedStoppedAndBoundVms_stay() {
        world.put(vm("requested", 1, 1, ANY), "a", false);
        world.put(vm("stopped", 1, 1, ANY), "a", true);
        world.put(vm("db", 1, 1, ANY), "a", true);
        world.put(vm("web", 1, 1, with("db")), "a", true);
        world.put(vm("shy", 1, 1, apartFrom("other")), "a", true);
        world.put(vm("other", 1, 1, ANY), "b", true);
        stopped.add("stopped");
        assertThat(rounds(3)).containsOnly(0);
    }

    @Test
    void failedMove_isRepeatedOnlyAfterARest() {
        world.put(vm("requested", 2, 1, ANY), "a", false);
        fill("a", 1);
        plan();
        assertThat(plan()).hasSize(1);
        for (int i = 1; i < Rebalancer.REST_ROUNDS; i++) {
            assertThat(plan()).isEmpty();
        }
        assertThat(plan()).hasSize(1);
    }

    @Test
    void migrationUnderWay_countsAgainstTheBound() {
        fill("a", 8);
        world.vms.put("a0", world.record("a0").placed("a", 0, new VmRecord.Migration("m", "b", 1)));
        assertThat(rounds(2)).containsExactly(0, 1);
    }
}
