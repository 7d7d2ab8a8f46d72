package io.queztl.cluster.scheduler;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.PlacementSpec;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Settings;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class SchedulerTest {
    private static final long GIB = 1L << 30;
    private static final Demand SMALL = new Demand(1, GIB);

    private static NodeLoad idle(String name, int cpus, long gibibytes) {
        return new NodeLoad(name, false, false, cpus, gibibytes * GIB, 0, 0, gibibytes * GIB);
    }

    private static String place(Demand vm, List<NodeLoad> loads) {
        return new Scheduler(ClusterState.EMPTY, loads)
                .place(new Workload("new", null, vm, PlacementSpec.DEFAULT))
                .require();
    }

    /** Places VMs one after the other, and returns the loads. */
    private static List<NodeLoad> fill(List<NodeLoad> nodes, Demand vm, int count) {
        List<NodeLoad> loads = new ArrayList<>(nodes);
        for (int i = 0; i < count; i++) {
            String chosen = place(vm, loads);
            loads.replaceAll(each -> each.node().equals(chosen) ? each.plus(vm) : each);
        }
        return loads;
    }

    @Test
    void equalNodes_theFirstIsChosen() {
        assertThat(place(SMALL, List.of(idle("b", 4, 8), idle("a", 4, 8)))).isEqualTo("b");
    }

    @Test
    void nodesOfDifferentSizes_areFilledInProportion() {
        assertThat(fill(List.of(idle("small", 4, 16), idle("large", 12, 48)), SMALL, 16))
                .extracting(NodeLoad::usedCpus)
                .containsExactly(4L, 12L);
    }

    @Test
    void busyCpus_areAvoidedButNoLimit() {
        NodeLoad busy = new NodeLoad("busy", false, false, 2, 64 * GIB, 20, GIB, 60 * GIB);

        assertThat(place(SMALL, List.of(busy, idle("idle", 2, 4)))).isEqualTo("idle");
        assertThat(place(SMALL, List.of(busy))).isEqualTo("busy");
    }

    @Test
    void noNodeQualifies_theErrorHasEachReason() {
        List<NodeLoad> nodes =
                List.of(
                        idle("a", 4, 8).withDrained(true),
                        idle("b", 4, 8),
                        new NodeLoad("c", false, true, 4, 8 * GIB, 0, 0, GIB));

        assertThatThrownBy(() -> place(new Demand(1, 2 * GIB, true), nodes))
                .hasMessageContaining(
                        "a is drained, b has no KVM, c has too little memory (1024 MiB free, 2048 MiB needed)");
        assertThatThrownBy(() -> place(SMALL, List.of())).hasMessageContaining("no suitable node");
        assertThatThrownBy(() ->
                        Scheduler.requireRoom(new Demand(1, 9 * GIB), nodes.get(1), Settings.NONE))
                .hasMessageContaining("node 'b' has too little memory");
    }

    @Test
    void randomClusters_takeExactlyTheVmsThatTheirMemoryHolds() {
        long seed = 33;
        Random random = new Random(seed);
        for (int round = 0; round < 200; round++) {
            List<NodeLoad> nodes = new ArrayList<>();
            for (int i = random.nextInt(1, 8); i > 0; i--) {
                nodes.add(
                        idle("n" + i, random.nextInt(1, 65), random.nextInt(1, 40))
                                .withDrained(random.nextInt(4) == 0));
            }
            Demand vm = new Demand(random.nextInt(1, 5), random.nextInt(1, 5) * GIB);
            int room =
                    nodes.stream()
                            .filter(node -> !node.drained())
                            .mapToInt(node -> (int) (node.memoryBytes() / vm.memoryBytes()))
                            .sum();

            List<NodeLoad> full = fill(nodes, vm, room);

            assertThat(full)
                    .as("seed %d, round %d", seed, round)
                    .allMatch(node -> node.usedMemoryBytes() <= node.memoryBytes())
                    .noneMatch(node -> node.drained() && node.usedCpus() > 0);
            assertThatThrownBy(() -> place(vm, full)).hasMessageContaining("no node");
        }
    }
}
