package io.queztl.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.Disk;
import io.queztl.Vm;
import io.queztl.VmBuilder;
import io.queztl.VmHost;
import io.queztl.e2e.cluster.TestCluster;
import io.queztl.e2e.support.DirectCli;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.images.disk.Ceph;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.RbdName;
import io.queztl.node.DemoCluster;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.TestCeph;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** VMs with disks in a real Ceph, through the launcher. {@link FioTest} checks their data. */
@Timeout(1800)
class RbdTest {
    /**
     * Writes number after number to the sector of that number, and prints each once it is written.
     */
    private static final String COUNT =
            "n=0; while echo $n | dd of=/dev/vda seek=$n conv=sync,fsync 2>/dev/null; do echo number $n; n=$((n + 1)); sleep 0.05; done; echo failed";

    @TempDir static Path folder;
    private static TestCeph server;
    private static Ceph ceph;
    private static OwnFolders queztl;

    /** For commands that start no runner. */
    private static DirectCli cli;

    @BeforeAll
    static void startCeph() throws Exception {
        server = TestCeph.start(folder.resolve("ceph"));
        ceph = new Ceph(server.environment());
        queztl = with("QUEZTL_CEPH_TIMEOUT=15");
        cli = DirectCli.of(queztl, server.environment());
    }

    @AfterEach
    void endVms() {
        OwnFolders.endProcesses(folder);
    }

    @AfterAll
    static void stopCeph() {
        if (server != null) {
            server.close();
        }
    }

    private static OwnFolders with(String variable) {
        List<String> launcher = new ArrayList<>(List.of("/usr/bin/env"));
        server.environment().forEach((name, value) -> launcher.add(name + "=" + value));
        launcher.add(variable);
        launcher.addAll(Queztl.command());
        return new OwnFolders(folder, launcher);
    }

    private static String created(String image) throws IOException {
        String disk = "rbd:" + TestCeph.POOL + "/" + image;
        ceph.create(RbdName.parse(disk), 64 << 20);
        return disk;
    }

    private static String[] run(String name, String disk, String script, String... more) {
        List<String> line =
                new ArrayList<>(
                        List.of(
                                "run", "-d", "--name", name, "-m", "160M", "--agent", "--disk",
                                disk, "--exec", script));
        line.addAll(List.of(more));
        return line.toArray(String[]::new);
    }

    private static String sector(String disk, long number) throws IOException {
        byte[] bytes = new byte[512];
        try (DiskImage image = ceph.open(RbdName.parse(disk), true)) {
            image.read(number * bytes.length, MemorySegment.ofArray(bytes));
        }
        return new String(bytes, StandardCharsets.US_ASCII).trim();
    }

    private static long counted(String log) {
        return Pattern.compile("number (\\d+)\\R").matcher(log).results().count();
    }

    /** Waits until a VM's log satisfies a condition, and returns it. */
    private static String awaitLog(OwnFolders on, String vm, Predicate<String> condition) {
        return await("the log of " + vm)
                .pollInterval(Duration.ofMillis(500))
                .until(
                        () -> {
                            Queztl.Result logs = on.run("logs", vm);
                            return logs.out() + logs.err();
                        },
                        condition);
    }

    private static void awaitProgress(OwnFolders on, String vm) {
        long before = counted(awaitLog(on, vm, _ -> true));
        assertThat(awaitLog(on, vm, log -> counted(log) > before + 2 || log.contains("failed")))
                .doesNotContain("failed");
    }

    /** Checks that the disk has each number that the stopped VM has printed. */
    private static void checkRecords(OwnFolders on, String vm, String disk) throws Exception {
        int count = (int) counted(on.done("logs", vm));
        assertThat(count).isPositive();
        byte[] bytes = new byte[512 * count];
        try (DiskImage image = ceph.open(RbdName.parse(disk), true)) {
            image.read(0, MemorySegment.ofArray(bytes));
        }
        for (int i = 0; i < count; i++) {
            assertThat(new String(bytes, 512 * i, 512, StandardCharsets.US_ASCII).trim())
                    .isEqualTo("" + i);
        }
    }

    private static ProcessHandle holder(String disk) throws IOException {
        String description =
                Objects.requireNonNull(ceph.describe(RbdName.parse(disk)).holder()).description();
        return ProcessHandle.of(Long.parseLong(description.split(" ")[1])).orElseThrow();
    }

    @Test
    void runningVm_isSnapshottedClonedAndGrown() throws Exception {
        String disk = "rbd:vms/data";
        String write = "echo %s | dd of=/dev/vda seek=%d conv=sync,fsync";
        queztl.done("image", "create", disk, "16M");
        queztl.done(run("data", disk, "sleep 100000"));
        cli.done("exec", "data", "sh", "-c", write.formatted("before", 0));
        assertThat(Files.readString(Path.of("/proc/" + holder(disk).pid(), "status")))
                .containsPattern("Seccomp:\\s+2");

        cli.done("snapshot", "data", "first");
        cli.done("disk", "snapshot", disk + "@one");
        queztl.done("disk", "clone", disk + "@one", "rbd:vms/copy");
        cli.done("disk", "resize", "data", "0", "32M");
        String grown =
                "until [ $(blockdev --getsize64 /dev/vda) = 33554432 ]; do sleep 0.1; done; ";
        cli.done(
                "exec",
                "data",
                "sh",
                "-c",
                grown + write.formatted("after", 0) + " && " + write.formatted("end", 65535));
        assertThat(cli.done("image", "info", disk))
                .contains("virtual-size: 33554432", "snapshots: one", "locked-by: process ");
        queztl.refused(9, "is in use by process", "disk", "rollback", disk + "@one");
        cli.done("snapshot", "data", "second");
        queztl.refused(12, "writes a disk on RBD", "restore", "--into", "data", "second");
        queztl.done("restore", "-d", "--name", "saved", "second");
        assertThat(
                        cli.done(
                                "exec",
                                "saved",
                                "sh",
                                "-c",
                                "head -n 1 /dev/vda; " + write.formatted("copy", 0)))
                .isEqualTo("after\n");
        cli.done("stop", "--force", "data");
        assertThat(List.of(sector(disk, 0), sector(disk, 65535))).containsExactly("after", "end");

        String both = "head -n 1 /dev/vda; head -n 1 /dev/vdb; blkdiscard /dev/vda";
        assertThat(
                        queztl.done(
                                "run",
                                "--disk",
                                "rbd:vms/copy",
                                "--disk",
                                disk + "@one,ro",
                                "--exec",
                                both))
                .isEqualToIgnoringWhitespace("before before");
        assertThat(sector("rbd:vms/copy", 0)).isEmpty();

        cli.done("disk", "rollback", disk + "@one");
        Path file = folder.resolve("exported.qcow2");
        queztl.done("image", "convert", disk, file.toString());
        queztl.done("image", "convert", file.toString(), "rbd:vms/imported");
        assertThat(sector("rbd:vms/imported", 0)).isEqualTo("before");
        assertThat(cli.done("disk", "ls", "--snapshots", disk)).isEqualTo(disk + "@one\n");
        cli.done("disk", "rm", "--snapshots", disk);
        assertThat(cli.done("disk", "ls", "rbd:vms").lines())
                .contains("rbd:vms/copy")
                .doesNotContain(disk);
    }

    @Test
    @LongTest
    void lock_refusesASecondVm_outlivesNoProcess_andFences() throws Exception {
        String disk = created("locked");
        queztl.done(run("first", disk, COUNT));
        awaitProgress(queztl, "first");
        ProcessHandle first = holder(disk);
        queztl.refused(
                4, "is in use by process " + first.pid(), "run", "--disk", disk, "--exec", "true");
        queztl.refused(
                4,
                "is in use by process " + first.pid(),
                "run",
                "--disk",
                disk + ",ro",
                "--exec",
                "true");

        first.destroyForcibly();
        first.onExit().get();
        checkRecords(queztl, "first", disk);
        queztl.done("start", "first");
        awaitProgress(queztl, "first");

        assertThat(queztl.done("disk", "unlock", disk)).startsWith("broke the lock of process ");
        assertThat(queztl.run("wait", "first").out()).isEqualTo("4\n");
        assertThat(awaitLog(queztl, "first", log -> log.contains("the VM has ended")))
                .contains("the lock of " + disk + " was broken");
        assertThat(queztl.done("inspect", "first")).contains("lost a disk");
    }

    @Test
    @LongTest
    void lockOfAHolderThatDiedElsewhere_isTakenOver() throws Exception {
        String disk = created("orphan");
        queztl.done(run("orphan", disk, COUNT));
        awaitProgress(queztl, "orphan");
        ProcessHandle holder = holder(disk);
        String address =
                Objects.requireNonNull(ceph.describe(RbdName.parse(disk)).holder()).address();
        String header =
                server.run("rbd", "info", "vms/orphan")
                        .replaceFirst("(?s).*rbd_data(\\.\\w+).*", "rbd_header$1");
        String note = "1 %s far other 7 1".formatted(address);
        CRC32C crc = new CRC32C();
        crc.update(note.getBytes(StandardCharsets.US_ASCII));
        server.run(
                "rados",
                "-p",
                TestCeph.POOL,
                "setxattr",
                header,
                "queztl.holder",
                "%s %08x".formatted(note, crc.getValue()));
        holder.destroyForcibly();
        holder.onExit().get();

        assertThat(queztl.done("run", "--disk", disk, "--exec", "head -n 1 /dev/vda"))
                .isEqualToIgnoringWhitespace("0");
        assertThat(server.run("ceph", "osd", "blocklist", "ls")).contains(address);
    }

    @Test
    @LongTest
    void silentOrFullCeph_pausesTheGuest() throws Exception {
        String disk = created("paused");
        queztl.done(run("paused", disk, COUNT));
        awaitProgress(queztl, "paused");
        server.stopOsd();
        try {
            awaitLog(
                    queztl,
                    "paused",
                    log -> log.contains("the VM is paused: Ceph does not answer for " + disk));
        } finally {
            server.continueOsd();
        }
        awaitProgress(queztl, "paused");

        server.setFull(true);
        try {
            awaitLog(
                    queztl,
                    "paused",
                    log ->
                            log.contains(
                                    "the VM is paused: cannot write to "
                                            + disk
                                            + ": the Ceph pool 'vms' is full"));
        } finally {
            server.setFull(false);
        }
        awaitProgress(queztl, "paused");

        server.stopOsd();
        try {
            awaitLog(queztl, "paused", log -> log.split("Ceph does not answer", -1).length > 2);
            queztl.done("stop", "--force", "paused");
            assertThat(queztl.run("wait", "paused").out()).isEqualTo("4\n");
        } finally {
            server.continueOsd();
        }
        checkRecords(queztl, "paused", disk);
    }

    @Test
    @LongTest
    void library_attachesAnImage() throws Exception {
        String disk = created("library");
        VmBuilder builder = VmHost.of(queztl.builder().environment()).builder();
        try (Vm vm =
                builder.disk(Disk.rbd(server.location("library").substring("rbd:".length())))
                        .build()) {
            vm.boot();
            vm.exec("sh", "-c", "echo java | dd of=/dev/vda conv=sync,fsync");
        }
        assertThat(sector(disk, 0)).isEqualTo("java");
    }

    @Test
    @LongTest
    void unusableCeph_isOneSentence() throws Exception {
        String[] run = {"run", "--disk", created("unusable"), "--exec", "true"};
        Path keyring =
                Files.writeString(
                        folder.resolve("wrong"),
                        "[client.queztl]\nkey = " + TestCeph.newKey() + "\n");
        with("CEPH_KEYRING=" + keyring).refused(4, "Ceph refused the key of client.queztl", run);
        with("CEPH_KEYRING=" + folder.resolve("none"))
                .refused(4, "keyring " + folder.resolve("none"), run);
        server.stopMonitor();
        try {
            with("QUEZTL_CEPH_TIMEOUT=8").refused(4, "no monitor of Ceph answers", run);
        } finally {
            server.continueMonitor();
        }
    }

    @Test
    @LongTest
    void migration_handsTheLockOver_andTakesItBackAfterAFailure() throws Exception {
        String disk = created("moving");
        try (TestCluster cluster = TestCluster.start(2, server.environment())) {
            OwnFolders node = cluster.node(1);
            node.done(run("moving", disk, COUNT, "--node", "node1"));
            awaitProgress(node, "moving");
            ProcessHandle source = holder(disk);

            // The source has released the lock, and the target has not taken it.
            Path step = Files.createFile(cluster.checkpoints().resolve("target-go"));
            Path reached = cluster.checkpoints().resolve("target-go.reached");
            Path said = folder.resolve("migrate.err");
            Process failing =
                    node.builder("migrate", "moving", "node2")
                            .redirectErrorStream(true)
                            .redirectOutput(said.toFile())
                            .start();
            await("the target").until(() -> Files.exists(reached) || !failing.isAlive());
            assertThat(reached).as(Files.readString(said)).exists();
            assertThat(ceph.describe(RbdName.parse(disk)).holder()).isNull();
            ProcessHandle.of(Long.parseLong(Files.readString(reached)))
                    .orElseThrow()
                    .destroyForcibly();
            Files.delete(step);
            assertThat(failing.waitFor()).isNotZero();
            awaitProgress(node, "moving");
            assertThat(holder(disk)).isEqualTo(source);

            for (int i = 0; i < Integer.getInteger("queztl.test.migrations", 2); i++) {
                ProcessHandle before = holder(disk);
                System.out.print(
                        node.done("migrate", "--json", "moving", DemoCluster.name(2 - i % 2)));
                awaitProgress(node, "moving");
                assertThat(holder(disk)).isNotEqualTo(before);
            }
            node.done("stop", "--force", "moving");
            checkRecords(node, "moving", disk);
        }
    }
}
