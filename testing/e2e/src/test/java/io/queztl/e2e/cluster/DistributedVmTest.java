package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.process.QueztlProgram;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** One guest on several members of a cluster. */
@Timeout(1800)
class DistributedVmTest extends ClusterFixture {
    private static final String NODE_PROCESS = "-D" + QueztlProgram.VM_NODE + "=true";

    /** Prints the CPU that a command has run on, for each CPU. */
    static final String ON_EVERY_CPU =
            "for c in $(seq 0 $(($(nproc) - 1))); do taskset -c $c cut -d' ' -f39 /proc/self/stat; done";

    static final String TROUBLE = "dmesg | grep -E 'BUG| stall|lockup|WARNING|unstable'; true";

    @TempDir Path folder = Path.of("");

    private String sh(String vm, String line) throws Exception {
        return node(1).done("exec", vm, "sh", "-c", line);
    }

    private List<ProcessHandle> otherNodes() {
        return IntStream.rangeClosed(1, cluster().size())
                .boxed()
                .flatMap(each -> cluster().processes(each, NODE_PROCESS).stream())
                .toList();
    }

    private void killNode(String vm) throws Exception {
        otherNodes().getFirst().destroyForcibly();
        await("the end on all nodes")
                .until(() -> otherNodes().isEmpty() && !node(1).done("ps", "-q").contains(vm));
    }

    @Test
    void twoNodes_runOneLinux_untilOneIsKilled() throws Exception {
        node(1).done("run", "-d", "--name", "big", "--nodes", "2", "-c", "2", "-m", "256M");
        await("the boot").until(() -> node(1).run("exec", "big", "true").status() == 0);
        String pipe = "; taskset -c 1 seq 50000 | taskset -c 0 md5sum; ";
        assertThat(sh("big", ON_EVERY_CPU + pipe + TROUBLE))
                .isEqualTo("0\n1\nc1d4ba52c72ac7bcc71ff2d6c083e684  -\n");
        killNode("big");
        assertThat(node(1).done("ps", "-a")).contains("status 4");
    }

    @Test
    @LongTest
    void twoNodesOfTwoVcpus_runOneLinux_untilOneIsKilled() throws Exception {
        node(1).done("run", "-d", "--name", "big", "--nodes", "2", "-c", "4", "-m", "256M");
        await("the boot").until(() -> node(1).run("exec", "big", "true").status() == 0);
        assertThat(
                        sh(
                                "big",
                                ON_EVERY_CPU
                                        + "; cat /sys/devices/system/node/node*/cpulist; taskset -c 3 seq 50000 | taskset -c 0 md5sum; "
                                        + TROUBLE))
                .isEqualTo("0\n1\n2\n3\n0-1\n2-3\nc1d4ba52c72ac7bcc71ff2d6c083e684  -\n");
        // The program's pages follow it from node to node.
        assertThat(
                        sh(
                                "big",
                                "awk 'BEGIN { for (i = 0; i < 1000000; i++) a[i % 999] += 2; for (k in a) s += a[k]; print s }' & for cpu in 3 0 2 1 3; do taskset -pc $cpu $! >/dev/null 2>&1; sleep 0.3; done; wait"))
                .isEqualTo("2000000\n");
        sh(
                "big",
                "taskset -c 0 sh -c 'while sleep 0.1; do taskset -c 3 true; done' >/dev/null 2>&1 &");
        assertThat(node(2).done("top", "big", "-d", "1"))
                .containsPattern("(?m)^node\\d +2 +\\d+ +\\d+")
                .containsPattern("(?m)^0x\\w+ +\\d+ +2 .*  [a-z_][\\w.]+$");
        killNode("big");
        assertThat(node(1).done("ps", "-a")).contains("status 4");
    }

    @Test
    @LongTest
    void killedNode_leavesTheDiskConsistent_andTheSnapshotRestores() throws Exception {
        Path disk = folder.resolve("disk.raw");
        assertThat(
                        new ProcessBuilder("mke2fs", "-q", "-t", "ext4", disk.toString(), "64M")
                                .inheritIO()
                                .start()
                                .waitFor())
                .isZero();
        node(1).done(
                        "run",
                        "-d",
                        "--name",
                        "big",
                        "--nodes",
                        "3",
                        "--net",
                        "user",
                        "--disk",
                        disk + ",format=raw");
        String sum =
                sh(
                        "big",
                        "mkdir /d; mount /dev/vda /d; taskset -c 2 head -c 8000000 /dev/urandom >/d/kept; sync; echo 3 >/proc/sys/vm/drop_caches; taskset -c 1 md5sum /d/kept");
        sh(
                "big",
                "taskset -c 2 sh -c 'while :; do cp /d/kept /d/copy; mv /d/copy /d/moved; sync; done' >/dev/null 2>&1 &");
        node(1).done("snapshot", "big", "spread");
        try {
            killNode("big");
            assertThat(
                            new ProcessBuilder(
                                            "e2fsck", "-E", "journal_only", "-p", disk.toString())
                                    .inheritIO()
                                    .start()
                                    .waitFor())
                    .isZero();
            assertThat(
                            new ProcessBuilder("e2fsck", "-fn", disk.toString())
                                    .inheritIO()
                                    .start()
                                    .waitFor())
                    .isZero();
            for (String nodes : List.of("3", "1")) {
                node(1).done("restore", "-d", "--name", "again", "--nodes", nodes, "spread");
                assertThat(otherNodes()).hasSize(Integer.parseInt(nodes) - 1);
                assertThat(
                                sh(
                                        "again",
                                        "echo 3 >/proc/sys/vm/drop_caches; taskset -c 1 md5sum /d/kept; "
                                                + TROUBLE))
                        .isEqualTo(sum);
                node(1).done("rm", "-f", "again");
                await("the end on all nodes").until(() -> otherNodes().isEmpty());
            }
        } finally {
            node(1).done("snapshot", "rm", "spread");
        }
    }

    /** A node may use its share of 256 MiB, and 128 MiB for the others' pages. */
    @Test
    @LongTest
    void guest_fillsMoreMemoryThanANodeMayUse() throws Exception {
        node(1).done(
                        "run",
                        "-d",
                        "--name",
                        "big",
                        "--nodes",
                        "3",
                        "-m",
                        "768M",
                        "--transport",
                        "tcp");
        String sums =
                sh(
                        "big",
                        "mkdir /m; mount -t tmpfs -o size=600m m /m; cd /m; head -c 1000000 /dev/urandom >seed; all() { for i in $(seq 500); do echo $i; cat seed; done; }; taskset -p -c 1 $$ >/dev/null; all | tee data | md5sum; taskset -c 2 md5sum <data");
        assertThat(sums.lines().distinct()).hasSize(1);
        for (ProcessHandle each : otherNodes()) {
            assertThat(sharedKib(each)).isLessThan((256 + 128 + 8) << 10);
        }
    }

    private static long sharedKib(ProcessHandle process) throws IOException {
        String status = Files.readString(Path.of("/proc/%d/status".formatted(process.pid())));
        return Long.parseLong(status.replaceFirst("(?s).*RssShmem:\\s*(\\d+).*", "$1"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"tcp", "posix"})
    @LongTest
    void ucx_carriesAGuest(String ucxTransport) throws Exception {
        Prerequisites.require(
                Files.exists(Path.of("/usr/lib/x86_64-linux-gnu/libucp.so.0")),
                "libucx0 is not installed");
        try (TestCluster own =
                TestCluster.start(
                        2,
                        Map.of(
                                "UCX_TLS",
                                ucxTransport,
                                "UCX_NET_DEVICES",
                                ucxTransport.equals("tcp") ? "lo" : "all"))) {
            assertThat(
                            own.node(1)
                                    .done(
                                            "run",
                                            "--nodes",
                                            "2",
                                            "--transport",
                                            "ucx",
                                            "--exec",
                                            ON_EVERY_CPU))
                    .isEqualTo("0\n1\n");
        }
    }

    @Test
    @LongTest
    void drainOfAnyOfItsNodes_namesTheVm() throws Exception {
        node(1).done("run", "-d", "--name", "big", "--nodes", "3");
        try {
            await("one vCPU on each node")
                    .until(() ->
                            node(1).done("cluster", "status")
                                            .lines()
                                            .filter(line -> line.matches("node.* 1/\\d+ .*"))
                                            .count()
                                    == 3);
            for (String node : List.of("node1", "node2", "node3")) {
                try {
                    node(1).refused(12, "big stays on " + node, "cluster", "drain", node);
                } finally {
                    node(1).done("cluster", "drain", "--undo", node);
                }
            }
        } finally {
            node(1).done("rm", "-f", "big");
        }
        await("the end on all nodes").until(() -> otherNodes().isEmpty());
        node(1).done("cluster", "drain", "node2");
        node(1).done("cluster", "drain", "--undo", "node2");
    }

    @Test
    @LongTest
    void moreNodesThanMembers_areRefused() throws Exception {
        node(1).refused(
                        12,
                        "the VM needs 4 nodes, and the cluster has 3 for it",
                        "run",
                        "--nodes",
                        "4",
                        "--exec",
                        "true");
    }
}
