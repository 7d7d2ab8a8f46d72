package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.json.Json;
import io.queztl.e2e.support.Journey;
import io.queztl.e2e.support.Queztl;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageAccess;
import io.queztl.images.disk.Images;
import io.queztl.store.transfer.ContentStore;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import io.queztl.testkit.LongTest;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code queztl migrate} and {@code queztl cluster drain} between the nodes of a cluster. */
class ClusterMigrationTest extends ClusterFixture {
    @TempDir Path files;

    private Map<?, ?> migrate(int from, String vm, String target) throws Exception {
        return (Map<?, ?>)
                Objects.requireNonNull(
                        Json.parse(node(from).done("migrate", "--json", vm, target)));
    }

    @Test
    @Journey("a cluster that migrates running VMs")
    void runningThenStoppedVm_takesItsDiskAndVolumeAlong() throws Exception {
        CountingVm vm = CountingVm.run(cluster(), "count", 1);
        Instant created = VolumeStore.of(cluster().home(1)).get("count").created();

        Map<?, ?> live = migrate(3, "count", "node2");
        assertThat(Arrays.asList(live.get("source"), live.get("target"), live.get("live")))
                .containsExactly("node1", "node2", true);
        assertThat(vm.awaitOneCopy()).isEqualTo(2);
        vm.verify(0);

        node(2).done("stop", "--force", "count");
        long base = 0;
        for (Path file : ImageAccess.withParts(RootDisk.backing(vm.stored().folder()))) {
            base += ContentStore.allocatedBytes(file);
        }
        long own = ContentStore.allocatedBytes(vm.stored().folder().resolve("root.qcow2"));
        Map<?, ?> back = migrate(2, "count", "node1");
        assertThat(back.get("live")).isEqualTo(false);
        assertThat((Long) back.get("sentBytes"))
                .as("the base is not sent again")
                .isLessThan(own + base / 2);
        assertThat(vm.awaitOneCopy()).isEqualTo(1);
        assertThat(VolumeStore.of(cluster().home(1)).get("count").created())
                .as("what backups identify the volume by")
                .isEqualTo(created);
        node(3).done("start", "count");
        vm.verify(1);
        vm.remove();
    }

    @Test
    @LongTest
    void drain_movesForksPersistentDisksAndFilesOfTheUser() throws Exception {
        String image = CountingVm.storeImage(cluster().home(1));
        Path disk = files.resolve("data.raw");
        Images.createRaw(disk, 8 << 20);
        List<String> run = List.of("run", "-d", "-m", "192M", "--name");
        done(run, "plain", "--node", "node2", image, "sleep", "9999");
        node(1).done("exec", "plain", "sh", "-c", "echo kept >/mark");
        String fork = node(1).done("fork", "plain").strip();
        node(2).done(
                        "run",
                        "-d",
                        "-m",
                        "192M",
                        "--name",
                        "own",
                        "--local",
                        "--persist",
                        "disk",
                        "--disk",
                        disk + ",format=raw",
                        image,
                        "sleep",
                        "9999");
        node(1).done(
                        "exec",
                        "own",
                        "sh",
                        "-c",
                        "echo kept >/mark; echo kept >/dev/vdb; busybox sync");
        node(2).done(
                        "run",
                        "-d",
                        "-m",
                        "192M",
                        "--name",
                        "tied",
                        "-v",
                        files + ":/files",
                        image,
                        "sleep",
                        "9999");

        try {
            Queztl.Result drain = node(3).run("cluster", "drain", "node2");
            assertThat(drain.err()).contains("tied stays on node2", "--shared " + files);
            assertThat(drain.out().lines())
                    .as(drain.toString())
                    .hasSize(3)
                    .allMatch(line -> line.contains(" migrated from node2 to node"));
            assertThat(drain.status()).isEqualTo(12);
            node(1).refused(12, "node 'node2' is drained", "migrate", "--check", "plain", "node2");
            assertThat(node(1).done("cluster", "drain", "node2", "--shared", files.toString()))
                    .endsWith("node2 is drained\n");
            await("an empty node").until(() -> VmStore.of(cluster().home(2)).folders().isEmpty());
            assertThat(RootDisk.persistentFile("disk", cluster().home(2))).doesNotExist();
        } finally {
            node(1).done("cluster", "drain", "--undo", "node2");
        }

        for (String vm : List.of("plain", fork, "own")) {
            node(1).done("migrate", vm, "node2");
            node(1).done("exec", vm, "busybox", "sync");
            node(1).done("stop", "--force", vm);
            node(1).done("migrate", vm, "node3");
            node(1).done("start", vm);
            assertThat(node(1).done("exec", vm, "cat", "/mark")).as(vm).isEqualTo("kept\n");
        }
        assertThat(node(1).done("exec", "own", "head", "-c", "5", "/dev/vdb")).isEqualTo("kept\n");
        assertThat(node(1).done("exec", "tied", "ls", "/files")).isEqualTo("data.raw\n");
    }

    private void done(List<String> start, String... rest) throws Exception {
        node(1).done(Stream.concat(start.stream(), Stream.of(rest)).toArray(String[]::new));
    }
}
