package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.e2e.daemon.Api;
import io.queztl.e2e.support.Journey;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Tool;
import io.queztl.linux.BootClock;
import io.queztl.node.Nodes;
import io.queztl.store.cluster.Lease;
import io.queztl.store.cluster.LeaseFile;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.testkit.LongTest;
import io.queztl.vmm.migration.MigrationStep;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** VMs with {@code --ha} on local disks, while their nodes hang, die and return. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class FailoverTest {
    private static final int USAGE = ErrorCode.INVALID_ARGUMENT.exitStatus();
    private static final int CONFLICT = ErrorCode.CONFLICT.exitStatus();
    private static final int UNAVAILABLE = ErrorCode.UNAVAILABLE.exitStatus();
    private static final String BOOT_ID = "busybox cat /proc/sys/kernel/random/boot_id";

    private final FailingCluster cluster = new FailingCluster();
    private boolean used;

    FailoverTest() throws Exception {}

    @BeforeEach
    void removeEarlierVms() throws Exception {
        if (used) {
            cluster.heal();
            for (String vm : cluster.on(1).done("ps", "-a", "-q").lines().toList()) {
                cluster.on(1).done("rm", "-f", vm);
            }
        }
        used = true;
    }

    @AfterAll
    void removeCluster() throws IOException {
        System.out.print(cluster.nodes.logs());
        cluster.close();
    }

    private void awaitEcho(int port) throws Exception {
        cluster.nodes.await(
                "an echo on port " + port,
                () -> {
                    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
                        socket.setSoTimeout(2000);
                        socket.getOutputStream().write(7);
                        return socket.getInputStream().read() == 7;
                    } catch (IOException e) {
                        return false;
                    }
                });
    }

    private void awaitScheduling(String name, String words) throws Exception {
        cluster.nodes.await(words, () -> cluster.on(1).done("inspect", name).contains(words));
    }

    /** Waits for longer than the leader does for a silent node. */
    private static void outlastALease() throws InterruptedException {
        Thread.sleep(Math.round(14_000 * Double.parseDouble(FailingCluster.timeScale())));
    }

    @Test
    @Journey("restarts the VMs of a failed node")
    void frozenNode_losesItsVmToAnother_andSetsItsDiskAside() throws Exception {
        int port = Tool.freePort();
        cluster.run("db", 3, "-p", port + ":7");
        String id = cluster.info(3, "db").id();
        cluster.shell(3, "db", "echo kept >/mark; busybox sync");
        cluster.awaitCheckpoint(3, "db");

        cluster.freeze(3);
        long begun = System.nanoTime();
        int node = cluster.awaitRunning("db", 1, 2);
        System.out.printf("started elsewhere after %.1f s%n", (System.nanoTime() - begun) / 1e9);
        cluster.thaw(3);
        cluster.awaitAside(3, "db");

        assertThat(cluster.nodes.processes(3, "RunnerMain")).isEmpty();
        assertThat(cluster.info(3, "db").id()).isEqualTo(id);
        assertThat(cluster.shell(node, "db", "busybox cat /mark")).isEqualTo("kept\n");
        awaitEcho(port);
        assertThat(cluster.on(3).done("cluster", "aside", "ls"))
                .containsPattern("db .*failed over to node 'node" + node);
    }

    @Test
    void folderFromABackup_givesWayToTheCheckpoint_andBecomesAVmOfItsOwn(@TempDir Path backup)
            throws Exception {
        cluster.on(1)
                .done(
                        "run",
                        "-d",
                        "-m",
                        "128M",
                        "--name=shop",
                        "--node=node3",
                        cluster.image,
                        "sleep",
                        "9999");
        String boot = cluster.shell(3, "shop", BOOT_ID);
        cluster.on(1).done("update", "--ha=on", "shop");
        assertThat(cluster.shell(3, "shop", BOOT_ID)).isEqualTo(boot);
        cluster.shell(3, "shop", "echo yesterday >/mark; busybox sync");
        cluster.awaitCheckpoint(3, "shop");
        Path folder = Objects.requireNonNull(cluster.stored(3, "shop")).folder();
        Tool.run("cp", "-a", folder + "/root.qcow2", folder + "/lineage.json", backup.toString());
        cluster.shell(3, "shop", "echo today >/mark; busybox sync");
        cluster.awaitCheckpoint(3, "shop");
        cluster.on(1).refused(CONFLICT, "loses nothing", "cluster", "failover", "shop");

        cluster.kill(3);
        Tool.run("cp", "-a", backup + "/.", folder.toString());
        cluster.on(3).done("cluster", "status");

        int node = cluster.awaitRunning("shop", 1, 2);
        assertThat(cluster.shell(node, "shop", "busybox cat /mark")).isEqualTo("today\n");
        cluster.awaitAside(3, "shop");
        cluster.on(3).refused(CONFLICT, "--name", "cluster", "aside", "restore", "shop");
        cluster.on(3).done("cluster", "aside", "restore", "shop", "--name", "old");
        cluster.on(3).done("start", "old");
        assertThat(cluster.shell(3, "old", "busybox cat /mark")).isEqualTo("yesterday\n");
    }

    @Test
    @LongTest
    void shutdown_endsTheGuestsInOrder_andTheyStartAgain() throws Exception {
        cluster.run("night", 3);
        cluster.awaitCheckpoint(3, "night");
        cluster.shell(3, "night", "echo unsynced >/mark");

        cluster.on(2).done("cluster", "shutdown");

        assertThat(cluster.on(1).done("ps", "-q")).isEmpty();
        cluster.kill(3);
        awaitScheduling("night", "waiting to fail over");
        cluster.heal();
        cluster.on(1).done("cluster", "shutdown", "--undo");
        cluster.awaitRunning("night", 3);
        assertThat(cluster.shell(3, "night", "busybox cat /mark")).isEqualTo("unsynced\n");
    }

    @Test
    @LongTest
    void missingFolder_isRestored_andALossAboveTheBoundWaitsForAnOrder() throws Exception {
        cluster.run("safe", 3);
        cluster.shell(3, "safe", "echo kept >/mark; busybox sync");
        cluster.on(3).done("stop", "--force", "safe");
        cluster.awaitCheckpoint(3, "safe");
        FileTrees.deleteQuietly(Objects.requireNonNull(cluster.stored(3, "safe")).folder());
        awaitScheduling("safe", "failed over from node3");
        cluster.on(1).done("start", "safe");
        int node = cluster.awaitRunning("safe", 1, 2);
        assertThat(cluster.shell(node, "safe", "busybox cat /mark")).isEqualTo("kept\n");

        cluster.on(1).done("migrate", "safe", "node3");
        cluster.on(1).done("cluster", "config", "failover-max-loss", "0");
        try {
            cluster.awaitCheckpoint(3, "safe");
            cluster.kill(3);
            awaitScheduling("safe", "accepts the loss");
            cluster.on(1).done("cluster", "failover", "safe");
            node = cluster.awaitRunning("safe", 1, 2);
            assertThat(cluster.shell(node, "safe", "busybox cat /mark")).isEqualTo("kept\n");
        } finally {
            cluster.on(1).done("cluster", "config", "failover-max-loss", "unlimited");
        }
        cluster.heal();
        cluster.awaitAside(3, "safe");
    }

    @Test
    @LongTest
    void restoredNode_doesNotRestartAVmThatHasMigrated(@TempDir Path backup) throws Exception {
        String image = CountingVm.storeImage(cluster.nodes.home(3));
        cluster.on(3)
                .done(
                        "run",
                        "-d",
                        "--restart=always",
                        "--node=node3",
                        "--name=once",
                        "-m",
                        "128M",
                        image,
                        "busybox",
                        "sleep",
                        "9999");
        StoredVm vm = Objects.requireNonNull(cluster.stored(3, "once"));
        long runs = Objects.requireNonNull(vm.run()).number();
        Path data = DataFolder.of(cluster.nodes.home(3));
        cluster.freeze(3);
        Tool.run("cp", "-a", data + "/vms", data + "/cluster", backup.toString());
        cluster.thaw(3);
        cluster.on(3).done("migrate", "once", "node1");

        cluster.kill(3);
        List.of("vms", "cluster").forEach(name -> FileTrees.deleteQuietly(data.resolve(name)));
        Tool.run("cp", "-a", backup + "/vms", backup + "/cluster", data.toString());
        cluster.heal();

        cluster.awaitAside(3, "once");
        Path folder = AsideStore.of(cluster.nodes.home(3)).get("once").folder().resolve("vm");
        assertThat(Objects.requireNonNull(new StoredVm(vm.id(), null, folder).run()).number())
                .isEqualTo(runs);
        assertThat(cluster.info(3, "once").node()).isEqualTo("node1");
        cluster.nodes.await(
                "three voters",
                () -> !cluster.on(1).done("cluster", "status").contains("listener"));
    }

    @Test
    @LongTest
    void killedNode_keepsWhatTheCheckpointLacks_forItsUserToReadAndDelete() throws Exception {
        cluster.on(1).done("network", "create", "lab");
        cluster.on(3).done("volume", "create", "--disk", "--size", "64M", "data");
        String image = CountingVm.storeImage(cluster.nodes.home(3));
        cluster.on(3)
                .done(
                        "run",
                        "-d",
                        "--ha",
                        "-m",
                        "128M",
                        "--name=late",
                        "--network=lab",
                        "-v",
                        "data:/data",
                        image,
                        "busybox",
                        "sleep",
                        "9999");
        String addresses = "busybox ip -4 -o address | busybox awk '{ print $4 }'";
        String before = cluster.shell(3, "late", "echo early >/data/a; busybox sync; " + addresses);
        cluster.awaitCheckpoint(3, "late");
        cluster.on(1).done("cluster", "config", "checkpoint-interval", "3600");
        try {
            Thread.sleep(3000);
            cluster.shell(3, "late", "echo late >/data/b; busybox sync");
            cluster.kill(3);
            int node = cluster.awaitRunning("late", 1, 2);
            assertThat(cluster.shell(node, "late", addresses)).isEqualTo(before);
            assertThat(cluster.shell(node, "late", "busybox cat /data/a")).isEqualTo("early\n");
        } finally {
            cluster.on(1).done("cluster", "config", "checkpoint-interval", "1");
        }
        assertThat(
                        Api.ofWebConsole(cluster.on(1).done("web").strip())
                                .ask("GET", "/metrics", null, Map.of())
                                .body())
                .containsPattern("queztl_cluster_failovers_total [1-9]");

        cluster.heal();
        cluster.awaitAside(3, "late");
        List<String> events = new ArrayList<>();
        Nodes.of(cluster.nodes.home(1))
                .watch(
                        Instant.EPOCH,
                        event -> events.add(event.name() + " " + event.event()),
                        () -> false);
        assertThat(events).contains("late failover", "late set-aside");
        List<String> disks =
                cluster.on(3).done("cluster", "aside", "disks", "late").lines().toList();
        assertThat(disks).hasSize(2);
        String read = "mkdir -p /m; mount /dev/vda /m && cat /m/b";
        assertThat(cluster.on(3).done("run", "--disk", disks.getLast(), "--exec", read))
                .contains("late");
        cluster.on(3).done("cluster", "aside", "rm", "late");
        assertThat(Path.of(disks.getFirst())).doesNotExist();
    }

    @Test
    @LongTest
    void lostQuorum_pausesTheVm_andAStoppedDaemonDoesNot() throws Exception {
        cluster.run("calm", 3);
        String boot = cluster.shell(3, "calm", BOOT_ID);
        cluster.awaitCheckpoint(3, "calm");
        cluster.nodes.processes(3, "daemon").forEach(ProcessHandle::destroy);
        outlastALease();
        assertThat(cluster.nodes.processes(3, "daemon")).isEmpty();
        assertThat(cluster.shell(3, "calm", BOOT_ID)).isEqualTo(boot);
        cluster.heal();

        LeaseFile file = LeaseFile.of(cluster.nodes.home(3));
        long restarted = BootClock.nanos();
        cluster.nodes.await(
                "a new lease",
                () -> file.read() instanceof Lease lease && lease.askedNanos() > restarted);
        cluster.freeze(1);
        cluster.freeze(2);
        cluster.nodes.await("the pause", () -> cluster.info(3, "calm").state().equals("paused"));
        cluster.on(3).refused(CONFLICT, "lease has run out", "exec", "calm", "true");
        cluster.heal();
        cluster.nodes.await(
                "the resumption", () -> cluster.info(3, "calm").state().equals("running"));
        assertThat(cluster.shell(3, "calm", BOOT_ID)).isEqualTo(boot);

        cluster.nodes.processes(3, "RunnerMain").forEach(ProcessHandle::destroyForcibly);
        cluster.nodes.await(
                "a restart on the same node",
                () -> cluster.on(3).run("exec", "calm", "sh", "-c", BOOT_ID).status() == 0);
    }

    @Test
    @LongTest
    void stoppedVm_staysWithItsLostNode_untilItsUserStartsOrRemovesIt() throws Exception {
        cluster.run("idle", 3);
        cluster.run("junk", 3);
        cluster.shell(3, "idle", "echo kept >/mark; busybox sync");
        cluster.awaitCheckpoint(3, "idle");
        cluster.on(3).done("stop", "--force", "idle", "junk");
        cluster.kill(3);
        outlastALease();
        assertThat(cluster.stored(1, "idle")).isNull();
        assertThat(cluster.stored(2, "idle")).isNull();

        cluster.on(1).refused(CONFLICT, "fails over", "cluster", "leave", "--force", "node3");
        cluster.on(1).refused(UNAVAILABLE, "does not answer", "rm", "junk");
        cluster.on(1).done("rm", "-f", "junk");
        cluster.on(1).done("start", "idle");
        assertThat(cluster.shell(1, "idle", "busybox cat /mark")).isEqualTo("kept\n");
        cluster.heal();
        cluster.awaitAside(3, "idle");
        cluster.awaitAside(3, "junk");
    }

    @Test
    @LongTest
    void noSuitableNode_makesTheVmWait_andARebootedNodeDoesNotBootItsOldCopy() throws Exception {
        cluster.on(1).done("cluster", "label", "node3", "ssd=yes");
        cluster.run("picky", 3, "--node-label", "ssd=yes", "--restart", "always");
        cluster.awaitCheckpoint(3, "picky");
        StoredVm old = Objects.requireNonNull(cluster.stored(3, "picky"));
        long runs = Objects.requireNonNull(old.run()).number();
        cluster.kill(3);
        awaitScheduling("picky", "waiting to fail over: no node can take the VM");

        cluster.on(1).done("cluster", "label", "node2", "ssd=yes");
        cluster.awaitRunning("picky", 2);
        awaitScheduling("picky", "failed over from node3");
        cluster.heal();
        cluster.awaitAside(3, "picky");
        Path folder = AsideStore.of(cluster.nodes.home(3)).get("picky").folder().resolve("vm");
        assertThat(Objects.requireNonNull(new StoredVm(old.id(), null, folder).run()).number())
                .isEqualTo(runs);
    }

    @Test
    @LongTest
    void migration_takesTheLeaseAlong_andATargetThatHangsIsFenced() throws Exception {
        cluster.run("mover", 1);
        String boot = cluster.shell(1, "mover", BOOT_ID);
        cluster.on(1).done("migrate", "mover", "node2");
        assertThat(cluster.shell(2, "mover", "echo moved >/mark; busybox sync; " + BOOT_ID))
                .isEqualTo(boot);

        Path hold =
                Files.createFile(
                        cluster.nodes.checkpoints().resolve(MigrationStep.TARGET_GO.label()));
        Process migrate =
                cluster.on(2)
                        .builder("migrate", "mover", "node3")
                        .redirectErrorStream(true)
                        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                        .start();
        try {
            cluster.nodes.await("the hand-over", () -> Files.exists(Path.of(hold + ".reached")));
            cluster.freeze(3);
        } finally {
            Files.delete(hold);
        }
        assertThat(migrate.waitFor()).isNotZero();
        cluster.awaitRunning("mover", 2);
        assertThat(cluster.shell(2, "mover", "busybox cat /mark")).isEqualTo("moved\n");
        assertThat(cluster.shell(2, "mover", BOOT_ID)).isNotEqualTo(boot);
        cluster.heal();
        String id = cluster.info(2, "mover").key();
        cluster.nodes.await(
                "the end of the target",
                () -> VmStore.of(cluster.nodes.home(3)).folder(id) == null);
    }

    @Test
    @LongTest
    void whatCannotFailOver_isRefused_andUpdateChangesAStoppedVm(@TempDir Path folder)
            throws Exception {
        OwnFolders node = cluster.on(1);
        new OwnFolders(folder).refused(USAGE, "needs a cluster", "run", "-d", "--ha");
        node.refused(USAGE, "needs -d", "run", "--ha", "--exec", "true");
        node.refused(USAGE, "leave out --rm and --local", "run", "-d", "--ha", "--local");
        node.refused(USAGE, "expected 'on', 'off' or 'unfenced'", "run", "-d", "--ha=maybe");
        node.refused(USAGE, "the folder " + folder, "run", "-d", "--ha", "-v", folder + ":/m");
        node.done("volume", "create", "plain");
        node.refused(USAGE, "the folder volume 'plain'", "run", "-d", "--ha", "-v", "plain:/m");
        node.refused(USAGE, "--ha=unfenced", "run", "-d", "--ha", "--disk", "nbd://127.0.0.1:1/x");

        node.done("run", "-d", "--name=plain", "--node=node2", "-m", "128M", "--agent");

        node.done("stop", "--force", "plain");
        node.done("update", "--ha=on", "plain");
        node.done("start", "plain");
        cluster.awaitCheckpoint(2, "plain");
        node.refused(CONFLICT, "while it runs", "update", "--ha=off", "plain");
        node.done("stop", "--force", "plain");
        node.done("update", "--ha=off", "plain");
        node.done("start", "plain");
        assertThat(node.done("inspect", "plain")).doesNotContain("\"ha\"");
    }
}
