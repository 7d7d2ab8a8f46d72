package io.queztl.e2e.formats;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.VmEvent;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Tool;
import io.queztl.guests.distro.Distro;
import io.queztl.guests.distro.DistroImage;
import io.queztl.guests.kernel.KernelStore;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.CacheDisks;
import io.queztl.guests.oci.ImageBlobs;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.ImageWork;
import io.queztl.guests.oci.StepStore;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.testkit.Prerequisites;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Opens what {@code fixtures/write-data.sh} had the release store, in another folder. */
@Timeout(600)
class StoredDataTest {
    @TempDir Path folder = Path.of("");

    @BeforeEach
    void unpack() throws Exception {
        Release.BDF240BC.unpack("data.tar.xz", folder);
    }

    @AfterEach
    void endProcesses() {
        OwnFolders.endProcesses(folder.resolve("data"));
    }

    private Home home() {
        return new Home(
                Map.of("XDG_DATA_HOME", folder + "/data", "XDG_CACHE_HOME", folder + "/cache"));
    }

    /** Returns a file of an ext4 file system. */
    private static String read(Path disk, String file) throws Exception {
        Path debugfs = Tool.find("debugfs");
        Prerequisites.require(Files.exists(debugfs), "debugfs is not installed");
        return Tool.result(
                        new ProcessBuilder(
                                debugfs.toString(), "-R", "cat " + file, disk.toString()))
                .out();
    }

    @Test
    void kernel_isTheDefault_andBoots_unlessItsVersionIsNewer() throws Exception {
        OwnFolders own = new OwnFolders(folder.resolve("data"));
        assertThat(KernelStore.of(home()).chosen()).isEqualTo("mine");
        assertThat(own.run("run", "--kernel", "mine", "--debug-exit").status())
                .as("the kernel's own exit status")
                .isEqualTo(43);

        Files.writeString(
                folder.resolve("data/queztl/kernels/mine/kernel.properties"),
                "version=2\n",
                APPEND);
        own.refused(ErrorCode.BAD_KERNEL.exitStatus(), "kernel 'mine' has version 2", "run");
    }

    @Test
    void vm_startsWithItsDiskVolumeAndCopiedFiles() throws Exception {
        OwnFolders own = new OwnFolders(folder.resolve("data"));
        KernelStore.of(home()).choose(KernelStore.STOCK);
        own.done("start", "kept");
        assertThat(own.done("wait", "kept")).isEqualTo("0\n");
        String root = "built\nkept\nkept\n", volume = "kept\nkept\n", copied = "copied\nkept\n";
        assertThat(own.done("logs", "kept"))
                .isEqualTo("built\nkept\nkept\nkept\n" + root + volume + copied);
    }

    @Test
    void eventsAndCopiedFiles_ofANewerVersion_areNotMisread() throws Exception {
        VmStore store = VmStore.of(home());
        Path events = folder.resolve("data/queztl/vms/events");
        List<String> lines = Files.readAllLines(events);
        Files.writeString(events, lines.getLast().replaceFirst("}$", ",\"version\":2}\n"), APPEND);
        List<VmEvent> read = new ArrayList<>();
        store.journal().watch(Instant.EPOCH, read::add, () -> false);
        assertThat(read).hasSameSizeAs(lines);

        StoredVm vm = store.get("kept");
        Path list = vm.folder().resolve("files.json");
        Files.writeString(list, "{\"version\":2," + Files.readString(list).substring(1));
        assertThatThrownBy(() -> PendingFiles.list(vm)).hasMessageContaining("has version 2");
    }

    @Test
    void build_keepsItsLayersStepsAndCacheMount() throws Exception {
        CacheFolder cache = CacheFolder.of(home());
        ImageStore images = new ImageStore(cache, home(), _ -> {});
        ImageStore.Image built = images.stored(ImageReference.parse("built:1"));
        try (ImageWork work = images.work()) {
            ImageBlobs blobs = work.export(built);
            assertThat(blobs.layers()).hasSize(2);
            assertThat(blobs.manifest().digest()).isEqualTo(built.digest());
        }

        StepStore steps = new StepStore(cache);
        Set<String> mount = Set.of(steps.mounts().list().getFirst().key());
        try (BuildDisks build = BuildDisks.in(steps);
                CacheDisks.Lease lease = steps.mounts().lease(mount, build)) {
            assertThat(steps.list()).as("the disks of steps are made again as layers").isEmpty();
            Path disk = requireNonNull(lease.take(mount.iterator().next()));
            assertThat(read(disk, "/content/log")).isEqualTo("built\n");
        }
    }

    @Test
    void copyThatIsSetAside_hasItsDisks() throws Exception {
        AsideStore.Copy copy = AsideStore.of(home()).get("aside");
        assertThat(copy.notice()).contains("because it has failed over to node 'b'");
        assertThat(copy.disks())
                .map(disk -> disk.toFile().getName())
                .containsExactly("root.qcow2", "disk.raw");
        assertThat(read(copy.disks().getLast(), "/log")).isEqualTo("aside\n");
    }

    @Test
    void distribution_isCached() throws Exception {
        Path disk = requireNonNull(new DistroImage(Distro.named("debian:13"), home()).cached());
        try (InputStream in = Files.newInputStream(disk)) {
            assertThat(in.readNBytes(15)).asString().isEqualTo("a distribution\n");
        }
    }
}
