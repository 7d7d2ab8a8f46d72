package io.queztl.cluster.scheduler;

import static io.queztl.cluster.scheduler.World.apartFrom;
import static io.queztl.cluster.scheduler.World.labelled;
import static io.queztl.cluster.scheduler.World.vm;
import static io.queztl.cluster.scheduler.World.with;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.PlacementSpec;
import io.queztl.cluster.state.MigrationChange;
import io.queztl.cluster.state.Setting;
import io.queztl.cluster.state.SettingChange;
import io.queztl.cluster.state.VmRecord;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RulesTest {
    private static final PlacementSpec ANY = PlacementSpec.DEFAULT;

    private final World world = new World().nodes("a", "b").node("c", 4, 8, "zone=z", "ssd");

    @Test
    void labels_limitTheNodes_andTheReasonSaysSo() {
        assertThat(world.place(vm("x", 1, 1, labelled("zone=z", "ssd"))))
                .isEqualTo(
                        new Decision(
                                "c",
                                "chosen as the only suitable node (a lacks the label ssd, b lacks the label ssd)"));
        assertThat(world.place(vm("y", 1, 1, labelled("zone=y"))).reason())
                .endsWith("c lacks the label zone=y");
        assertThat(world.place(vm("z", 1, 1, ANY)))
                .isEqualTo(new Decision("a", "chosen among 3 suitable nodes for the lowest load"));
    }

    @Test
    void antiAffinity_bindsBothVms_inEitherOrder() {
        world.put(vm("first", 1, 1, apartFrom("late")), "a", true);
        world.put(vm("second", 1, 1, ANY), "b", true);
        world.silent.add("c");

        assertThat(world.place(vm("late", 1, 1, apartFrom("second"))).reason())
                .isEqualTo(
                        "no node can take the VM: a has VM 'first' (anti-affinity), b has VM 'second' (anti-affinity), c does not answer");
    }

    @Test
    void antiAffinity_alsoKeepsOffTheTargetOfAMigration() {
        world.put(vm("db", 1, 1, ANY), "a", true);
        world.vms.put("db", world.record("db").placed("a", 0, new VmRecord.Migration("m", "b", 1)));

        assertThat(world.place(vm("x", 1, 1, apartFrom("db"))).node()).isEqualTo("c");
    }

    @Test
    void affinity_isRequiredOfANewVm_andPreferredInAFailover() {
        world.put(vm("db", 1, 6, ANY), "b", true);
        assertThat(world.place(vm("near", 1, 1, with("db"))).node()).isEqualTo("b");
        Workload large = vm("large", 1, 4, with("db"));
        assertThat(world.place(large).reason())
                .contains("a has no VM or group member of 'db'", "b has too little memory");

        world.put(large, "a", true);
        world.silent.add("a");
        assertThat(world.scheduler().failOver(large, _ -> true).node()).isEqualTo("c");
    }

    @ParameterizedTest
    @CsvSource({"db,web", "web,db"})
    void drainedPair_staysTogether_whicheverLeavesFirst(String first, String second) {
        world.put(vm("db", 1, 1, ANY), "a", true);
        world.put(vm("web", 1, 1, with("db")), "a", true);
        world.commit(new MigrationChange.SetDrained("a", true));

        for (String id : List.of(first, second)) {
            world.move(
                    id,
                    world.scheduler().evacuate(Workload.of(world.record(id)), _ -> true).require());
        }

        assertThat(world.on("b")).hasSize(2);
    }

    @Test
    void membersOfAGroup_areSpread_evenOntoBusierNodes() {
        world.put(vm("busy", 8, 4, ANY), "c", true);
        Scheduler scheduler = world.scheduler();

        assertThat(
                        IntStream.range(0, 6)
                                .mapToObj(i ->
                                        scheduler
                                                .place(vm("m" + i, 1, 1, ANY.withGroup("g")))
                                                .node()))
                .containsExactly("a", "b", "c", "a", "b", "c");
    }

    @Test
    void overcommitRatios_areLimits_alsoForARequestedNode() {
        world.set(Setting.CPU_OVERCOMMIT, 1.5).set(Setting.MEMORY_OVERCOMMIT, 0.5);
        world.put(vm("x", 5, 1, ANY), "a", true);

        world.scheduler().placeOn(vm("y", 1, 3, ANY), "a", true);
        assertThatThrownBy(() -> world.scheduler().placeOn(vm("y", 2, 1, ANY), "a", false))
                .hasMessageContaining(
                        "node 'a' would exceed cpu-overcommit (5 of 6 vCPUs given, 2 needed)");
        assertThat(world.place(vm("y", 1, 5, ANY)).reason())
                .contains(
                        "b would exceed memory-overcommit (0 of 4096 MiB given, 5120 MiB needed)");
    }

    @Test
    void refusalInALargeCluster_namesOnlyAFewNodes() {
        world.nodes("d", "e", "f", "g");
        assertThat(world.place(vm("x", 1, 9, ANY)).reason())
                .endsWith("needed), and 2 more do not qualify");
    }

    @Test
    void explanation_namesBrokenRules_andWhatTheVmWaitsFor() {
        world.put(vm("x", 1, 1, labelled("ssd")), "c", false);
        assertThat(Explanations.of(world.state(), "x", true)).isEqualTo("put");
        assertThat(Explanations.of(world.state(), "x", false)).startsWith("waiting for node 'c'");
        assertThat(Explanations.of(world.state(), "other", true)).isNull();

        world.commit(new SettingChange.LabelNode("c", Map.of(), List.of("ssd")))
                .set(Setting.REBALANCE, "on");
        assertThat(Explanations.of(world.state(), "x", true))
                .isEqualTo(
                        "put; against its placement, the node now lacks the label ssd; rebalancing leaves it there");
    }
}
