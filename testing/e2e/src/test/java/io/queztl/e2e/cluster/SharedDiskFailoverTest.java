package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.FileTrees;
import io.queztl.e2e.support.Tool;
import io.queztl.images.disk.Images;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.TestCeph;
import java.nio.file.Path;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Failovers of VMs whose disks every node can reach, so that no checkpoint has their data. */
@LongTest
class SharedDiskFailoverTest {
    @Test
    void rootAndVolumeOnRbd_keepAllThatWasSynced_alsoAfterARecovery(@TempDir Path folder)
            throws Exception {
        try (TestCeph ceph = TestCeph.start(folder.resolve("ceph"));
                FailingCluster cluster = new FailingCluster(ceph.environment())) {
            cluster.on(1).done("cluster", "config", "storage", "rbd:" + TestCeph.POOL);
            cluster.on(1).done("volume", "create", "--disk", "--size", "64M", "data");
            cluster.run("db", 3, "-v", "data:/data");
            cluster.awaitCheckpoint(3, "db");
            append(cluster, 3, "first");
            cluster.freeze(3);
            int second = cluster.awaitRunning("db", 1, 2);
            cluster.thaw(3);
            cluster.awaitAside(3, "db");
            assertThat(read(cluster, second)).isEqualTo("first\nfirst\n");

            cluster.awaitCheckpoint(second, "db");
            append(cluster, second, "second");
            int last = 3 - second;
            cluster.kill(second);
            cluster.kill(3);
            cluster.on(last).done("cluster", "recover");
            cluster.awaitRunning("db", last);
            assertThat(read(cluster, last)).isEqualTo("first\nsecond\nfirst\nsecond\n");
        }
    }

    @Test
    void missingFolder_keepsItsRootDisk_fromWhichAnOrderRebuildsTheVm(@TempDir Path folder)
            throws Exception {
        try (TestCeph ceph = TestCeph.start(folder.resolve("ceph"));
                FailingCluster cluster = new FailingCluster(ceph.environment())) {
            cluster.on(1).done("cluster", "config", "storage", "rbd:" + TestCeph.POOL);
            String image = CountingVm.storeImage(cluster.nodes.home(3));
            cluster.on(3)
                    .done(
                            "run",
                            "-d",
                            "--node=node3",
                            "--name=db",
                            "-m",
                            "128M",
                            image,
                            "busybox",
                            "sleep",
                            "9999");
            cluster.shell(3, "db", "echo first >/log; busybox sync");
            Path vm = Objects.requireNonNull(cluster.stored(3, "db")).folder();

            cluster.kill(3);
            FileTrees.deleteQuietly(vm);
            cluster.heal();

            cluster.nodes.await(
                    "the report", () -> cluster.on(1).done("inspect", "db").contains("is missing"));
            cluster.on(1).done("cluster", "failover", "db");
            cluster.on(1).done("start", "db");
            int second = cluster.awaitRunning("db", 1, 2, 3);
            cluster.shell(second, "db", "echo second >>/log; busybox sync");

            // A node that only hangs still has the lock of the disk.
            cluster.freeze(second);
            int other = second % 3 + 1;
            cluster.nodes.await(
                    "the silence",
                    () -> cluster.on(other).done("cluster", "status").contains("unreachable"));
            cluster.on(other).done("cluster", "failover", "db");
            cluster.on(other).done("start", "db");
            cluster.thaw(second);
            cluster.awaitAside(second, "db");
            assertThat(cluster.shell(second, "db", "busybox cat /log"))
                    .isEqualTo("first\nsecond\n");
        }
    }

    private static void append(FailingCluster cluster, int node, String line) throws Exception {
        cluster.shell(
                node,
                "db",
                "echo %1$s >>/log; echo %1$s >>/data/log; busybox sync".formatted(line));
    }

    private static String read(FailingCluster cluster, int node) throws Exception {
        return cluster.shell(node, "db", "busybox cat /log /data/log");
    }

    @Test
    void unfencedDiskOnNbd_keepsAllThatWasSynced(@TempDir Path folder) throws Exception {
        Path file = folder.resolve("shared.raw");
        Images.createRaw(file, 8 << 20);
        String port = Integer.toString(Tool.freePort());
        Process server =
                new ProcessBuilder(
                                "qemu-nbd",
                                "-b",
                                "127.0.0.1",
                                "-p",
                                port,
                                "-f",
                                "raw",
                                "--persistent",
                                "--shared=2",
                                file.toString())
                        .redirectErrorStream(true)
                        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                        .start();
        try (FailingCluster cluster = new FailingCluster()) {
            cluster.on(3)
                    .done(
                            "run",
                            "-d",
                            "--ha=unfenced",
                            "--name=db",
                            "--node=node3",
                            "-m",
                            "128M",
                            "--agent",
                            "--disk",
                            "nbd://127.0.0.1:" + port);
            cluster.awaitCheckpoint(3, "db");
            cluster.shell(3, "db", "echo kept | dd of=/dev/vda conv=fsync 2>/dev/null");
            cluster.kill(3);
            int node = cluster.awaitRunning("db", 1, 2);
            assertThat(cluster.shell(node, "db", "head -n 1 /dev/vda")).isEqualTo("kept\n");
        } finally {
            server.destroy();
        }
    }
}
