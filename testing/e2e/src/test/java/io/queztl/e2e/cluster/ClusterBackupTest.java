package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.Node;
import io.queztl.api.StopOptions;
import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.BackupService;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.e2e.support.Tool;
import io.queztl.node.Nodes;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Backups through any member, and of the cluster itself. */
class ClusterBackupTest extends ClusterFixture {
    @TempDir Path folder = Path.of("");

    private Node member(int number) {
        return Nodes.of(cluster().home(number));
    }

    @Test
    void schedule_followsItsVm_whichIsRestoredOnAnotherNode() throws Exception {
        BackupPlace place = new BackupPlace(folder.toString(), Map.of());
        BackupService backups = member(3).backups();
        node(1).done(
                        "run",
                        "-d",
                        "--name",
                        "db",
                        "-m",
                        "160M",
                        "--node",
                        "node1",
                        CountingVm.storeImage(cluster().home(1)),
                        "sleep",
                        "9999");
        member(1).stop("db", StopOptions.FORCE);
        node(3).done(
                        "backup",
                        "schedule",
                        "db",
                        "--to",
                        folder.toString(),
                        "--every",
                        "1s",
                        "--keep-last",
                        "1");
        cluster().await("a backup", () -> backups.schedules(true).getFirst().succeeded() != null);
        node(1).done("migrate", "db", "node2");
        Instant moved = Instant.now();
        cluster()
                .await(
                        "a backup on the new node",
                        () ->
                                member(2).backups().schedules(false).getFirst().succeeded()
                                                instanceof Instant last
                                        && last.isAfter(moved));
        backups.schedule("db", null);
        cluster().await("the retention", () -> backups.list(place).size() == 1);
        assertThat(backups.schedules(true)).isEmpty();

        BackupInfo backup = backups.create("db", place, false, _ -> {});
        assertThat(backup.addedBytes()).isLessThan(1 << 20);
        backups.restore(backup.name(), place, "copy", _ -> {});
        assertThat(member(1).get("copy").node()).isEqualTo("node3");
    }

    @Test
    void configuration_isRestored() throws Exception {
        Node node = member(1);
        node.cluster().configure("rebalance-moves", "7");
        node.cluster().label("node2", Map.of("rack", "b"), List.of());
        String subnet = node.networks().create(NetworkRequest.named("saved")).subnet();
        node(1).done(
                        "group",
                        "create",
                        "saved",
                        "-m",
                        "128M",
                        "-p",
                        Tool.freePort() + ":80",
                        CountingVm.storeImage(cluster().home(1)),
                        "sh",
                        "-c",
                        WebLoad.SERVER);
        List<String> ports = node.groups().get("saved").ports();
        try {
            String backup =
                    node(2).done("backup", "create", "--cluster", "--to", folder.toString())
                            .strip();
            forget(node);
            node(1).done("backup", "restore", backup, "--from", folder.toString());
            assertThat(node.cluster().setting("rebalance-moves").value()).isEqualTo("7");
            assertThat(node.cluster().label("node2", Map.of(), List.of()))
                    .containsEntry("rack", "b");
            assertThat(node.networks().get("saved").subnet()).isEqualTo(subnet);
            assertThat(node.groups().get("saved").ports()).isEqualTo(ports);
        } finally {
            forget(node);
        }
    }

    private void forget(Node node) throws Exception {
        node.cluster().configure("rebalance-moves", null);
        node.cluster().label("node2", Map.of(), List.of("rack"));
        node.networks().remove("saved");
        node(1).done("group", "rm", "saved");
    }
}
