package io.queztl.cluster.member;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.cluster.NodeInfo;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.FileTrees;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.MemberChange;
import io.queztl.cluster.state.MigrationChange;
import io.queztl.cluster.state.Seat;
import io.queztl.limits.SecondCase;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Clusters of real Ratis servers in this JVM, whose nodes come, go and fail. */
class MembershipTest extends NodesFixture {
    @Test
    @SecondCase
    void twoNodes_haveOneVoter_whichHandsOverWhenItLeaves() throws Exception {
        TestNode a = founder();
        TestNode b = joined(a);
        assertThat(b.status().nodes())
                .extracting(NodeInfo::role)
                .containsExactly("leader", "listener");
        assertThat(b.files().resolve("raft")).doesNotExist();
        assertThat(b.cluster().health().apply("a"))
                .isNotNull()
                .matches(health -> health.cpus() > 0);

        a.store().commit(mark("from a"));
        assertThat(b.store().latest().roster().tokens()).containsKey("from a");
        assertThat(b.store().commit(mark("from b")).roster().tokens()).containsKey("from b");
        refused(
                ErrorCode.NOT_FOUND,
                "node 'x'",
                () -> b.store().commit(new MemberChange.Leave("x", true)));
        refused(
                ErrorCode.INVALID_ARGUMENT,
                "1 MiB",
                () -> b.store().commit(mark("x".repeat(1 << 20))));
        String large = "x".repeat((1 << 20) - 200);
        assertThat(b.store().commit(mark(large)).roster().tokens().containsKey(large)).isTrue();

        assertThat(a.service().leave(null, false)).isTrue();
        assertThat(a.files()).doesNotExist();
        assertThat(b.store().commit(mark("alone")).roster().tokens())
                .containsKeys("from a", "alone");
        assertThat(b.service().leave(null, false)).isTrue();
        assertThat(b.files()).doesNotExist();
    }

    @Test
    @SecondCase
    void minority_refusesChanges_untilItIsRecovered_andTheOthersLearnTheirFate() throws Exception {
        TestNode a = founder();
        TestNode b = joined(a);
        TestNode c = joined(b);
        assertThat(c.voters()).containsExactly("a", "b", "c");
        refused(ErrorCode.CONFLICT, "needs no recovery", () -> c.service().recover());
        b.stop();
        a.store().commit(mark("before"));
        a.stop();

        refused(
                ErrorCode.UNAVAILABLE,
                "no quorum: 1 of 3 voters answer (silent: a, b); start",
                () -> c.store().commit(mark("refused")));
        assertThat(c.status().quorum()).isFalse();
        assertThat(c.cluster().health().apply("a")).isNull();

        assertThat(c.service().recover().leader()).isEqualTo("c");
        assertThat(c.store().commit(mark("after")).roster().tokens())
                .containsKey("before")
                .doesNotContainKey("refused");
        refused(ErrorCode.UNAVAILABLE, "does not answer", () -> c.service().leave("a", false));
        c.service().leave("a", true);

        a.start();
        b.start();
        await("a to learn of its removal").until(() -> !Files.exists(a.files()));
        await("b to adopt the recovered state").until(() -> has(b, "after"));
        assertThat(b.store().commit(mark("again")).members()).containsOnlyKeys("b", "c");
    }

    @Test
    void nodeFromBeforeThePreviousRelease_cannotJoin() throws Exception {
        TestNode a = founder();
        TestNode b = node();
        b.start(ClusterState.PREVIOUS_VERSION - 1);
        refused(ErrorCode.CONFLICT, "or later; upgrade this node", () -> b.join(a.token()));
        assertThat(a.status().nodes()).hasSize(1);
    }

    @Test
    void changeOfANewerVersion_isRefusedUntilAllMembersHaveIt() throws Exception {
        TestNode a = founder();
        TestNode b = joined(a);
        int next = ClusterState.VERSION + 1;
        b.start(next);
        await("b's version").until(() -> a.store().current().roster().version("b") == next);
        b.store().commit(mark("old"));
        refused(ErrorCode.CONFLICT, "newer Queztl on a", () -> b.store().commit(mark("new"), next));

        a.start(next);
        await("a's version").until(() -> b.store().current().roster().version("a") == next);
        assertThat(b.store().commit(mark("new"), next).roster().tokens())
                .containsKeys("old", "new");

        refused(ErrorCode.CONFLICT, "upgrade it", () -> joined(a));
        b.start(ClusterState.VERSION);
        refused(ErrorCode.CONFLICT, "upgrade it", b::status);
    }

    @Test
    @SecondCase
    void leaderThatHasJustLostItsMajority_refusesReads() throws Exception {
        TestNode leader = leader(joined(joined(founder())));
        leader.store().latest(); // Ratis remembers that this commit index was confirmed
        for (TestNode node : nodes) {
            if (node != leader) {
                node.stop();
            }
        }
        assertThat(leader.store().service().read(0)).isNull();
    }

    @Test
    @LongTest
    void leadersLostDuringChanges_eachIsAppliedOnce() throws Exception {
        TestNode a = founder();
        joined(a);
        joined(a);
        TestNode d = joined(a);
        long first = d.store().latest().index();
        int changes = 0;
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (int round = 0; round < 3; round++) {
                TestNode leader = leader(d);
                List<Future<?>> writers = new ArrayList<>();
                for (int writer = 0; writer < 4; writer++) {
                    writers.add(threads.submit(() -> drainOften(d, 50)));
                    changes += 50;
                }
                long stopAt = first + changes - 150;
                await("some changes").until(() -> d.store().current().index() > stopAt);
                leader.stop();
                for (Future<?> writer : writers) {
                    writer.get();
                }
                leader.start();
                await("all to answer")
                        .until(() -> d.status().nodes().stream().allMatch(NodeInfo::reachable));
            }
        }
        for (TestNode node : nodes) {
            assertThat(node.store().latest()).isEqualTo(d.store().latest());
        }
        assertThat(d.store().latest().index()).isEqualTo(first + changes);
    }

    private static boolean drainOften(TestNode node, int times) throws InterruptedException {
        for (int i = 0; i < times; i++) {
            node.store().commit(new MigrationChange.SetDrained("a", i % 2 == 0));
        }
        return true;
    }

    @Test
    @LongTest
    void voterThatWasAway_catchesUpFromASnapshot_withMembersThatItNeverKnew() throws Exception {
        TestNode a = founder();
        TestNode b = joined(a);
        TestNode c = joined(a);
        c.stop();
        TestNode d = joined(a);
        TestNode e = joined(a);
        // Large entries, so that whole segments of the log become obsolete.
        for (int i = 0; i < 1400; i++) {
            a.store().commit(new MemberChange.IssueToken(i + "x".repeat(4000), i * (1L << 30), 0));
        }
        a.store().commit(mark("last"));
        assertThat(bytesOfLog(a)).as("the log, of 5.8 MB written").isLessThan(5 << 20);

        c.start();
        await("five voters").until(() -> c.voters().size() == 5);
        // The rest is a majority only with c.
        a.stop();
        b.stop();
        await("a quorum").until(() -> c.status().quorum());
        assertThat(c.store().commit(mark("by c")).roster().tokens()).containsKey("last");

        for (TestNode node : List.of(c, d, e)) {
            node.stop();
        }
        c.start();
        assertThat(has(c, "by c")).as("the state without a quorum").isTrue();
        a.start();
        b.start();
        await("a quorum").until(() -> a.status().quorum());
        assertThat(a.store().latest().roster().tokens()).containsKey("by c");
    }

    @Test
    @SecondCase
    void voterThatWasAway_electsAVoterThatItsLogLacks() throws Exception {
        TestNode a = founder();
        TestNode b = joined(a);
        TestNode c = joined(a);
        c.stop();
        TestNode d = joined(a);
        TestNode e = joined(a);
        await("five voters").until(() -> a.voters().size() == 5);
        a.store().commit(mark("last"));
        await("all logs").until(() -> has(d, "last") && has(e, "last"));
        for (TestNode node : List.of(a, b, d, e)) {
            node.stop();
        }

        // Without a leader, c gets the ledger with the new keys, but no entries of Raft's log.
        a.start();
        c.start();
        await("the ledger").until(() -> has(c, "last"));
        a.stop();

        d.start();
        e.start();
        await("a quorum").until(() -> c.status().quorum());
        assertThat(c.store().commit(mark("by c")).roster().tokens()).containsKey("last");
        assertThat(c.log).anyMatch(line -> line.contains("added while it was away"));
    }

    private static long bytesOfLog(TestNode node) throws Exception {
        try (Stream<Path> files = Files.walk(node.files().resolve("raft"))) {
            return files.filter(file -> String.valueOf(file.getFileName()).startsWith("log_"))
                    .mapToLong(file -> file.toFile().length())
                    .sum();
        }
    }

    @Test
    @LongTest
    void shrinkingCluster_adjustsItsVoters_whoeverLeaves() throws Exception {
        TestNode a = founder();
        for (int i = 0; i < 5; i++) {
            joined(a);
        }
        List<TestNode> members = new ArrayList<>(nodes);
        List<Integer> counts = new ArrayList<>(List.of(a.voters().size()));
        while (members.size() > 1) {
            TestNode gone = leader(members.getFirst());
            members.remove(gone);
            if (members.size() % 2 == 0) {
                gone.stop();
                await("a quorum").until(() -> members.getLast().status().quorum());
            }
            members.getLast().service().leave(gone.name, members.size() % 2 == 0);
            counts.add(members.getLast().voters().size());
            gone.start();
            await("the removed node to learn it").until(() -> !gone.isMember());
        }
        assertThat(counts).containsExactly(5, 5, 3, 3, 1, 1);
    }

    @Test
    @LongTest
    void voterWhoseLogIsLost_receivesANewSeat() throws Exception {
        TestNode a = founder();
        TestNode b = joined(a);
        TestNode c = joined(a);
        Seat old = a.store().latest().roster().seats().get("c");
        c.stop();
        FileTrees.deleteQuietly(c.files().resolve("raft"));
        c.start();

        await("a new seat")
                .until(() ->
                        a.store().current().roster().seats().get("c") instanceof Seat seat
                                && !seat.equals(old)
                                && seat.phase() == Seat.Phase.VOTING
                                && a.voters().size() == 3);
        assertThat(c.log).anyMatch(line -> line.contains("the log is missing"));
        a.stop();
        await("a quorum").until(() -> b.status().quorum());
    }

    @Test
    @LongTest
    void listenerWhoseVoterIsLost_recoversTheCluster() throws Exception {
        TestNode a = founder();
        TestNode b = joined(a);
        a.store().commit(mark("kept"));
        await("the listener's copy").until(() -> has(b, "kept"));
        a.stop();
        b.start();

        assertThat(b.service().recover().leader()).isEqualTo("b");
        b.start();
        assertThat(b.store().commit(mark("new")).roster().tokens()).containsKey("kept");
        a.start();
        await("the old voter to follow").until(() -> has(a, "new"));
        assertThat(a.voters()).containsExactly("b");
    }
}
