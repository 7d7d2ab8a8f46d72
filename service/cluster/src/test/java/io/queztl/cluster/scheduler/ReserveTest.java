package io.queztl.cluster.scheduler;

import static io.queztl.cluster.scheduler.World.apartFrom;
import static io.queztl.cluster.scheduler.World.labelled;
import static io.queztl.cluster.scheduler.World.vm;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.PlacementSpec;
import io.queztl.cluster.state.PlacementRules;
import io.queztl.cluster.state.Setting;
import io.queztl.cluster.state.VmRecord;
import io.queztl.testkit.random.Seeds;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ReserveTest {
    private static final PlacementSpec ANY = PlacementSpec.DEFAULT;
    private static final PlacementSpec HA = ANY.withHa(PlacementSpec.Ha.ON);

    @Test
    void roomForALostNode_isRefusedToNewVms_butNotToADrain() {
        World world = new World().nodes("a", "b");
        world.put(vm("safe", 1, 6, HA), "a", true);
        world.put(vm("plain", 1, 2, ANY), "a", true);

        assertThat(world.place(vm("x", 1, 3, ANY)).reason())
                .contains("b keeps its room for the --ha VMs of a");
        assertThat(world.place(vm("x", 1, 2, HA)).reason())
                .contains("b would have more --ha VMs than the other nodes have room for");
        assertThat(world.place(vm("x", 1, 2, ANY)).node()).isEqualTo("b");
        assertThat(world.scheduler().evacuate(Workload.of(world.record("plain")), _ -> true).node())
                .isEqualTo("b");
        assertThat(world.set(Setting.FAILOVER_RESERVE, "off").place(vm("y", 1, 3, ANY)).node())
                .isEqualTo("b");
    }

    @Test
    void vmThatNoOtherNodeMayRun_needsNoRoom() {
        World world = new World().nodes("a", "b", "c");
        PlacementSpec alone = apartFrom("g").withGroup("g").withHa(PlacementSpec.Ha.ON);

        assertThat(Stream.of("x", "y", "z").map(name -> world.place(vm(name, 1, 1, alone)).node()))
                .containsExactly("a", "b", "c");
    }

    @Test
    void randomFullClusters_surviveTheLossOfAnyNode_inAnyOrderOfFailovers() {
        Random random = new Random(Seeds.seed("ReserveTest"));
        int failovers = 0;
        for (int round = 0; round < 60; round++) {
            World world = filled(random);
            Map<String, VmRecord> full = new LinkedHashMap<>(world.vms);
            for (NodeLoad lost : world.loads()) {
                world.silent.add(lost.node());
                List<VmRecord> vms = new ArrayList<>(world.on(lost.node()));
                vms.removeIf(vm -> !vm.placement().failsOver() || !mayRunElsewhere(world, vm));
                Collections.shuffle(vms, random);
                for (VmRecord vm : vms) {
                    world.move(
                            vm.id(),
                            world.scheduler().failOver(Workload.of(vm), _ -> true).require());
                    failovers++;
                }
                assertThat(world.loads())
                        .allMatch(load ->
                                load.usedMemoryBytes() <= load.memoryBytes()
                                        && load.usedCpus() <= 2L * load.cpus());
                world.silent.clear();
                world.vms.putAll(full);
            }
        }
        assertThat(failovers).isGreaterThan(300);
    }

    private static boolean mayRunElsewhere(World world, VmRecord vm) {
        return world.loads().stream()
                .anyMatch(load -> PlacementRules.obstacle(world.state(), vm, load.node()) == null);
    }

    /** One scheduler places all VMs, so that its packings are updated rather than made anew. */
    private static World filled(Random random) {
        World world = new World().set(Setting.CPU_OVERCOMMIT, 2);
        for (int i = random.nextInt(2, 7); i > 0; i--) {
            world.node("n" + i, random.nextInt(2, 12), random.nextInt(8, 40), "zone=" + i % 2);
        }
        Scheduler scheduler = world.scheduler();
        for (int i = 0; i < 60; i++) {
            PlacementSpec rules =
                    switch (random.nextInt(5)) {
                        case 0 -> labelled("zone=" + random.nextInt(2));
                        case 1 -> apartFrom("v" + random.nextInt(60));
                        default -> ANY;
                    };
            Workload vm =
                    vm(
                            "v" + i,
                            random.nextInt(1, 4),
                            random.nextInt(1, 8),
                            random.nextInt(4) == 0 ? rules : rules.withHa(PlacementSpec.Ha.ON));
            if (scheduler.place(vm).node() instanceof String node) {
                world.put(vm, node, true);
            }
        }
        return world;
    }
}
