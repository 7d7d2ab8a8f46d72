package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.cluster.ClusterService;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.node.LocalNode;
import io.queztl.store.cluster.MemberFile;
import io.queztl.testkit.LongTest;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** Clusters of daemons whose leader, or whose majority, is lost. */
@LongTest
class ClusterQuorumTest {
    private static final Duration MINUTE = Duration.ofMinutes(1);

    private static ClusterService service(TestCluster cluster, int node) {
        return new LocalNode(cluster.home(node)).cluster();
    }

    private static ClusterStatus status(TestCluster cluster, int node) {
        return Objects.requireNonNull(service(cluster, node).status());
    }

    /** Waits until all nodes can vote, and returns the leader's number. */
    private static int leader(TestCluster cluster) throws Exception {
        ClusterStatus[] seen = new ClusterStatus[1];
        await("a whole cluster")
                .until(() -> {
                    seen[0] = status(cluster, 1);
                    return seen[0].quorum()
                            && seen[0].nodes().stream()
                                    .allMatch(node ->
                                            node.reachable() && !node.role().equals("listener"));
                });
        return Integer.parseInt(Objects.requireNonNull(seen[0].leader()).replace("node", ""));
    }

    private static void signal(String name, List<ProcessHandle> processes) throws Exception {
        assertThat(processes).isNotEmpty();
        for (ProcessHandle each : processes) {
            Tool.run("sh", "-c", "kill -%s %d".formatted(name, each.pid()));
        }
    }

    /** Kills all processes of a node at once, as a power cut does. */
    private static void switchOff(TestCluster cluster, int node) throws Exception {
        signal("STOP", cluster.processes(node, "--module-path"));
        await("the node's end")
                .until(() -> {
                    List<ProcessHandle> left = cluster.processes(node, "--module-path");
                    left.forEach(ProcessHandle::destroyForcibly);
                    return left.isEmpty();
                });
    }

    @Test
    void leaderIsKilledOrHangs_theNextChangeSucceeds() throws Exception {
        String scale = System.getProperty("queztl.test.timeScale", "1");
        try (TestCluster cluster =
                TestCluster.start(3, Map.of("QUEZTL_CLUSTER_TIME_SCALE", scale))) {
            for (int round = 0; round < Integer.getInteger("queztl.test.leaders", 10); round++) {
                int leader = leader(cluster);
                ClusterService survivor = service(cluster, leader % 3 + 1);
                survivor.token(MINUTE);
                List<ProcessHandle> daemon = cluster.processes(leader, "daemon");
                boolean hangs = round % 2 == 1;
                signal(hangs ? "STOP" : "KILL", daemon);

                long begun = System.nanoTime();
                assertThat(survivor.token(MINUTE).reveal()).startsWith("queztl1.");
                System.out.printf(
                        "the leader %s: the next change took %d ms at time scale %s%n",
                        hangs ? "hangs" : "is killed",
                        (System.nanoTime() - begun) / 1_000_000,
                        scale);

                if (hangs) {
                    signal("CONT", daemon);
                }
                await("the old leader's return").until(() -> status(cluster, leader).quorum());
            }
        }
    }

    @Test
    void leaderIsPausedForOverAMinute_itVotesAgainAfterwards() throws Exception {
        try (TestCluster cluster = TestCluster.start(3)) {
            int paused = leader(cluster);
            List<ProcessHandle> daemon = cluster.processes(paused, "daemon");
            signal("STOP", daemon);
            Thread.sleep(MINUTE.plusSeconds(5));
            signal("CONT", daemon);
            leader(cluster);

            switchOff(cluster, paused % 3 + 1);

            await("a quorum with the node that was paused")
                    .until(() -> status(cluster, paused).quorum());
            cluster.node(paused).done("cluster", "token");
            assertThat(cluster.processes(paused, "daemon")).isEqualTo(daemon);
        }
    }

    @Test
    void twoOfThreeAreLost_theVmRunsOn_changesAreRefused_andRecoverBringsTheClusterBack()
            throws Exception {
        try (TestCluster cluster = TestCluster.start(3)) {
            OwnFolders survivor = cluster.node(3);
            survivor.done("run", "-d", "--name=kept", "--node=node3", "--agent", "-m", "128M");
            survivor.done("exec", "kept", "sh", "-c", "echo before >/tmp/mark");
            survivor.done("network", "create", "backend");
            switchOff(cluster, 1);
            switchOff(cluster, 2);

            survivor.refused(14, "no quorum", "cluster", "token");
            survivor.refused(14, "no quorum", "run", "-d", "--name=refused", "-m", "128M");
            assertThat(survivor.done("exec", "kept", "cat", "/tmp/mark")).isEqualTo("before\n");
            Queztl.Result status = survivor.run("cluster", "status");
            assertThat(status.status()).isZero();
            assertThat(status.out())
                    .containsPattern("node1 .* unreachable")
                    .containsPattern("node3 .* 1\n");
            assertThat(status.err()).contains("no quorum");

            assertThat(survivor.done("cluster", "recover"))
                    .contains("recovered from node 'node3'", "node1, node2");
            survivor.done("cluster", "leave", "--force", "node1");

            // One lost node returns as a member; the other learns that it was removed.
            cluster.node(1).run("cluster", "status");
            await("node1 to learn of its removal").until(() -> !MemberFile.exists(cluster.home(1)));
            await("node2 to follow").until(() -> "node3".equals(status(cluster, 2).leader()));
            assertThat(cluster.node(2).done("network", "ls", "-q")).contains("backend");
            assertThat(cluster.node(2).done("ps", "-a", "-q")).isEqualTo("kept\n");
            cluster.node(2)
                    .refused(12, "has VMs of the cluster (kept)", "cluster", "leave", "node3");
            cluster.node(2).done("migrate", "kept", "node2");
            assertThat(survivor.done("exec", "kept", "cat", "/tmp/mark")).isEqualTo("before\n");
        }
    }
}
