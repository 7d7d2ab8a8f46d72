package io.queztl.cluster.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.cluster.replica.Ledger;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.MemberChange;
import io.queztl.cluster.state.Seat;
import io.queztl.testkit.random.Seeds;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Runs the plan against a model of Raft's configuration. */
class VoterPlanTest {
    private ClusterState state =
            Ledger.founded(ClusterState.EMPTY.withMember("n0", member("n0")), "n0").state();
    private final Set<String> voters = new TreeSet<>(Set.of("n0"));
    private final Set<String> up = new TreeSet<>(Set.of("n0"));
    private final Set<String> lost = new TreeSet<>();
    private final Set<String> broken = new TreeSet<>();
    private String leader = "n0";
    private long position = 1;
    private int joined;

    private static Member member(String name) {
        return new Member(name, new NodeAddress(name, 7450), name, false);
    }

    private void join() {
        String name = "n" + ++joined;
        state = state.withMember(name, member(name));
        up.add(name);
    }

    private void grow(int members) {
        while (state.members().size() < members) {
            join();
        }
        settle();
    }

    private boolean hasQuorum(Set<String> answering) {
        return voters.stream().filter(answering::contains).count() > voters.size() / 2;
    }

    private boolean step() {
        VoterPlan.Step step =
                new VoterPlan(state, position, leader, voters, up, lost, broken, up).next();
        switch (step) {
            case null -> {
                return false;
            }
            case VoterPlan.Commit(var change) -> state = change.apply(state).at(++position);
            case VoterPlan.AddVoter(String node) -> assertThat(voters.add(node)).isTrue();
            case VoterPlan.RemoveVoter(String node) -> assertThat(voters.remove(node)).isTrue();
            case VoterPlan.TransferLeadership(String node) -> leader = node;
        }
        assertThat(hasQuorum(up)).as("a quorum after %s", step).isTrue();
        assertThat(voters).contains(leader);
        assertThat(up).contains(leader);
        assertThat(state.roster().seats().keySet()).containsAll(voters);
        return true;
    }

    private void settle() {
        for (int steps = 0; step(); steps++) {
            assertThat(steps).as("steps until the plan ends").isLessThan(200);
        }
    }

    @Test
    void growingCluster_hasOneThreeOrFiveVoters() {
        List<Integer> counts = new ArrayList<>();
        for (int members = 1; members <= 7; members++) {
            grow(members);
            counts.add(voters.size());
        }
        assertThat(counts).containsExactly(1, 1, 3, 3, 5, 5, 5);
    }

    @Test
    void onlyVoterLeaves_theListenerTakesOver() {
        grow(2);
        state = new MemberChange.Leave("n0", false).apply(state);
        settle();
        assertThat(voters).containsExactly("n1");
        assertThat(state.members()).containsOnlyKeys("n1");
    }

    @Test
    void silentVoter_isReplacedOnlyOnceItIsLost() {
        grow(4);
        up.remove("n1");
        assertThat(step()).isFalse();
        lost.add("n1");
        settle();
        assertThat(voters).containsExactly("n0", "n2", "n3");
    }

    @Test
    void voterWithADamagedLog_receivesANewSeat() {
        grow(3);
        Seat old = state.roster().seats().get("n1");
        up.remove("n1");
        broken.add("n1");
        settle();
        broken.clear();
        up.add("n1");
        settle();
        assertThat(voters).hasSize(3);
        assertThat(state.roster().seats().get("n1")).isNotEqualTo(old);
    }

    @Test
    void randomJoinsLeavesAndFailures_neverCostTheQuorum_andSettle() {
        Random random = new Random(Seeds.seed("VoterPlanTest"));
        for (int round = 0; round < 3000; round++) {
            List<String> names = List.copyOf(new TreeSet<>(state.members().keySet()));
            String node = names.get(random.nextInt(names.size()));
            switch (random.nextInt(6)) {
                case 0 -> {
                    if (names.size() < 8) {
                        join();
                    }
                }
                case 1 -> {
                    if (state.roster().leaving().size() < names.size() - 1) {
                        state = new MemberChange.Leave(node, true).apply(state);
                    }
                }
                case 2 -> fail(node, random.nextBoolean());
                case 3 -> {
                    up.add(node);
                    lost.remove(node);
                }
                case 4 -> leader = voters.contains(node) && up.contains(node) ? node : leader;
                default -> {}
            }
            for (int steps = random.nextInt(8); steps > 0; steps--) {
                step();
            }
            if (round % 30 == 29) {
                up.addAll(state.members().keySet());
                lost.clear();
                settle();
                assertThat(state.roster().leaving()).isEmpty();
                assertThat(voters).hasSize(VoterPlan.votersAmong(state.members().size()));
                assertThat(state.roster().seats()).hasSameSizeAs(voters);
                assertThat(state.roster().seated(Seat.Phase.VOTING))
                        .containsExactlyElementsOf(voters);
            }
        }
    }

    /** Stops a node, unless the cluster could not survive it. */
    private void fail(String node, boolean forLong) {
        Set<String> rest = new TreeSet<>(up);
        rest.remove(node);
        if (!node.equals(leader) && hasQuorum(rest)) {
            up.remove(node);
            if (forLong) {
                lost.add(node);
            }
        }
    }
}
