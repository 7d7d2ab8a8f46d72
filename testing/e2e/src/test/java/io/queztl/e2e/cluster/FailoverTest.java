package io.queztl.e2e.cluster;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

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
import io.queztl.base.process.ProcessText;
import io.queztl.e2e.daemon.Api;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.ThroughLauncher;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.e2e.support.Tool;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.images.disk.Images;
import io.queztl.limits.Ports;
import io.queztl.linux.BootClock;
import io.queztl.node.LocalNode;
import io.queztl.store.cluster.Lease;
import io.queztl.store.cluster.LeaseFile;
import io.queztl.store.cluster.MemberFile;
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
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.opentest4j.TestAbortedException;

/**
 * What {@code docs/use/failover.md} promises. Boots are expensive, so the guest {@code db} lives
 * through all tests, each of which brings its faults to whichever node has it then. Each lease that
 * must run out costs eight seconds, so VMs of several kinds share a fault.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("leases")
class FailoverTest {
    private static final int CONFLICT = ErrorCode.CONFLICT.exitStatus();
    private static final int UNAVAILABLE = ErrorCode.UNAVAILABLE.exitStatus();
    private static final String DB = "db";
    private static final String ON_CEPH = "ceph";

    /** The guest's only disk of 8 MiB. */
    private static final String EXPORT =
            "/dev/$(busybox grep -lx 16384 /sys/block/vd*/size | busybox cut -d/ -f4)";

    private Path folder;
    private FailingCluster cluster;
    private LoggingVm db;
    private @Nullable FutureTask<TestCeph> cephStart;

    /** A guest without {@code --ha} whose disks are in Ceph, once a test has needed it. */
    private @Nullable LoggingVm onCeph;

    // The guest's node at the start of a test, and the others.
    private int own;
    private int other;
    private int third;

    @BeforeAll
    void start(@TempDir Path temporary) throws Exception {
        folder = temporary;
        cluster = new FailingCluster();
        cluster.api(1).networks().create(NetworkRequest.named("lab"));
        db = LoggingVm.run(cluster, DB, 1, "--network=lab");
        String boot = db.bootId(1);
        cluster.on(2).done("update", "--ha=on", DB);
        assertThat(db.bootId(1)).isEqualTo(boot);
        // It starts while the first tests wait.
        cephStart = new FutureTask<>(() -> TestCeph.start(cluster.nodes.cephFolder()));
        Thread.ofPlatform().daemon().start(cephStart);
    }

    @AfterAll
    void stop() throws Exception {
        try (FailingCluster _ = cluster) {
            if (cephStart != null) {
                cephStart.get().close();
            }
        } catch (ExecutionException e) {
            // The tests that need Ceph have reported it.
        }
    }

    @BeforeEach
    void leaveOnlyTheGuests() throws Exception {
        cluster.heal();
        assertThat(cluster.info(1, DB).active()).as("an earlier test has left it running").isTrue();
        follow(cluster.awaitRunning(DB, 1, 2, 3));
        configure("checkpoint-interval", "1");
        configure("failover-max-loss", "unlimited");
        configure("storage", "local");
        Set<String> kept = new HashSet<>();
        for (VmInfo vm : cluster.api(1).list(true)) {
            if (List.of(DB, ON_CEPH).contains(vm.name())) {
                kept.add(vm.key());
            } else {
                cluster.api(1).remove(vm.key(), true);
            }
        }
        for (int node = 1; node <= 3; node++) {
            AsideStore aside = AsideStore.of(cluster.nodes.home(node));
            for (AsideStore.Copy copy : aside.list()) {
                aside.remove(copy);
            }
            VmStore store = VmStore.of(cluster.nodes.home(node));
            await("the end of the other VMs")
                    .untilAsserted(
                            () -> assertThat(store.folders()).map(StoredVm::id).isSubsetOf(kept));
        }
    }

    private void follow(int node) {
        own = node;
        other = own % 3 + 1;
        third = other % 3 + 1;
    }

    private void configure(String key, String value) throws InterruptedException {
        cluster.api(other).cluster().configure(key, value);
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

    private void awaitInspect(String name, String words) throws Exception {
        await(words)
                .until(() -> {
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
    @Order(1)
    @ThroughLauncher
    void frozenNode_losesItsVmToAnother_andSetsItsDiskAside() throws Exception {
        int port = Ports.reserve();
        String id = cluster.info(own, DB).id();
        ProcessHandle old = cluster.runner(own, DB);
        cluster.awaitCheckpoint(own, DB);
        cluster.endCheckpoints(own, DB);
        Path plugged = folder.resolve("plugged.raw");
        Images.createRaw(plugged, 8 << 20);
        cluster.api(own)
                .update(
                        DB,
                        VmUpdate.NONE.adding(
                                DeviceSet.NONE.withDisks(plugged + ",format=raw,serial=hot")));
        db.shell(own, "echo plugged | busybox dd of=%s conv=fsync".formatted(EXPORT));
        db.append(own, "kept");
        cluster.on(other).done("update", DB, "-p", port + ":7");
        cluster.freeze(own);
        long begun = System.nanoTime();
        int node = cluster.awaitRunning(DB, other, third);
        System.out.printf("started elsewhere after %.1f s%n", (System.nanoTime() - begun) / 1e9);
        cluster.thaw(own);
        cluster.awaitAside(own, DB);

        assertThat(ProcessText.environment(old)).as("of a process that has ended").isEmpty();
        assertThat(cluster.info(own, DB).id()).isEqualTo(id);
        db.awaitIntact(node);
        assertThat(db.shell(node, "busybox head -n 1 " + EXPORT)).isEqualTo("plugged\n");
        cluster.api(node).update(DB, VmUpdate.NONE.removing(DeviceSet.NONE.withDisks("hot")));
        await("an echo").until(() -> DeviceChangeTest.echoes(port));
        assertThat(cluster.on(own).done("cluster", "aside", "ls"))
                .containsPattern("db .*failed over to node 'node" + node);
        cluster.on(node).done("update", DB, "--unpublish", "7");
    }

    @Test
    void killedNode_losesNoFlushedWrite_unlessItsVmHasOnlyCheckpoints() throws Exception {
        Node api = cluster.api(other);
        OwnFolders user = cluster.on(other);
        configure("failover-max-loss", "0");
        api.cluster().label("node" + own, Map.of("ssd", "yes"), List.of());
        StoredVm picky = runTiny("picky", "--ha", "--node-label=ssd=yes", "--restart=always");
        Path disk = folder.resolve("idle.raw");
        Files.writeString(disk, "%-65536s".formatted("kept"));
        runTiny("idle", "--ha", "--disk", disk + ",format=raw");
        runTiny("junk", "--ha");
        runTiny(
                "fast",
                "--ha=checkpoints",
                "--disk",
                Files.copy(disk, folder.resolve("fast.raw")) + ",format=raw");
        cluster.on(own).done("stop", "--force", "idle", "junk");
        String addresses = "busybox ip -4 -o address | busybox awk '{ print $4 }'";
        String before = db.shell(own, addresses);
        db.append(own, "early");
        for (String name : List.of("picky", "idle", "fast", DB)) {
            cluster.awaitCheckpoint(own, name);
        }
        cluster.endCheckpoints(own, DB);
        assertThat(requireNonNull(cluster.info(own, DB).checkpoint()).synchronous()).isTrue();
        assertThat(requireNonNull(cluster.info(own, "fast").checkpoint()).synchronous()).isFalse();
        db.append(own, "late");
        long runs = runs(picky);

        cluster.kill(own);

        // Without local disks it loses nothing, so the bound does not hold it back.
        awaitInspect("picky", "waiting to fail over: no node can take the VM");
        api.cluster().label("node" + third, Map.of("ssd", "yes"), List.of());
        cluster.awaitRunning("picky", third);
        assertThat(user.done("inspect", "picky")).contains("failed over from node" + own);

        awaitInspect("fast", "accepts the loss");
        user.done("cluster", "failover", "fast");
        assertThat(user.done("inspect", "fast")).containsPattern("local disks after 2.* is lost");
        int node = db.awaitIntact(other, third);
        assertThat(db.shell(node, addresses)).isEqualTo(before);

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
        for (String name : List.of("idle", "junk", "fast", DB)) {
            cluster.awaitAside(own, name);
        }
        List<String> events = new ArrayList<>();
        api.watch(Instant.EPOCH, each -> events.add(each.name() + " " + each.event()), () -> false);
        assertThat(events).contains("db failover", "db set-aside");
        List<String> disks = cluster.on(own).done("cluster", "aside", "disks", DB).lines().toList();
        assertThat(disks).hasSize(2);
        String read = "mkdir -p /m; mount /dev/vda /m && cat /m/log";
        assertThat(cluster.on(own).done("run", "--disk", disks.getLast(), "--exec", read))
                .contains("late");
        cluster.on(own).done("cluster", "aside", "rm", DB);
        assertThat(Path.of(disks.getFirst())).doesNotExist();
    }

    @Test
    @WhenChanged({"cluster.*", "runner.lease", "store.checkpoint"})
    void nodeFromABackup_runsNoOldFolder_whichBecomesAVmOfItsOwn(@TempDir Path backup)
            throws Exception {
        StoredVm once = runTiny("once", "--restart=always");
        long runs = runs(once);
        db.append(own, "yesterday");
        String yesterday = db.written();
        cluster.awaitCheckpoint(own, DB);
        Path data = DataFolder.of(cluster.nodes.home(own));
        cluster.freeze(own);
        Tool.run("cp", "-a", data + "/vms", data + "/cluster", backup.toString());
        cluster.thaw(own);
        cluster.nodes.migrate("once", other);
        db.append(own, "today");
        cluster.awaitCheckpoint(own, DB);
        cluster.on(other).refused(CONFLICT, "loses nothing", "cluster", "failover", DB);

        cluster.kill(own);
        List.of("vms", "cluster").forEach(name -> FileTrees.deleteQuietly(data.resolve(name)));
        Tool.run("cp", "-a", backup + "/vms", backup + "/cluster", data.toString());
        cluster.heal();

        db.awaitIntact(other, third);
        assertSetAsideWithoutAStart(once, runs);
        assertThat(cluster.info(own, "once").node()).isEqualTo("node" + other);
        cluster.awaitAside(own, DB);
        cluster.on(own).refused(CONFLICT, "--name", "cluster", "aside", "restore", DB);
        cluster.on(own).done("cluster", "aside", "restore", DB, "--name", "old");
        cluster.on(own).done("start", "old");
        assertThat(cluster.shell(own, "old", "busybox cat /log")).isEqualTo(yesterday);
        await("three voters")
                .until(() -> members().stream().noneMatch(each -> each.role().equals("listener")));
    }

    private List<NodeInfo> members() {
        return requireNonNull(cluster.api(other).cluster().status()).nodes();
    }

    @Test
    @WhenChanged({"cluster.*", "runner.lease", "store.checkpoint"})
    void shutdown_keepsUnsyncedWrites_andALateNodeKeepsItsVm() throws Exception {
        cluster.awaitCheckpoint(own, DB);
        db.appendUnsynced(own, "unsynced");

        cluster.on(other).done("cluster", "shutdown");

        assertThat(cluster.api(third).list(false)).isEmpty();
        cluster.freeze(own);
        awaitInspect(DB, "waiting to fail over");
        cluster.heal();
        cluster.on(third).done("cluster", "shutdown", "--undo");
        db.awaitIntact(own);
    }

    @Test
    @WhenChanged({"cluster.*", "runner.lease", "store.checkpoint"})
    void lostQuorum_pausesTheVm_andAStoppedDaemonDoesNot() throws Exception {
        String boot = db.bootId(own);
        cluster.awaitCheckpoint(own, DB);
        LeaseFile file = LeaseFile.of(cluster.nodes.home(own));
        cluster.nodes.processes(own, "daemon").forEach(ProcessHandle::destroy);
        // Nothing must happen for longer than the leader waits for a silent node.
        Thread.sleep(Math.round(14_000 * Double.parseDouble(FailingCluster.timeScale())));
        assertThat(cluster.nodes.processes(own, "daemon")).isEmpty();
        assertThat(db.bootId(own)).isEqualTo(boot);
        db.append(own, "without a daemon");
        cluster.heal();

        long restarted = BootClock.nanos();
        await("a new lease")
                .until(() -> file.read() instanceof Lease lease && lease.askedNanos() > restarted);
        cluster.freeze(other);
        cluster.freeze(third);
        await("the pause").until(() -> cluster.info(own, DB).state().equals("paused"));
        cluster.on(own).refused(CONFLICT, "lease has run out", "exec", DB, "true");
        cluster.heal();
        await("the resumption").until(() -> cluster.info(own, DB).state().equals("running"));
        assertThat(db.bootId(own)).isEqualTo(boot);

        db.append(own, "before the kill");
        long runs = runs(db.stored(own));
        cluster.runner(own, DB).destroyForcibly();
        await("a restart on the same node").until(() -> runs(db.stored(own)) > runs);
        db.awaitIntact(own);
    }

    /** The target of a migration hangs, and has the locks of two guests' disks in Ceph. */
    @Test
    @Order(Order.DEFAULT + 1)
    void hangingNode_isFenced_asATargetAndAsAWriterOfSharedDisks() throws Exception {
        TestCeph ceph = useCeph();
        String boot = db.bootId(own);
        cluster.nodes.migrate(DB, other);
        db.append(other, "moved");
        assertThat(db.bootId(other)).isEqualTo(boot);

        int port = Ports.reserve();
        String export = "nbd://127.0.0.1:" + port;
        Process server = serveDisk(port);
        try {
            configure("failover-max-loss", "0");
            LoggingVm automatic =
                    LoggingVm.run(cluster, ON_CEPH, third, "--ha=unfenced", "--disk", export);
            LoggingVm manual = LoggingVm.run(cluster, "manual", third);
            cluster.awaitCheckpoint(third, ON_CEPH);
            automatic.append(third, "first");
            automatic.shell(third, "echo kept | busybox dd of=%s conv=fsync".formatted(EXPORT));
            manual.append(third, "first");

            Process migrate = freezeTargetAtTheHandOver(other, third);

            // A VM without --ha waits for its node, until its user orders more.
            await("the silence").until(() -> !members().stream().allMatch(NodeInfo::reachable));
            cluster.on(other).done("cluster", "failover", manual.name);
            cluster.on(other).done("start", manual.name);
            int node = automatic.awaitIntact(own, other);
            configure("failover-max-loss", "unlimited");
            assertThat(automatic.shell(node, "busybox head -n 1 " + EXPORT)).isEqualTo("kept\n");
            assertThat(ceph.run("ceph", "osd", "blocklist", "ls")).contains("127.0.0.1");
            assertThat(migrate.waitFor()).isNotZero();
            db.awaitIntact(other);
            assertThat(db.bootId(other)).isNotEqualTo(boot);

            cluster.heal();
            String id = db.stored(other).id();
            await("the end of the target")
                    .until(() -> VmStore.of(cluster.nodes.home(third)).folder(id) == null);
            cluster.awaitAside(third, automatic.name);
            cluster.awaitAside(third, manual.name);
            manual.awaitIntact(own, other);
            automatic.append(node, "second");

            Node api = cluster.api(node);
            api.stop(ON_CEPH, StopOptions.FORCE);
            api.update(ON_CEPH, VmUpdate.NONE.removing(DeviceSet.NONE.withDisks(export)));
            api.update(ON_CEPH, VmUpdate.NONE.withHa(PlacementSpec.Ha.OFF));
            onCeph = automatic;
        } finally {
            server.destroy();
        }
    }

    private Process serveDisk(int port) throws IOException {
        Path file = folder.resolve("shared.raw");
        Images.createRaw(file, 8 << 20);
        return new ProcessBuilder(
                        "qemu-nbd",
                        "--bind=127.0.0.1",
                        "--port=" + port,
                        "--format=raw",
                        "--persistent",
                        "--shared=2",
                        file.toString())
                .redirectErrorStream(true)
                .redirectOutput(folder.resolve("qemu-nbd.log").toFile())
                .start();
    }

    /** Returns the command that migrates {@code db}. */
    private Process freezeTargetAtTheHandOver(int source, int target) throws Exception {
        Path hold =
                Files.createFile(
                        cluster.nodes.checkpoints().resolve(MigrationStep.TARGET_GO.label()));
        Process migrate =
                cluster.on(source)
                        .builder("migrate", DB, "node" + target)
                        .redirectErrorStream(true)
                        .redirectOutput(folder.resolve("migrate.log").toFile())
                        .start();
        try {
            await("the hand-over")
                    .until(() -> Files.exists(Path.of(hold + ".reached")) || !migrate.isAlive());
            cluster.freeze(target);
            return migrate;
        } finally {
            Files.delete(hold);
        }
    }

    @Test
    @Order(Order.DEFAULT + 2)
    @WhenChanged({"cluster.*", "runner.lease", "store.checkpoint"})
    void missingOrUnreadableFolder_isRestoredFromTheLastCheckpoint_orFromCephByOrder()
            throws Exception {
        LoggingVm manual = onCeph();
        UUID uuid = UUID.randomUUID();
        identity(manual).adopt(uuid);
        String ledger = MemberFile.folder(cluster.nodes.home(nodeOf(manual))).toString();
        await("the record of the identity")
                .until(() ->
                        Tool.result(new ProcessBuilder("grep", "-rq", "" + uuid, ledger)).status()
                                == 0);
        StoredVm garbled = runTiny("garbled", "--ha");
        db.append(own, "before the stop");
        cluster.on(own).done("stop", "--force", DB, "garbled");
        cluster.awaitCheckpoint(own, DB);
        cluster.awaitCheckpoint(own, "garbled");

        FileTrees.deleteQuietly(db.stored(own).folder());
        Files.writeString(garbled.description(), "{");
        FileTrees.deleteQuietly(manual.stored(nodeOf(manual)).folder());

        awaitInspect(ON_CEPH, "is missing");
        cluster.on(other).done("cluster", "failover", ON_CEPH);
        assertThat(identity(manual).text()).contains(uuid.toString());
        cluster.on(other).done("start", ON_CEPH);
        awaitInspect(DB, "failed over from node" + own);
        awaitInspect("garbled", "failed over from node" + own);
        cluster.awaitAside(own, "garbled");
        // The old volume stays until its user deletes it, and then the VM can move back.
        VolumeService volumes = new LocalNode(cluster.nodes.home(own)).volumes();
        assertThat(volumes.find(DB)).isNotNull();
        volumes.remove(DB);
        cluster.nodes.migrate(DB, own);
        cluster.on(other).done("start", DB);
        manual.awaitIntact(1, 2, 3);
        db.awaitIntact(own);
    }

    private StoredIdentity identity(LoggingVm vm) throws Exception {
        int node = nodeOf(vm);
        return new StoredIdentity(cluster.nodes.home(node), vm.stored(node));
    }

    /** It ends the cluster. */
    @Test
    @Order(Integer.MAX_VALUE)
    @WhenChanged({"cluster.*", "runner.lease", "store.checkpoint"})
    void lastNode_recoversWithTheDisksInCeph_andDemoDownLeavesNothing() throws Exception {
        LoggingVm vm = onCeph();
        cluster.api(1).remove(DB, true);
        configure("failover-max-loss", "0");
        if (!cluster.info(1, ON_CEPH).active()) {
            cluster.on(1).done("start", ON_CEPH);
        }
        follow(nodeOf(vm));
        cluster.on(own).done("update", "--ha=on", ON_CEPH);
        cluster.awaitCheckpoint(own, ON_CEPH);
        vm.append(own, "before the recovery");

        cluster.kill(own);
        cluster.kill(third);
        cluster.on(other).done("cluster", "recover");
        vm.awaitIntact(other);

        cluster.on(other).done("cluster", "demo", "--down");
        assertThat(cluster.on(other).folder().resolve("queztl/demo")).doesNotExist();
        for (int node = 1; node <= 3; node++) {
            assertThat(cluster.nodes.processes(node, "--module-path")).isEmpty();
        }
    }

    private int nodeOf(LoggingVm vm) {
        return Integer.parseInt(
                requireNonNull(cluster.info(1, vm.name).node()).replace("node", ""));
    }

    /** Has new disks created in Ceph. */
    private TestCeph useCeph() throws Exception {
        try {
            TestCeph ceph = requireNonNull(cephStart).get();
            configure(
                    "storage",
                    "rbd:%s:id=%s:conf=%s".formatted(TestCeph.POOL, TestCeph.USER, ceph.conf()));
            return ceph;
        } catch (ExecutionException e) {
            throw e.getCause() instanceof TestAbortedException skip ? skip : e;
        }
    }

    /** Returns {@link #onCeph}, and creates it, stopped, unless an earlier test has. */
    private LoggingVm onCeph() throws Exception {
        useCeph();
        if (onCeph == null) {
            LoggingVm vm = LoggingVm.run(cluster, ON_CEPH, other);
            vm.append(other, "first");
            cluster.api(other).stop(ON_CEPH, StopOptions.FORCE);
            onCeph = vm;
        }
        return onCeph;
    }
}
