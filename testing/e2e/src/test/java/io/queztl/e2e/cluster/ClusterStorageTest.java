package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.DeviceSet;
import io.queztl.api.Node;
import io.queztl.api.StopOptions;
import io.queztl.api.VmUpdate;
import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.BackupService;
import io.queztl.base.files.FileTrees;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.Ceph;
import io.queztl.images.disk.RbdName;
import io.queztl.node.LocalNode;
import io.queztl.node.Nodes;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.TestCeph;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Root disks and disk volumes on a real Ceph, by the cluster's setting {@code storage}. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ClusterStorageTest {
    private static final String STORAGE = "rbd:" + TestCeph.POOL;

    private TestCeph ceph;
    private TestCluster cluster;
    private String image;

    @BeforeAll
    void start(@TempDir Path folder) throws Exception {
        ceph = TestCeph.start(folder.resolve("ceph"));
        cluster = TestCluster.start(2, ceph.environment());
        image = CountingVm.storeImage(cluster.home(1));
        storage(STORAGE);
    }

    @AfterAll
    void stop() {
        try (TestCeph _ = ceph;
                TestCluster _ = cluster) {
            // Either is null if it has not started.
        }
    }

    private void storage(String value) throws Exception {
        cluster.node(1).done("cluster", "config", "storage", value);
    }

    private List<String> images(String kind) throws IOException {
        return new Ceph(ceph.environment())
                .list(RbdName.parsePool(STORAGE)).stream()
                        .filter(name -> name.startsWith("queztl-" + kind))
                        .toList();
    }

    private String[] run(String name, String... options) {
        return Stream.of(
                        List.of("run", "-d", "-m", "160M", "--name", name, "--node", "node1"),
                        List.of(options),
                        List.of(image, "sleep", "9999"))
                .flatMap(List::stream)
                .toArray(String[]::new);
    }

    private String shell(String script) throws Exception {
        return cluster.node(1).done("exec", "db", "sh", "-c", script);
    }

    /** Kills the first node's daemon at a step of a new VM's root disk. */
    private void interruptAt(String step) throws Exception {
        Path hold = Files.createFile(cluster.checkpoints().resolve(step));
        Process command = cluster.node(1).builder(run("killed")).redirectErrorStream(true).start();
        cluster.await(
                step,
                () -> !command.isAlive() || Files.exists(hold.resolveSibling(step + ".reached")));
        if (!command.isAlive()) {
            throw new AssertionError(
                    new String(command.getInputStream().readAllBytes(), StandardCharsets.UTF_8));
        }
        cluster.killDaemon(1);
        Files.delete(hold);
        assertThat(command.waitFor()).isNotZero();
    }

    @Test
    void disks_stayInCeph_andNothingLeaks(@TempDir Path backups) throws Exception {
        OwnFolders first = cluster.node(1);
        OwnFolders second = cluster.node(2);
        second.done("volume", "create", "--disk", "--size", "64M", "etc");
        interruptAt("storage-filling");
        interruptAt("storage-cloned");
        first.done(run("db", "-v", "etc:/etc"));
        cluster.await(
                "no image of the killed daemons",
                () -> images("base").size() == 1 && images("root").size() == 1);
        List<String> base = images("base");
        shell("echo root >/kept; echo volume >/etc/kept; busybox sync");
        first.refused(12, "is in use by", "volume", "resize", "etc", "1G");
        second.refused(12, "in use by db", "volume", "rm", "etc");
        String fork = first.done("fork", "db").strip();
        assertThat(
                        first.done(
                                "exec",
                                fork,
                                "sh",
                                "-c",
                                "echo 3 >/proc/sys/vm/drop_caches; cat /kept /etc/kept; echo fork >/etc/kept; busybox sync"))
                .isEqualTo("root\nvolume\n");
        first.done("rm", "-f", fork);

        first.done("migrate", "db", "node2");
        assertThat(shell("echo moved >>/kept; busybox sync; cat /kept")).isEqualTo("root\nmoved\n");
        BackupPlace place = new BackupPlace(backups.toString(), Map.of());
        BackupService service = new LocalNode(cluster.home(1)).backups();
        BackupInfo running = service.create("db", place, false, _ -> {});
        second.done("stop", "--force", "db");
        BackupInfo stopped = service.create("db", place, false, _ -> {});
        assertThat(stopped.bytes()).isGreaterThan(running.bytes() - (1 << 20));
        assertThat(stopped.addedBytes()).isLessThan(1 << 20);
        first.done("volume", "resize", "etc", "1G");
        // What a node has after a failover: the definition, and neither the image nor its metadata.
        Path folder = VmStore.of(cluster.home(2)).get("db").folder();
        assertThat(RootDisk.hasDisk(folder)).isFalse();
        assertThat(new LocalNode(cluster.home(2)).images().list())
                .noneMatch(each -> each.toString().contains(image));
        FileTrees.deleteQuietly(folder.resolve("image"));
        second.done("start", "db");

        List<String> lines =
                shell("cat /kept /etc/kept; busybox df -m /etc | busybox awk '/vd/ { print $2 }'")
                        .lines()
                        .toList();
        assertThat(lines).startsWith("root", "moved", "volume").hasSize(4);
        assertThat(Integer.parseInt(lines.getLast())).isBetween(900, 1024);
        first.done("rm", "-f", "db");
        assertThat(first.done("volume", "prune", "-f")).contains("etc");
        assertThat(VolumeStore.of(cluster.home(2)).list()).isEmpty();
        cluster.await("only the base", () -> images("").equals(base));

        service.restore(running.name(), place, null, _ -> {});
        first.done("start", "db");
        assertThat(shell("cat /kept /etc/kept")).isEqualTo("root\nmoved\nvolume\n");

        // A restored VM has a local root disk.
        shell("echo local >>/kept; busybox sync");
        Node node = Nodes.of(cluster.home(1));
        VmUpdate move = VmUpdate.NONE.withStorage(STORAGE);
        assertThatThrownBy(() -> node.update("db", move)).hasMessageContaining("stop it first");
        node.stop("db", StopOptions.FORCE);
        second.done("update", "--storage", STORAGE, "db");
        assertThat(RootDisk.hasDisk(VmStore.of(cluster.home(1)).get("db").folder())).isFalse();
        assertThat(images("root")).hasSize(1);
        node.start("db", _ -> {});
        first.done("volume", "create", "--disk", "--size", "32M", "late");
        node.update("db", VmUpdate.NONE.adding(DeviceSet.NONE.withVolumes("late:/late")));
        first.done("migrate", "db", "node2");
        assertThat(shell("cat /kept; busybox grep -c /late /proc/mounts"))
                .isEqualTo("root\nmoved\nlocal\n1\n");
        node.update("db", VmUpdate.NONE.removing(DeviceSet.NONE.withVolumes("late")));
        first.done("volume", "rm", "late");
        first.done("rm", "-f", "db");
        cluster.await("no root", () -> images("root").isEmpty());
        first.done("volume", "rm", "etc");
    }

    @Test
    @LongTest
    void failuresOfCeph_areNamed_andLeaveNothing() throws Exception {
        OwnFolders node = cluster.node(1);
        String[] create = {"volume", "create", "--disk", "--size", "32M", "failed"};
        try {
            storage("rbd:missing");
            node.refused(4, "Ceph has no pool 'missing'", run("failed"));
            storage(STORAGE + ":id=nobody");
            node.refused(4, "client.nobody", create);
        } finally {
            storage(STORAGE);
        }
        ceph.stopMonitor();
        try {
            node.refused(4, "ceph status", create);
        } finally {
            ceph.continueMonitor();
        }
        ceph.setFull(true);
        try {
            node.refused(4, "pool 'vms' is full", create);
        } finally {
            ceph.setFull(false);
        }

        assertThat(node.done("volume", "ls", "-q") + node.done("ps", "-a", "-q")).isEmpty();
        cluster.await("no image of the volume", () -> images("volume").isEmpty());
    }
}
