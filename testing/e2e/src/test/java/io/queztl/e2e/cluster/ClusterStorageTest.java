package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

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
import io.queztl.limits.Evidence;
import io.queztl.node.LocalNode;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.TestCeph;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Root disks and disk volumes on a real Ceph, by the cluster's setting {@code storage}. */
class ClusterStorageTest extends ClusterFixture {
    private static final String STORAGE = "rbd:" + TestCeph.POOL;

    /** The cluster remembers its base images, so all tests need the same Ceph. */
    @AutoClose private static @Nullable TestCeph server;

    private TestCeph ceph;
    private TestCluster cluster;
    private String image;

    @BeforeEach
    void useCeph() throws Exception {
        if (server == null) {
            server = TestCeph.start(cluster().cephFolder());
        }
        ceph = server;
        cluster = cluster().with(ceph.environment());
        image = CountingVm.storeImage(cluster.home(2), "stored:1");
        storage(STORAGE);
    }

    private void storage(String value) throws Exception {
        api(1).cluster().configure("storage", value);
    }

    private List<String> images(String kind) throws IOException {
        return new Ceph(ceph.environment())
                .list(RbdName.parsePool(STORAGE)).stream()
                        .filter(name -> name.startsWith("queztl-" + kind))
                        .toList();
    }

    private String[] run(String name, String... options) {
        return Stream.of(
                        List.of("run", "-d", "-m", "160M", "--name", name, "--node", "node2"),
                        List.of(options),
                        List.of(image, "sleep", "9999"))
                .flatMap(List::stream)
                .toArray(String[]::new);
    }

    private String shell(String script) throws Exception {
        return node(2).done("exec", "db", "sh", "-c", script);
    }

    /** Kills the daemon at a step of a new VM's root disk. Node 2 is rarely the leader. */
    private void interruptAt(String step) throws Exception {
        Path hold = Files.createFile(cluster.checkpoints().resolve(step));
        Path output = Evidence.newFolder().resolve("run.log");
        Process command =
                cluster.node(2)
                        .builder(run("killed"))
                        .redirectErrorStream(true)
                        .redirectOutput(output.toFile())
                        .start();
        await(step)
                .until(() ->
                        !command.isAlive() || Files.exists(hold.resolveSibling(step + ".reached")));
        assertThat(command.isAlive()).as(Files.readString(output)).isTrue();
        cluster.killDaemon(2);
        Files.delete(hold);
        assertThat(command.waitFor()).isNotZero();
    }

    @Test
    @LongTest
    void disks_stayInCeph_andNothingLeaks(@TempDir Path backups) throws Exception {
        OwnFolders first = cluster.node(2);
        OwnFolders second = cluster.node(3);
        second.done("volume", "create", "--disk", "--size", "64M", "etc");
        interruptAt("storage-filling");
        interruptAt("storage-cloned");
        first.done(run("db", "-v", "etc:/etc"));
        await("no image of the killed daemons")
                .until(() -> images("base").size() == 1 && images("root").size() == 1);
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

        cluster.migrate("db", 3);
        assertThat(shell("echo moved >>/kept; busybox sync; cat /kept")).isEqualTo("root\nmoved\n");
        BackupPlace place = new BackupPlace(backups.toString(), Map.of());
        BackupService service = new LocalNode(cluster.home(2)).backups();
        BackupInfo running = service.create("db", place, false, _ -> {});
        second.done("stop", "--force", "db");
        BackupInfo stopped = service.create("db", place, false, _ -> {});
        assertThat(stopped.bytes()).isGreaterThan(running.bytes() - (1 << 20));
        assertThat(stopped.addedBytes()).isLessThan(1 << 20);
        first.done("volume", "resize", "etc", "1G");
        // What a node has after a failover: the definition, and neither the image nor its metadata.
        Path folder = VmStore.of(cluster.home(3)).get("db").folder();
        assertThat(RootDisk.hasDisk(folder)).isFalse();
        assertThat(new LocalNode(cluster.home(3)).images().list())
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
        assertThat(VolumeStore.of(cluster.home(3)).list()).isEmpty();
        await("only the base").until(() -> images("").equals(base));

        service.restore(running.name(), place, null, _ -> {});
        first.done("start", "db");
        assertThat(shell("cat /kept /etc/kept")).isEqualTo("root\nmoved\nvolume\n");

        // A restored VM has a local root disk.
        shell("echo local >>/kept; busybox sync");
        Node node = cluster.api(2);
        VmUpdate move = VmUpdate.NONE.withStorage(STORAGE);
        assertThatThrownBy(() -> node.update("db", move)).hasMessageContaining("stop it first");
        node.stop("db", StopOptions.FORCE);
        second.done("update", "--storage", STORAGE, "db");
        assertThat(RootDisk.hasDisk(VmStore.of(cluster.home(2)).get("db").folder())).isFalse();
        assertThat(images("root")).hasSize(1);
        node.start("db", _ -> {});
        first.done("volume", "create", "--disk", "--size", "32M", "late");
        node.update("db", VmUpdate.NONE.adding(DeviceSet.NONE.withVolumes("late:/late")));
        cluster.migrate("db", 3);
        assertThat(shell("cat /kept; busybox grep -c /late /proc/mounts"))
                .isEqualTo("root\nmoved\nlocal\n1\n");
        node.update("db", VmUpdate.NONE.removing(DeviceSet.NONE.withVolumes("late")));
        first.done("volume", "rm", "late");
        first.done("rm", "-f", "db");
        await("no root").until(() -> images("root").isEmpty());
        first.done("volume", "rm", "etc");
    }

    @Test
    @LongTest
    void failuresOfCeph_areNamed_andLeaveNothing() throws Exception {
        OwnFolders node = cluster.node(2);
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
        await("no image of the volume").until(() -> images("volume").isEmpty());
    }
}
