package io.queztl.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.cluster.ClusterFixture;
import io.queztl.e2e.cluster.CountingVm;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.node.LocalNode;
import io.queztl.store.volume.VolumeStore;
import io.queztl.testkit.LongTest;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Disk volumes that are files of a node. */
class DiskVolumeTest extends ClusterFixture {
    private static final String SIZE = "busybox df -m /etc | busybox awk '/vd/ { print $2 }'";

    private String shell(String script) throws Exception {
        return node(1).done("exec", "db", "sh", "-c", script);
    }

    private void awaitVolumeOnlyOn(int node) throws Exception {
        await("one copy of the volume")
                .until(() -> VolumeStore.of(cluster().home(3 - node)).find("etc") == null);
        assertThat(VolumeStore.of(cluster().home(node)).get("etc").labels())
                .containsEntry("k", "v");
    }

    @Test
    @WhenChanged({"cluster.content", "images.ext4", "store.volume"})
    void volume_isFilledMigratedAndEnlarged() throws Exception {
        String image = CountingVm.storeImage(cluster().home(1));
        node(1).done("volume", "create", "--disk", "--size", "64M", "--label", "k=v", "etc");
        node(1).done(
                        "run",
                        "-d",
                        "--name",
                        "db",
                        "-m",
                        "160M",
                        "-v",
                        "etc:/etc",
                        image,
                        "sleep",
                        "9999");
        assertThat(shell("echo one >/etc/kept; ls /etc"))
                .contains("passwd")
                .doesNotContain("lost+found");
        node(1).refused(12, "while a running VM uses it", "volume", "resize", "etc", "1G");

        node(1).done("migrate", "db", "node2");
        awaitVolumeOnlyOn(2);
        assertThat(Integer.parseInt(shell("echo two >>/etc/kept; busybox sync; " + SIZE).strip()))
                .isBetween(40, 64);
        node(2).done("stop", "--force", "db");
        node(2).done("volume", "resize", "etc", "1G");
        node(2).done("migrate", "db", "node1");
        awaitVolumeOnlyOn(1);
        node(1).done("start", "db");

        List<String> lines = shell("cat /etc/kept; " + SIZE).lines().toList();
        assertThat(lines).startsWith("one", "two").hasSize(3);
        assertThat(Integer.parseInt(lines.getLast())).isBetween(900, 1024);
        LocalNode owner = new LocalNode(cluster().home(1));
        assertThat(owner.volumes().users("etc")).containsExactly("db");
        owner.remove("db", true);
        owner.volumes().remove("etc");
    }

    @Test
    @LongTest
    void volume_servesOneWriter_andIsCopiedByAFork() throws Exception {
        String image = CountingVm.storeImage(cluster().home(1));
        node(1).done("volume", "create", "--disk", "data");
        assertThat(
                        node(1).done(
                                        "run",
                                        "-v",
                                        "data:/bin/x:nocopy",
                                        "--exec",
                                        "echo stock >/bin/x/file; ls /bin/x"))
                .isEqualTo("file\n");
        node(1).done(
                        "run",
                        "-d",
                        "--name",
                        "db",
                        "-m",
                        "160M",
                        "-v",
                        "data:/data",
                        image,
                        "sleep",
                        "9999");

        Queztl.Result second = node(1).run("run", "-v", "data:/data:ro", image, "true");
        assertThat(second.status()).isNotZero();
        assertThat(second.err()).contains("disk volume 'data' is in use by VM 'db'");
        String fork = node(1).done("fork", "db").strip();
        assertThat(node(1).done("exec", fork, "sh", "-c", "echo fork >>/data/file; cat /data/file"))
                .isEqualTo("stock\nfork\n");
        node(1).done("update", fork, "--remove-volume", "/data");
        node(1).done("update", fork, "--add-volume", fork + "-data:/again");
        assertThat(node(1).done("exec", fork, "cat", "/again/file")).isEqualTo("stock\nfork\n");
        String snapshot = node(1).done("snapshot", "db", "of-db").strip();
        node(1).refused(
                        12,
                        "disk volume 'data' is not rolled back",
                        "restore",
                        "--into",
                        "db",
                        "of-db");
        node(1).done("snapshot", "rm", snapshot);
        shell("echo image >>/data/file");
        node(1).done("stop", "db");
        node(1).done("rm", "db");

        // Both guests have left a file system that needs no recovery.
        node(1).done(
                        "run",
                        "-d",
                        "--name",
                        "db",
                        "-m",
                        "160M",
                        "-v",
                        "data:/data:ro",
                        image,
                        "sleep",
                        "9999");
        node(1).done("migrate", "db", "node3");
        assertThat(shell("cat /data/file; echo 2>/dev/null >/dev/vdb || echo read-only"))
                .isEqualTo("stock\nimage\nread-only\n");
        node(1).done("rm", "-f", "db");
        assertThat(node(3).done("volume", "prune", "-f")).contains("data");
    }
}
