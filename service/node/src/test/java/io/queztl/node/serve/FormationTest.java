package io.queztl.node.serve;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.node.serve.PeerService.Standing;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class FormationTest {
    private static final NodeAddress A = NodeAddress.parse("a");
    private static final NodeAddress B = NodeAddress.parse("b");
    private static final NodeAddress C = NodeAddress.parse("c");
    private static final Standing FRESH = new Standing(null, false, A);

    private static Formation.Step next(NodeAddress self, Standing own, Formation.Answer... others) {
        return Formation.next(self, own, List.of(others));
    }

    private static Formation.Answer reply(NodeAddress node, Standing standing) {
        return new Formation.Reply(node, standing);
    }

    private static void assertWaits(Formation.Step step, String words) {
        assertThat(step)
                .isInstanceOfSatisfying(
                        Formation.Wait.class, wait -> assertThat(wait.reason()).contains(words));
    }

    @Test
    void allPeersFresh_onlyTheFirstFounds() {
        assertThat(next(A, FRESH, reply(B, FRESH), reply(C, FRESH)))
                .isEqualTo(new Formation.Found());
        assertWaits(next(B, FRESH, reply(A, FRESH), reply(C, FRESH)), "has not created");
    }

    @Test
    void anyDoubt_nobodyFounds() {
        Standing former = new Standing(null, true, A);
        assertWaits(next(A, FRESH, reply(B, FRESH), new Formation.Silent(C, "down")), "c:7450");
        assertWaits(next(A, FRESH, reply(B, former)), "one has been");
        assertWaits(next(A, former, reply(B, FRESH)), "one has been");
        assertWaits(next(A, FRESH, reply(B, new Standing(null, false, B))), "same --peers");
    }

    @Test
    void aMemberAnswers_evenTheFirstPeerJoins() {
        Formation.Answer member = reply(C, new Standing("one", true, A));
        assertThat(next(A, FRESH, new Formation.Silent(B, "down"), member))
                .isEqualTo(new Formation.Join(List.of(C)));
        assertWaits(
                next(A, FRESH, reply(B, new Standing("two", true, A)), member),
                "different clusters");
    }

    /** Nodes stop, start, leave and lose their volumes; a question reaches only some peers. */
    @Test
    void randomHistories_neverHaveTwoClusters() {
        List<NodeAddress> nodes = List.of(A, B, C, NodeAddress.parse("d"));
        int founded = 0;
        for (int seed = 0; seed < 2000; seed++) {
            Random random = new Random(seed);
            Standing[] volumes = {FRESH, FRESH, FRESH, FRESH};
            for (int step = 0; step < 60; step++) {
                int node = random.nextInt(nodes.size());
                if (random.nextInt(6) == 0) {
                    volumes[node] =
                            new Standing(null, random.nextBoolean() && volumes[node].bound(), A);
                } else if (volumes[node].cluster() == null) {
                    List<Formation.Answer> answers = new ArrayList<>();
                    for (int i = 0; i < nodes.size(); i++) {
                        answers.add(
                                random.nextInt(4) == 0
                                        ? new Formation.Silent(nodes.get(i), "down")
                                        : reply(nodes.get(i), volumes[i]));
                    }
                    switch (Formation.next(nodes.get(node), volumes[node], answers)) {
                        case Formation.Found() ->
                                volumes[node] = new Standing("c" + founded++, true, A);
                        case Formation.Join(var members) ->
                                volumes[node] = volumes[nodes.indexOf(members.getFirst())];
                        case Formation.Wait _ -> {}
                    }
                }
                assertThat(
                                Stream.of(volumes)
                                        .map(Standing::cluster)
                                        .filter(Objects::nonNull)
                                        .distinct())
                        .as("seed %d", seed)
                        .hasSizeLessThan(2);
            }
        }
        assertThat(founded).isGreaterThan(1000);
    }

    /** Each word is a node: v(oter) or l(istener), then d(rained) or s(ilent). The first stops. */
    private static boolean leaves(String nodes, boolean listed) {
        List<NodeInfo> all = new ArrayList<>();
        for (String node : nodes.split(" ", -1)) {
            String role = node.startsWith("v") ? "voter" : "listener";
            all.add(
                    new NodeInfo(
                            "n" + all.size(),
                            "",
                            role,
                            !node.endsWith("s"),
                            node.endsWith("d"),
                            null,
                            0,
                            0,
                            0,
                            0,
                            0));
        }
        return Formation.leavesAtStop(new ClusterStatus("id", "n0", "n0", true, all), listed);
    }

    @Test
    void listedNode_leavesOnlyToKeepTheQuorum() {
        assertThat(leaves("vd v v", true)).isFalse();
        assertThat(leaves("ld v", true)).isFalse();
        assertThat(leaves("vd l", true)).isTrue();
        assertThat(leaves("vd vs v", true)).isTrue();
        assertThat(leaves("vd vd v", true)).isTrue();
    }

    @Test
    void furtherNode_leavesUnlessAllAreStopping() {
        assertThat(leaves("vd v v v v", false)).isTrue();
        assertThat(leaves("ld v v v", false)).isTrue();
        assertThat(leaves("ld vd vd vs", false)).isFalse();
        assertThat(leaves("vd vd vd", true)).isFalse();
    }
}
