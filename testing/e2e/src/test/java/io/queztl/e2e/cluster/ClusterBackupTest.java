package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.api.Node;
import io.queztl.api.StopOptions;
import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.BackupService;
import io.queztl.api.backup.ScheduleInfo;
import io.queztl.api.backup.ScheduleRequest;
import io.queztl.api.backup.VmSelection;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.base.Secret;
import io.queztl.e2e.support.Tool;
import io.queztl.limits.Ports;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Backups through any member, and of the cluster itself. */
class ClusterBackupTest extends ClusterFixture {
    @TempDir Path folder = Path.of("");

    @Test
    void schedule_followsItsVm_whichIsRestoredOnAnotherNode() throws Exception {
        BackupPlace place = new BackupPlace(folder.toString(), Map.of());
        BackupService backups = api(3).backups();
        node(1).done(
                        "run",
                        "-d",
                        "--name",
                        "db",
                        "-m",
                        "160M",
                        "--node",
                        "node1",
                        "-p",
                        "0.0.0.0:" + Ports.reserve() + ":80",
                        CountingVm.storeImage(cluster().home(1)),
                        "sleep",
                        "9999");
        api(1).stop("db", StopOptions.FORCE);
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
        await("a backup").until(() -> backups.schedules(true).getFirst().succeeded() != null);
        cluster().migrate("db", 2);
        Instant moved = Instant.now();
        await("a backup on the new node")
                .until(() ->
                        api(2).backups().schedules(false).getFirst().succeeded()
                                        instanceof Instant last
                                && last.isAfter(moved));
        await("the retention").until(() -> backups.list(place).size() == 1);
        backups.removeSchedules(VmSelection.of("db"), null, _ -> {});
        assertThat(backups.schedules(true)).isEmpty();

        BackupInfo backup = backups.create("db", place, false, _ -> {});
        assertThat(backup.addedBytes()).isLessThan(1 << 20);
        backups.restore(backup.name(), place, "copy", _ -> {});
        assertThat(api(1).get("copy").node()).isEqualTo("node3");

        node(1).done("rename", "db", "old");
        try (Stream<Path> files = Files.list(folder)) {
            for (Path pack : files.filter(file -> file.toString().endsWith(".pack")).toList()) {
                Files.write(pack, new byte[0]);
            }
        }
        assertThatThrownBy(() -> backups.restore(backup.name(), place, null, _ -> {}))
                .as("before any data is read")
                .hasMessageContaining("cannot publish port");
    }

    @Test
    void threeNodesThatBeginTogether_makeOnePlaceAndOneSchedule() throws Exception {
        Prerequisites.require(Files.exists(Tool.find("restic")), "restic is not installed");
        Path repository = folder.resolve("repository");
        BackupPlace place =
                new BackupPlace(
                        "restic:" + repository,
                        Map.of(
                                "RESTIC_PASSWORD",
                                Secret.of("secret"),
                                "RESTIC_CACHE_DIR",
                                Secret.of(folder.resolve("cache").toString())));
        VmSelection configuration = new VmSelection(List.of(), List.of(), false, true);
        ScheduleRequest request =
                new ScheduleRequest(null, configuration, place, 3600, null, null, false);
        List<Callable<String>> commands = new ArrayList<>();
        for (int number : List.of(1, 2, 3)) {
            commands.add(() -> api(number).backups().setSchedule(request, _ -> {}));
        }
        BackupService backups = api(2).backups();
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (Future<String> name : threads.invokeAll(commands)) {
                assertThat(name.get()).startsWith("cluster-");
            }
            assertThat(repository.resolve("keys").toFile().list()).hasSize(1);
            await("a backup").until(() -> backups.schedules(true).getFirst().succeeded() != null);
            assertThat(backups.schedules(true))
                    .extracting(ScheduleInfo::vm)
                    .containsExactly("(cluster)");
        } finally {
            backups.removeSchedules(configuration, null, _ -> {});
        }
        assertThat(api(1).backups().schedules(true)).isEmpty();

        BackupPlace mount = new BackupPlace(folder.resolve("mount").toString(), Map.of());
        backups.createOfCluster(mount);
        Files.move(folder.resolve("mount"), folder.resolve("unmounted"));
        node(3).refused(
                        4,
                        "backup init",
                        "backup",
                        "create",
                        "--cluster",
                        "--to",
                        mount.location());
    }

    @Test
    @LongTest
    void configuration_isRestored() throws Exception {
        Node node = api(1);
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
                        Ports.reserve() + ":80",
                        CountingVm.storeImage(cluster().home(1)),
                        "sh",
                        "-c",
                        WebLoad.SERVER);
        List<String> ports = node.groups().get("saved").ports();
        String backup =
                node(2).done("backup", "create", "--cluster", "--to", folder.toString()).strip();
        forget(node);
        node(1).done("backup", "restore", backup, "--from", folder.toString());
        assertThat(node.cluster().setting("rebalance-moves").value()).isEqualTo("7");
        assertThat(node.cluster().label("node2", Map.of(), List.of())).containsEntry("rack", "b");
        assertThat(node.networks().get("saved").subnet()).isEqualTo(subnet);
        assertThat(node.groups().get("saved").ports()).isEqualTo(ports);
    }

    private void forget(Node node) throws Exception {
        node.cluster().configure("rebalance-moves", null);
        node.cluster().label("node2", Map.of(), List.of("rack"));
        node.networks().remove("saved");
        node(1).done("group", "rm", "saved");
    }
}
