package io.queztl.e2e.cluster;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.CheckpointInfo;
import io.queztl.api.DeviceSet;
import io.queztl.api.Node;
import io.queztl.api.StopOptions;
import io.queztl.api.VmInfo;
import io.queztl.api.VmUpdate;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.resource.VolumeService;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.e2e.daemon.Api;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.e2e.support.Tool;
import io.queztl.images.disk.Images;
import io.queztl.limits.Ports;
import io.queztl.linux.BootClock;
import io.queztl.node.LocalNode;
import io.queztl.store.cluster.Lease;
import io.queztl.store.cluster.LeaseFile;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.testkit.TestCeph;
import io.queztl.vmm.migration.MigrationStep;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/**
 * What {@code docs/use/failover.md} promises about data. Boots are expensive, so the guest {@code
 * db} lives through all tests, each of which brings its faults to whichever node has it then.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class DataLossTest {
    private static final int CONFLICT = ErrorCode.CONFLICT.exitStatus();
    private static final int UNAVAILABLE = ErrorCode.UNAVAILABLE.exitStatus();
    private static final String DB = "db";
    private static final String BOOT_ID = "busybox cat /proc/sys/kernel/random/boot_id";

    /** The guest's only disk of 8 MiB. */
    private static final String EXPORT =
            "/dev/$(busybox grep -lx 16384 /sys/block/vd*/size | busybox cut -d/ -f4)";

    private Path folder;
    private TestCeph ceph;
    private FailingCluster cluster;

    /** What the guest must have in its logs. */
    private String written = "";

    // The guest's node at the start of a test, and the others.
    private int own;
    private int other;
    private int third;

    @BeforeAll
    void start(@TempDir Path temporary) throws Exception {
        folder = temporary;
        ceph = TestCeph.start(folder.resolve("ceph"));
        cluster = new FailingCluster(ceph.environment());
        cluster.api(1).networks().create(NetworkRequest.named("lab"));
        runDb("--network=lab");
        String boot = shell(1, BOOT_ID);
        cluster.on(2).done("update", "--ha=on", DB);
        assertThat(shell(1, BOOT_ID)).isEqualTo(boot);
    }

    @AfterAll
    void stop() throws IOException {
        try (TestCeph _ = ceph;
                FailingCluster _ = cluster) {
            // Either is null if it has not started.
            System.out.print(cluster == null ? "" : cluster.nodes.logs());
        }
    }

    @BeforeEach
    void leaveOnlyTheGuest() throws Exception {
        cluster.heal();
        configure("checkpoint-interval", "1");
        configure("failover-max-loss", "unlimited");
        for (VmInfo vm : cluster.api(1).list(true)) {
            if (!vm.name().equals(DB)) {
                cluster.api(1).remove(vm.key(), true);
            }
        }
        for (int node = 1; node <= 3; node++) {
            AsideStore aside = AsideStore.of(cluster.nodes.home(node));
            for (AsideStore.Copy copy : aside.list()) {
                aside.remove(copy);
            }
        }
        assertThat(cluster.info(1, DB).active()).as("an earlier test has left it running").isTrue();
        follow(cluster.awaitRunning(DB, 1, 2, 3));
    }

    private void follow(int node) {
        own = node;
        other = own % 3 + 1;
        third = other % 3 + 1;
    }

    private void configure(String key, String value) throws InterruptedException {
        cluster.api(1).cluster().configure(key, value);
    }

    /** Starts the guest on the first node, with a disk volume. */
    private void runDb(String... options) throws Exception {
        cluster.on(1).done("volume", "create", "--disk", "--size", "64M", "data");
        List<String> line =
                new ArrayList<>(List.of("run", "-d", "-m", "128M", "--name=db", "--node=node1"));
        line.addAll(List.of(options));
        line.addAll(List.of("-v", "data:/data", cluster.image, "sleep", "9999"));
        cluster.on(1).done(line.toArray(String[]::new));
        written = "";
    }

    /** Starts a guest of a few bytes beside it. */
    private StoredVm runTiny(String name, String... options) throws Exception {
        List<String> line =
                new ArrayList<>(List.of("run", "-d", "-m", "16M", "--name", name, "--kernel"));
        line.addAll(
                List.of(TinyKernel.PRINT_AND_HALT.write(folder).toString(), "--node=node" + own));
        line.addAll(List.of(options));
        cluster.on(own).done(line.toArray(String[]::new));
        return stored(own, name);
    }

    private StoredVm stored(int node, String name) {
        return requireNonNull(cluster.stored(node, name));
    }

    private String shell(int node, String script) throws Exception {
        return cluster.shell(node, DB, script);
    }

    /** Appends a line to the logs on the root disk and in the volume, and syncs. */
    private void append(int node, String line) throws Exception {
        shell(node, "echo %1$s >>/log; echo %1$s >>/data/log; busybox sync".formatted(line));
        written += line + "\n";
    }

    /** Waits until the guest runs on one of some nodes, checks its logs, and returns that node. */
    private int awaitIntact(int... among) throws Exception {
        int node = cluster.awaitRunning(DB, among);
        assertThat(shell(node, "busybox cat /log /data/log")).isEqualTo(written + written);
        return node;
    }

    private void awaitInspect(String name, String words) throws Exception {
        cluster.nodes.await(
                words,
                () -> {
                    try {
                        return cluster.api(other).inspect(name).toString().contains(words);
                    } catch (CommandException e) {
                        // A node reports a missing folder only after two seconds.
                        assertThat(e.code()).as(e.getMessage()).isEqualTo(ErrorCode.NOT_FOUND);
                        return false;
                    }
                });
    }

    private static long runs(StoredVm vm) {
        return requireNonNull(vm.run()).number();
    }

    private void assertSetAsideWithoutAStart(StoredVm old, long runs) throws Exception {
        String name = requireNonNull(old.name());
        cluster.awaitAside(own, name);
        Path copy = AsideStore.of(cluster.nodes.home(own)).get(name).folder().resolve("vm");
        assertThat(runs(new StoredVm(old.id(), null, copy))).isEqualTo(runs);
    }

    @Test
    void killedNode_losesOnlyWhatTheCheckpointLacks_andKeepsThatForItsUser() throws Exception {
        Node api = cluster.api(other);
        OwnFolders user = cluster.on(other);
        configure("failover-max-loss", "0");
        api.cluster().label("node" + own, Map.of("ssd", "yes"), List.of());
        StoredVm picky = runTiny("picky", "--ha", "--node-label=ssd=yes", "--restart=always");
        Path disk = folder.resolve("idle.raw");
        Files.writeString(disk, "%-65536s".formatted("kept"));
        runTiny("idle", "--ha", "--disk", disk + ",format=raw");
        runTiny("junk", "--ha");
        cluster.on(own).done("stop", "--force", "idle", "junk");
        String addresses = "busybox ip -4 -o address | busybox awk '{ print $4 }'";
        String before = shell(own, addresses);
        append(own, "early");
        for (String name : List.of("picky", "idle", DB)) {
            cluster.awaitCheckpoint(own, name);
        }
        configure("checkpoint-interval", "3600");
        cluster.nodes.await(
                "the end of the checkpoints",
                () ->
                        cluster.info(own, DB).checkpoint() instanceof CheckpointInfo last
                                && requireNonNull(last.ageSeconds()) >= 3);
        shell(own, "echo late >/data/late; busybox sync");
        long runs = runs(picky);

        cluster.kill(own);

        // Without local disks it loses nothing, so the bound does not hold it back.
        awaitInspect("picky", "waiting to fail over: no node can take the VM");
        api.cluster().label("node" + third, Map.of("ssd", "yes"), List.of());
        cluster.awaitRunning("picky", third);
        assertThat(user.done("inspect", "picky")).contains("failed over from node" + own);

        awaitInspect(DB, "accepts the loss");
        user.done("cluster", "failover", DB);
        int node = awaitIntact(other, third);
        assertThat(shell(node, addresses)).isEqualTo(before);

        // Stopped VMs have stayed with their node.
        assertThat(cluster.stored(other, "idle")).isNull();
        assertThat(cluster.stored(third, "idle")).isNull();
        user.refused(CONFLICT, "fails over", "cluster", "leave", "--force", "node" + own);
        user.refused(UNAVAILABLE, "does not answer", "rm", "junk");
        user.done("rm", "-f", "junk");
        user.done("start", "idle");
        StoredVm idle = stored(cluster.awaitRunning("idle", other, third), "idle");
        assertThat(idle.folder().resolve("attached/disk1.raw")).hasSameBinaryContentAs(disk);
        assertThat(
                        Api.ofWebConsole(user.done("web").strip())
                                .ask("GET", "/metrics", null, Map.of())
                                .body())
                .containsPattern("queztl_cluster_failovers_total [1-9]");

        cluster.heal();
        assertSetAsideWithoutAStart(picky, runs);
        for (String name : List.of("idle", "junk", DB)) {
            cluster.awaitAside(own, name);
        }
        List<String> events = new ArrayList<>();
        api.watch(Instant.EPOCH, each -> events.add(each.name() + " " + each.event()), () -> false);
        assertThat(events).contains("db failover", "db set-aside");
        List<String> disks = cluster.on(own).done("cluster", "aside", "disks", DB).lines().toList();
        assertThat(disks).hasSize(2);
        String read = "mkdir -p /m; mount /dev/vda /m && cat /m/late";
        assertThat(cluster.on(own).done("run", "--disk", disks.getLast(), "--exec", read))
                .contains("late");
        cluster.on(own).done("cluster", "aside", "rm", DB);
        assertThat(Path.of(disks.getFirst())).doesNotExist();
    }

    @Test
    void nodeFromABackup_runsNoOldFolder_whichBecomesAVmOfItsOwn(@TempDir Path backup)
            throws Exception {
        StoredVm once = runTiny("once", "--restart=always");
        long runs = runs(once);
        append(own, "yesterday");
        String yesterday = written;
        cluster.awaitCheckpoint(own, DB);
        Path data = DataFolder.of(cluster.nodes.home(own));
        cluster.freeze(own);
        Tool.run("cp", "-a", data + "/vms", data + "/cluster", backup.toString());
        cluster.thaw(own);
        cluster.on(own).done("migrate", "once", "node" + other);
        append(own, "today");
        cluster.awaitCheckpoint(own, DB);
        cluster.on(other).refused(CONFLICT, "loses nothing", "cluster", "failover", DB);

        cluster.kill(own);
        List.of("vms", "cluster").forEach(name -> FileTrees.deleteQuietly(data.resolve(name)));
        Tool.run("cp", "-a", backup + "/vms", backup + "/cluster", data.toString());
        cluster.heal();

        awaitIntact(other, third);
        assertSetAsideWithoutAStart(once, runs);
        assertThat(cluster.info(own, "once").node()).isEqualTo("node" + other);
        cluster.awaitAside(own, DB);
        cluster.on(own).refused(CONFLICT, "--name", "cluster", "aside", "restore", DB);
        cluster.on(own).done("cluster", "aside", "restore", DB, "--name", "old");
        cluster.on(own).done("start", "old");
        assertThat(cluster.shell(own, "old", "busybox cat /log")).isEqualTo(yesterday);
        cluster.nodes.await(
                "three voters",
                () -> members().stream().noneMatch(each -> each.role().equals("listener")));
    }

    private List<NodeInfo> members() {
        return requireNonNull(cluster.api(other).cluster().status()).nodes();
    }

    @Test
    void missingOrUnreadableFolder_isRestoredFromTheLastCheckpoint() throws Exception {
        StoredVm garbled = runTiny("garbled", "--ha");
        append(own, "before the stop");
        cluster.on(own).done("stop", "--force", DB, "garbled");
        cluster.awaitCheckpoint(own, DB);
        cluster.awaitCheckpoint(own, "garbled");

        FileTrees.deleteQuietly(stored(own, DB).folder());
        Files.writeString(garbled.description(), "{");

        awaitInspect(DB, "failed over from node" + own);
        awaitInspect("garbled", "failed over from node" + own);
        cluster.awaitAside(own, "garbled");

        // The old volume stays until its user deletes it, and then the VM can move back.
        VolumeService volumes = new LocalNode(cluster.nodes.home(own)).volumes();
        assertThat(volumes.find("data")).isNotNull();
        volumes.remove("data");
        cluster.on(other).done("migrate", DB, "node" + own);
        cluster.on(other).done("start", DB);
        awaitIntact(own);
    }

    @Test
    void shutdown_keepsUnsyncedWrites_andALateNodeKeepsItsVm() throws Exception {
        cluster.awaitCheckpoint(own, DB);
        shell(own, "echo unsynced >>/log; echo unsynced >>/data/log");
        written += "unsynced\n";

        cluster.on(other).done("cluster", "shutdown");

        assertThat(cluster.api(third).list(false)).isEmpty();
        cluster.freeze(own);
        awaitInspect(DB, "waiting to fail over");
        cluster.heal();
        cluster.on(third).done("cluster", "shutdown", "--undo");
        awaitIntact(own);
    }

    @Test
    void lostQuorum_pausesTheVm_andAStoppedDaemonDoesNot() throws Exception {
        String boot = shell(own, BOOT_ID);
        cluster.awaitCheckpoint(own, DB);
        LeaseFile file = LeaseFile.of(cluster.nodes.home(own));
        cluster.nodes.processes(own, "daemon").forEach(ProcessHandle::destroy);
        // Nothing must happen for longer than the leader waits for a silent node.
        Thread.sleep(Math.round(14_000 * Double.parseDouble(FailingCluster.timeScale())));
        assertThat(cluster.nodes.processes(own, "daemon")).isEmpty();
        assertThat(shell(own, BOOT_ID)).isEqualTo(boot);
        cluster.heal();

        long restarted = BootClock.nanos();
        cluster.nodes.await(
                "a new lease",
                () -> file.read() instanceof Lease lease && lease.askedNanos() > restarted);
        cluster.freeze(other);
        cluster.freeze(third);
        cluster.nodes.await("the pause", () -> cluster.info(own, DB).state().equals("paused"));
        cluster.on(own).refused(CONFLICT, "lease has run out", "exec", DB, "true");
        cluster.heal();
        cluster.nodes.await(
                "the resumption", () -> cluster.info(own, DB).state().equals("running"));
        assertThat(shell(own, BOOT_ID)).isEqualTo(boot);

        append(own, "before the kill");
        long runs = runs(stored(own, DB));
        cluster.runner(own, DB).destroyForcibly();
        cluster.nodes.await("a restart on the same node", () -> runs(stored(own, DB)) > runs);
        awaitIntact(own);
    }

    @Test
    void migration_takesTheLeaseAlong_andATargetThatHangsIsFenced() throws Exception {
        String boot = shell(own, BOOT_ID);
        cluster.on(own).done("migrate", DB, "node" + other);
        append(other, "moved");
        assertThat(shell(other, BOOT_ID)).isEqualTo(boot);

        Path hold =
                Files.createFile(
                        cluster.nodes.checkpoints().resolve(MigrationStep.TARGET_GO.label()));
        Process migrate =
                cluster.on(other)
                        .builder("migrate", DB, "node" + third)
                        .redirectErrorStream(true)
                        .redirectOutput(ProcessBuilder.Redirect.INHERIT)
                        .start();
        try {
            cluster.nodes.await(
                    "the hand-over",
                    () -> Files.exists(Path.of(hold + ".reached")) || !migrate.isAlive());
            cluster.freeze(third);
        } finally {
            Files.delete(hold);
        }
        assertThat(migrate.waitFor()).isNotZero();
        awaitIntact(other);
        assertThat(shell(other, BOOT_ID)).isNotEqualTo(boot);
        cluster.heal();
        String id = stored(other, DB).id();
        cluster.nodes.await(
                "the end of the target",
                () -> VmStore.of(cluster.nodes.home(third)).folder(id) == null);
    }

    /** It replaces the guest, and leaves one node. */
    @Test
    @Order(Integer.MAX_VALUE)
    void disksInCephAndOnNbd_keepAllThatWasSynced() throws Exception {
        cluster.api(1).remove(DB, true);
        cluster.api(own).volumes().remove("data");
        configure("storage", "rbd:" + TestCeph.POOL);
        configure("failover-max-loss", "0");
        failOverWithAnExport();
        failOverByOrder();

        cluster.on(own).done("update", "--ha=on", DB);
        cluster.awaitCheckpoint(own, DB);
        append(own, "before the recovery");
        cluster.kill(own);
        cluster.kill(third);
        cluster.on(other).done("cluster", "recover");
        awaitIntact(other);
    }

    /** Leaves the guest stopped, without the export and without {@code --ha}. */
    private void failOverWithAnExport() throws Exception {
        Path file = folder.resolve("shared.raw");
        Images.createRaw(file, 8 << 20);
        int port = Ports.reserve();
        String export = "nbd://127.0.0.1:" + port;
        Process server =
                new ProcessBuilder(
                                "qemu-nbd",
                                "--bind=127.0.0.1",
                                "--port=" + port,
                                "--format=raw",
                                "--persistent",
                                "--shared=2",
                                file.toString())
                        .redirectErrorStream(true)
                        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                        .start();
        try {
            runDb("--ha=unfenced", "--disk", export);
            follow(1);
            cluster.awaitCheckpoint(own, DB);
            append(own, "first");
            shell(own, "echo kept | busybox dd of=%s conv=fsync".formatted(EXPORT));
            cluster.freeze(own);
            int node = awaitIntact(other, third);
            assertThat(shell(node, "busybox head -n 1 " + EXPORT)).isEqualTo("kept\n");
            assertThat(ceph.run("ceph", "osd", "blocklist", "ls")).contains("127.0.0.1");
            cluster.heal();
            cluster.awaitAside(own, DB);

            follow(node);
            append(own, "second");
            Node api = cluster.api(own);
            api.stop(DB, StopOptions.FORCE);
            api.update(DB, VmUpdate.NONE.removing(DeviceSet.NONE.withDisks(export)));
            api.update(DB, VmUpdate.NONE.withHa(PlacementSpec.Ha.OFF));
        } finally {
            server.destroy();
        }
    }

    /** A VM without {@code --ha} waits for its folder or its node, until its user orders more. */
    private void failOverByOrder() throws Exception {
        FileTrees.deleteQuietly(stored(own, DB).folder());
        awaitInspect(DB, "is missing");
        cluster.on(other).done("cluster", "failover", DB);
        cluster.on(other).done("start", DB);
        follow(awaitIntact(1, 2, 3));
        append(own, "third");

        // A node that only hangs still has the locks of the disks.
        cluster.freeze(own);
        cluster.nodes.await("the silence", () -> !members().stream().allMatch(NodeInfo::reachable));
        cluster.on(other).done("cluster", "failover", DB);
        cluster.on(other).done("start", DB);
        cluster.heal();
        cluster.awaitAside(own, DB);
        follow(awaitIntact(other, third));
    }
}
