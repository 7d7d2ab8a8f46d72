package io.queztl.cluster.member;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.FileTrees;
import io.queztl.cluster.state.Seat;
import io.queztl.limits.SecondCase;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;

/** Clusters of real Ratis servers whose nodes return with old files, or at new addresses. */
@SecondCase
class RestoredLogTest extends NodesFixture {
    private Path backUp(TestNode node) throws Exception {
        node.stop();
        Path copy = folder.resolve("backup-" + node.name);
        copy(node.files(), copy);
        node.start();
        return copy;
    }

    private static void restore(TestNode node, Path backup) throws Exception {
        node.stop();
        FileTrees.deleteQuietly(node.files());
        Files.move(backup, node.files());
    }

    private static void copy(Path from, Path to) throws Exception {
        assertThat(new ProcessBuilder("cp", "-a", from.toString(), to.toString()).start().waitFor())
                .isZero();
    }

    private void awaitMark(TestNode node) throws Exception {
        long position = node.store().latest().index();
        await("the mark of " + node.name)
                .until(() -> requireNonNull(node.store().report().logged()) >= position);
    }

    @Test
    void restoredVoter_electsNoLeaderThatLacksWhatItAcknowledged() throws Exception {
        TestNode a = founder();
        TestNode b = joined(a);
        TestNode c = joined(a);
        awaitMark(b);
        Path backup = backUp(b);
        c.stop();
        a.store().commit(mark("on a and b"));
        a.stop();
        restore(b, backup);

        b.start();
        c.start();

        await("b to abstain")
                .until(() ->
                        b.log.stream().anyMatch(line -> line.contains("may be from a backup")));
        assertThat(b.store().report().seat()).isZero();
        a.start();
        await("a quorum").until(() -> c.status().quorum());
        assertThat(c.store().latest().roster().tokens()).containsKey("on a and b");
        await("b to vote again")
                .until(() -> b.store().report().seat() > 0 && a.voters().size() == 3);
    }

    @Test
    @LongTest
    void logThatWasRolledBackInPlace_isNoticedByTheOthers() throws Exception {
        TestNode a = founder();
        TestNode b = joined(a);
        joined(a);
        Seat old = a.store().latest().roster().seats().get("b");
        Path backup = backUp(b);
        // Without it the log looks original, as after the rollback of a snapshot of the disk.
        Files.deleteIfExists(backup.resolve("raft/mark"));
        a.store().commit(mark("later"));
        awaitMark(b);
        a.status();
        restore(b, backup);

        b.start();

        await("a new seat")
                .until(() ->
                        a.store().current().roster().seats().get("b") instanceof Seat seat
                                && !seat.equals(old)
                                && seat.phase() == Seat.Phase.VOTING);
        assertThat(b.store().commit(mark("new")).roster().tokens()).containsKey("later");
    }

    @Test
    void restoredOnlyVoter_continuesFromItsListenersState() throws Exception {
        TestNode a = founder();
        TestNode b = joined(a);
        awaitMark(a);
        Path backup = backUp(a);
        b.store().commit(mark("later"));
        restore(a, backup);

        a.start();

        await("a quorum").until(() -> a.status().quorum());
        assertThat(a.store().commit(mark("new")).roster().tokens()).containsKey("later");
        assertThat(b.store().latest().roster().tokens()).containsKey("new");
    }

    @Test
    void newAddresses_ofAllNodesAndThenOfOne_keepTheCluster() throws Exception {
        TestNode a = founder();
        TestNode b = joined(a);
        TestNode c = joined(a);
        a.store().commit(mark("before"));
        refused(
                ErrorCode.INVALID_ARGUMENT,
                "would share ports",
                () -> a.service().readdress(Map.of("a", b.address)));
        Map<String, NodeAddress> all = new TreeMap<>();
        nodes.forEach(node ->
                all.put(
                        node.name,
                        new NodeAddress(node.address.host() + "0", node.address.port())));

        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            List<Callable<ClusterStatus>> commands = new ArrayList<>();
            nodes.forEach(node -> commands.add(() -> node.service().readdress(all)));
            for (Future<ClusterStatus> each : threads.invokeAll(commands)) {
                each.get();
            }
        }
        awaitAddresses(all);
        all.put("b", b.address);
        b.service().readdress(Map.of("b", b.address));
        awaitAddresses(all);

        a.stop(); // the rest is a majority only with b
        await("a quorum").until(() -> c.status().quorum());
        assertThat(c.store().commit(mark("after")).roster().tokens()).containsKey("before");
    }

    private void awaitAddresses(Map<String, NodeAddress> all) throws Exception {
        for (TestNode node : nodes) {
            await("the addresses on " + node.name)
                    .until(() ->
                            node.store().current().members().values().stream()
                                    .allMatch(member ->
                                            member.address().equals(all.get(member.name()))));
        }
    }
}
