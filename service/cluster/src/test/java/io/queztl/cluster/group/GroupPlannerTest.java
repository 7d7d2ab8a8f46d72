package io.queztl.cluster.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.cluster.GroupEvent;
import io.queztl.api.cluster.GroupInfo;
import io.queztl.cluster.group.Sighting.Condition;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.Group;
import io.queztl.cluster.state.GroupChange;
import io.queztl.cluster.state.GroupMember;
import io.queztl.cluster.state.GroupMember.Phase;
import io.queztl.testkit.random.Seeds;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * The leader's decisions in simulated time. {@link SimulatedGroup} checks the invariants of each
 * pass.
 */
final class GroupPlannerTest {
    private static SimulatedGroup ready(int min, int max) {
        SimulatedGroup world = new SimulatedGroup(min, max).run(10);
        assertThat(world.describe()).isEqualTo(GroupInfo.READY);
        return world;
    }

    @Test
    void load_growsAndShrinksTheGroup_andAQuietOneCommitsNothing() {
        SimulatedGroup world = ready(1, 9);
        world.load = 290;
        assertThat(world.run(60).serving()).hasSize(6);
        world.load = 140;
        assertThat(world.run(60).serving())
                .extracting(GroupMember::node)
                .containsExactlyInAnyOrder("a", "b", "c");
        long serial = world.group().serial();
        assertThat(world.run(600).group().serial()).isEqualTo(serial);
    }

    @Test
    void update_triesOneMember_thenReplacesAQuarterAtATime() {
        SimulatedGroup world = ready(12, 12);
        world.update();
        assertThat(world.run(2).group().members()).hasSize(13);
        for (int i = 0; i < 60; i++) {
            assertThat(world.run(1).serving()).hasSize(12);
            assertThat(world.group().members())
                    .filteredOn(member -> member.phase() != Phase.DRAINING)
                    .hasSizeLessThanOrEqualTo(15);
        }
        assertThat(world.serving()).allMatch(member -> member.revision() == 2);
        assertThat(world.describe()).isEqualTo(GroupInfo.READY);
        assertThat(world.events).extracting(GroupEvent::event).containsExactly("updated");
    }

    @ParameterizedTest
    @EnumSource(names = {"FAILED", "STARTING"})
    void revisionThatNeverBecomesHealthy_haltsTheRollOut(Condition fate) {
        SimulatedGroup world = ready(3, 3);
        List<GroupMember> before = world.serving();
        world.broken.put(2L, fate);
        world.update();
        assertThat(world.run(300).group().members()).isEqualTo(before);
        assertThat(world.placements).hasSize(4);
        assertThat(world.describe()).isEqualTo(GroupInfo.HALTED);
        assertThat(world.group().status().problem())
                .contains("revision 2 has halted", "web-4 failed on node 'a'");

        world.vms.put(before.getFirst().id(), Condition.FAILED);
        assertThat(world.run(10).serving()).hasSize(3).allMatch(member -> member.revision() == 1);

        world.update();
        assertThat(world.run(60).serving()).hasSize(3).allMatch(member -> member.revision() == 3);
        assertThat(world.group().status().problem()).isNull();
    }

    @Test
    void membersThatKeepFailing_areStartedOneAtATime_withGrowingPauses() {
        SimulatedGroup world = new SimulatedGroup(5, 5);
        world.broken.put(1L, Condition.FAILED);
        List<Long> times = world.run(3600).placements;
        assertThat(times).hasSizeLessThan(30);
        assertThat(times.getLast() - times.get(times.size() - 2)).isBetween(300L, 310L);
        assertThat(world.describe()).isEqualTo(GroupInfo.DEGRADED);

        world.update();
        assertThat(world.run(15).describe()).isEqualTo(GroupInfo.READY);
    }

    @Test
    void nodeOnWhichStartsFail_isAvoided() {
        SimulatedGroup world = new SimulatedGroup(3, 3);
        world.faulty.add("b");
        assertThat(world.run(20).serving()).hasSize(3);
        assertThat(world.run(70).group().status().failures()).isZero();
    }

    @Test
    void silentNode_losesItsMemberOnlyAfterAWhile() {
        SimulatedGroup world = ready(3, 3);
        world.silent.add("b");
        world.run(4).silent.clear();
        assertThat(world.run(10).placements).hasSize(3);
        world.silent.add("b");
        assertThat(world.run(15).group().members())
                .hasSize(3)
                .noneMatch(member -> member.node().equals("b"));
    }

    @Test
    void onlyMemberOnASilentNode_servesUntilItIsReplaced() {
        SimulatedGroup world = ready(1, 1);
        world.silent.add("a");
        for (int i = 0; i < 20; i++) {
            assertThat(world.run(1).serving()).hasSize(1);
        }
        assertThat(world.group().members()).extracting(GroupMember::node).containsExactly("b");
    }

    @Test
    void drainedNode_keepsItsMemberUntilAnotherHasRoom() {
        SimulatedGroup world = ready(3, 3);
        world.drained.add("a");
        world.room = 2;
        long serial = world.run(2).group().serial();
        assertThat(world.run(60).serving()).hasSize(3);
        assertThat(world.group().serial()).isEqualTo(serial);
        assertThat(world.group().status().problem()).startsWith("cannot place a member: no room");
        world.room = 3;
        assertThat(world.run(10).group().members())
                .hasSize(3)
                .noneMatch(member -> member.node().equals("a"));
        assertThat(world.describe()).isEqualTo(GroupInfo.READY);
    }

    @Test
    void planOfAFormerLeader_isRefused() {
        SimulatedGroup world = ready(1, 1);
        Group seen = world.group();
        world.scale(2, 2);
        Change stale =
                new GroupChange.AdvanceGroup(
                        seen.name(), seen.id(), seen.serial(), seen.status(), false);
        assertThatThrownBy(() -> stale.apply(world.state)).hasMessageContaining("has changed");
    }

    @Test
    void randomFailuresAndChanges_endInAReadyGroup_whichCanBeRemoved() {
        long first = Seeds.seed("GroupPlannerTest");
        for (long seed = first; seed < first + (Seeds.all() ? 3000 : 20); seed++) {
            try {
                history(new Random(seed));
            } catch (AssertionError | RuntimeException e) {
                throw new AssertionError("seed " + seed, e);
            }
        }
    }

    private static void history(Random random) {
        SimulatedGroup world = new SimulatedGroup(2, 8);
        for (int step = 0; step < 40; step++) {
            disturb(world, random);
            world.run(random.nextInt(12));
        }
        world.silent.clear();
        world.drained.clear();
        world.room = Integer.MAX_VALUE;
        world.load = 0;
        world.update();
        assertThat(world.run(200).describe()).isEqualTo(GroupInfo.READY);
        assertThat(world.serving())
                .hasSize(world.group().policy().min())
                .allMatch(member ->
                        member.revision() == world.group().revision().number()
                                && world.vms.get(member.id()) == Condition.HEALTHY);

        world.state = new GroupChange.RemoveGroup(SimulatedGroup.NAME).apply(world.state);
        world.silent.add("a");
        assertThat(world.run(10).state.groups().named()).isEmpty();
    }

    private static void disturb(SimulatedGroup world, Random random) {
        String node = SimulatedGroup.NODES.get(random.nextInt(3));
        List<GroupMember> serving = world.serving();
        String vm = serving.isEmpty() ? "" : serving.get(random.nextInt(serving.size())).id();
        switch (random.nextInt(10)) {
            case 0 -> toggle(world.silent, node);
            case 1 -> toggle(world.drained, node);
            case 2 -> world.vms.put(vm, Condition.FAILED);
            case 3 -> world.vms.remove(vm);
            case 4 -> world.changeLeader();
            case 5 -> world.update();
            case 6 -> {
                world.update();
                world.broken.put(
                        world.group().revision().number(),
                        random.nextBoolean() ? Condition.FAILED : Condition.STARTING);
            }
            case 7 -> {
                int min = random.nextInt(5);
                world.scale(min, min == 0 ? 0 : min + random.nextInt(8));
            }
            case 8 -> world.room = random.nextInt(20);
            default -> world.load = random.nextInt(600);
        }
    }

    private static void toggle(Set<String> nodes, String node) {
        if (!nodes.remove(node)) {
            nodes.add(node);
        }
    }
}
