package io.queztl.e2e.cluster;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.CheckpointInfo;
import io.queztl.api.Node;
import io.queztl.api.StopOptions;
import io.queztl.api.control.Operation;
import io.queztl.base.ErrorCode;
import io.queztl.e2e.daemon.Api;
import io.queztl.e2e.daemon.Browser;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.TerminalSession;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.images.disk.DiskUnits;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.MigratableImage;
import io.queztl.images.disk.UnlockedImage;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.CheckpointCopy;
import io.queztl.store.checkpoint.CheckpointStatus;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The checkpoints of real VMs, compared with their disks. */
@WhenChanged({
    "api.needs",
    "cluster.checkpoint",
    "guests.identity",
    "runner.checkpoint",
    "store.checkpoint"
})
class CheckpointTest extends ClusterFixture {
    private static final int USAGE = ErrorCode.INVALID_ARGUMENT.exitStatus();
    private static final int CONFLICT = ErrorCode.CONFLICT.exitStatus();
    private static final String VM = "kept";

    @TempDir Path files;
    private int owner = 1;

    @BeforeEach
    void shortenTheInterval() throws Exception {
        api(1).cluster().configure("checkpoint-interval", "1");
    }

    private void run(String... options) throws Exception {
        List<String> words =
                new ArrayList<>(
                        List.of(
                                "run", "-d", "--ha", "--name", VM, "--node", "node1", "-m",
                                "192M"));
        words.addAll(List.of(options));
        node(1).done(words.toArray(String[]::new));
    }

    private void runWithDisk() throws Exception {
        Path disk = files.resolve("data.raw");
        Images.createRaw(disk, 8 << 20);
        run(
                "--disk",
                disk + ",format=raw",
                CountingVm.storeImage(cluster().home(1)),
                "sleep",
                "9999");
    }

    private void shell(String line) throws Exception {
        Operation.Exec script = Operation.Exec.script(line + "; busybox sync");
        assertThat(api(owner).exec(VM, script, null, System.out, System.out)).isZero();
    }

    private void write(int unit) throws Exception {
        shell(
                "busybox dd if=/dev/urandom of=/dev/vdb bs=64k seek=%d count=2 conv=fsync 2>/dev/null; echo %1$d >>/marks"
                        .formatted(unit));
    }

    private StoredVm stored() {
        return VmStore.of(cluster().home(owner)).get(VM);
    }

    private Path copy(int node, String id) {
        return MemberFile.folder(cluster().home(node)).resolve("checkpoints").resolve(id);
    }

    /** Waits for a checkpoint of now on both other nodes, and compares it with some files. */
    private void assertHeld(Map<String, Path> parts) throws Exception {
        Instant now = Instant.now();
        await("a checkpoint on two nodes")
                .until(() ->
                        CheckpointStatus.info(stored()) instanceof CheckpointInfo info
                                && info.nodes().size() == 2
                                && Instant.parse(requireNonNull(info.taken())).isAfter(now));
        for (int node = 1; node <= 3; node++) {
            if (node != owner) {
                assertHeld(copy(node, stored().id()), parts);
            }
        }
    }

    private void assertHeld(Path held, Map<String, Path> parts) throws Exception {
        // Only the daemon may open its folder, and the VM's other files may still change.
        Path mine = Files.createTempDirectory(files, "copy");
        do {
            for (String name : List.of("root", "units")) {
                Files.copy(
                        held.resolve(name),
                        mine.resolve(name),
                        StandardCopyOption.REPLACE_EXISTING);
            }
        } while (Files.mismatch(held.resolve("root"), mine.resolve("root")) >= 0);
        try (CheckpointCopy copy = CheckpointCopy.open(mine)) {
            Checkpoint checkpoint = requireNonNull(copy.checkpoint());
            assertThat(checkpoint.parts())
                    .extracting(part -> part.target().name())
                    .containsAll(parts.keySet());
            for (Checkpoint.Part part : checkpoint.parts()) {
                if (parts.get(part.target().name()) instanceof Path file) {
                    assertSame(copy.read(checkpoint.sequence(), part), part.target(), file);
                }
            }
        }
    }

    private static void assertSame(DiskUnits held, Checkpoint.Target target, Path file)
            throws IOException {
        try (DiskUnits disk =
                new UnlockedImage(file, target.format(), true, MigratableImage.Baseline.BACKING)) {
            assertThat(held.size()).as(target.name()).isEqualTo(disk.size());
            BitSet units = disk.units();
            units.or(held.units());
            assertThat(units.isEmpty()).as(target.name()).isFalse();
            for (int unit : units.stream().toArray()) {
                assertThat(read(held, unit))
                        .as("unit %d of %s", unit, target.name())
                        .isEqualTo(read(disk, unit));
            }
        }
    }

    private static String read(DiskUnits disk, int unit) throws IOException {
        byte[] bytes = new byte[DiskUnits.UNIT];
        return disk.read(unit, bytes) ? UUID.nameUUIDFromBytes(bytes).toString() : "zeros";
    }

    private Map<String, Path> own(String... names) {
        return Stream.of(names).collect(Collectors.toMap(name -> name, stored().folder()::resolve));
    }

    @Test
    @LongTest
    void everyChangeOfAVm_isHeldByBothOtherNodes_untilItIsRemoved() throws Exception {
        runWithDisk();
        Map<String, Path> data = Map.of("attached/disk0.raw", files.resolve("data.raw"));
        write(1);
        assertHeld(data);
        node(1).done("disk", "resize", VM, "1", "16M");
        write(200);
        assertHeld(data);
        assertThat(node(2).done("ps"))
                .containsPattern("UPTIME CHECKPOINT  PORTS.*\nkept .* \\d+s +sync  ");

        write(2);
        node(1).done("stop", "--force", VM);
        assertHeld(own("root.qcow2", "run.json"));
        node(1).done("start", VM);
        write(5);
        assertHeld(data);

        shell(
                "(while :; do busybox dd if=/dev/urandom of=/busy bs=64k count=8 conv=fsync; done) >/dev/null 2>&1 & :");
        cluster().migrate(VM, 2);
        owner = 2;
        write(6);
        assertHeld(own("attached/disk0.raw"));
        String snapshot = node(2).done("snapshot", VM).strip();
        write(7);
        assertHeld(own("attached/disk0.raw"));

        node(2).done("restore", snapshot, "--into", VM);
        write(8);
        assertHeld(own("restored/disk0.qcow2"));
        node(2).done("stop", "--force", VM);
        assertHeld(own("restored/disk0.qcow2", "restored/root.qcow2"));
        node(2).done("snapshot", "rm", snapshot);

        String id = stored().id();
        node(1).done("rm", VM);
        await("the deletion of the copies")
                .until(() -> Stream.of(1, 2, 3).noneMatch(node -> Files.exists(copy(node, id))));
    }

    @Test
    void whatCannotFailOver_isRefused_andUpdateChangesAStoppedVm() throws Exception {
        OwnFolders node = node(1);
        new OwnFolders(files).refused(USAGE, "needs a cluster", "run", "-d", "--ha");
        node.refused(USAGE, "needs -d", "run", "--ha", "--exec", "true");
        node.refused(USAGE, "leave out --rm and --local", "run", "-d", "--ha", "--local");
        node.refused(USAGE, "expected 'on', 'off', 'unfenced' or", "run", "-d", "--ha=maybe");
        node.refused(USAGE, "the folder " + files, "run", "-d", "--ha", "-v", files + ":/m");
        Node api = api(1);
        api.volumes().create("plain", Map.of());
        node.refused(USAGE, "the folder volume 'plain'", "run", "-d", "--ha", "-v", "plain:/m");
        node.refused(USAGE, "--ha=unfenced", "run", "-d", "--ha", "--disk", "nbd://127.0.0.1:1/x");

        owner = 2;
        String kernel = "--kernel=" + TinyKernel.PRINT_AND_HALT.write(files);
        node(2).done("run", "-d", "--name", VM, "--node=node2", "-m", "16M", kernel);
        api.stop(VM, StopOptions.FORCE);
        node.done("update", "--ha=on", VM);
        api.start(VM, _ -> {});
        assertHeld(Map.of());
        node.refused(CONFLICT, "while it runs", "update", "--ha=off", VM);
        api.stop(VM, StopOptions.FORCE);
        node.done("update", "--ha=off", VM);
        api.start(VM, _ -> {});
        assertThat(node.done("inspect", VM)).doesNotContain("\"ha\"");

        node.done("rm", "-f", VM);
        assertThat(
                        TerminalSession.run(
                                node(2).builder(
                                                "run",
                                                "-d",
                                                "--ha",
                                                "--name",
                                                VM,
                                                "--node=node2",
                                                "-m",
                                                "16M",
                                                kernel)))
                .contains("can fail over only after its first checkpoint");
    }

    @Test
    void firmwareVariables_areHeld_andRestMetricsAndTheWebConsoleSaySo() throws Exception {
        Path variables = files.resolve("vars.fd");
        run("--firmware", "ovmf", "--firmware-vars", variables.toString());
        byte[] first = Files.readAllBytes(variables);
        await("a write of the firmware")
                .until(() -> !Arrays.equals(first, Files.readAllBytes(variables)));
        node(1).done("pause", VM);
        assertHeld(Map.of("attached/variables", variables));

        String url = node(2).done("web").strip();
        Api api = Api.ofWebConsole(url);
        assertThat(api.done("GET", "/v1/vms/" + VM).at("/checkpoint/nodes").toString())
                .isEqualTo("[\"node2\",\"node3\"]");
        assertThat(api.ask("GET", "/metrics", null, Map.of()).body())
                .containsPattern("queztl_vm_checkpoint_age_seconds\\{.*vm=\"kept\"} \\d")
                .containsPattern("queztl_vm_checkpoint_copies\\{.*vm=\"kept\"} 2");
        try (Browser browser = Browser.start(files)) {
            browser.open(url);
            browser.await("document.body.textContent.includes('kept')");
            browser.value("location.hash = '#/vm/kept'");
            browser.await("document.body.textContent.includes(' old, on node2 and node3.')");
        }
    }
}
