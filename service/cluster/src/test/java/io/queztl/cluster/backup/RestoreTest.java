package io.queztl.cluster.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.backup.BackupFile;
import io.queztl.api.backup.BackupPath;
import io.queztl.api.backup.RestoreRequest;
import io.queztl.api.backup.Retention;
import io.queztl.api.backup.VmSelection;
import io.queztl.api.control.VmStream;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.VolumePaths;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.Images;
import io.queztl.images.ext4.Ext4Writer;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import io.queztl.store.backup.Repository;
import io.queztl.store.backup.Storage;
import io.queztl.store.backup.Storages;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.UUID;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class RestoreTest extends BackupsFixture {
    private static final Map<String, String> SHOP = Map.of(VmSelection.PROJECT, "shop");
    private static final List<String> PROJECT = List.of(VmSelection.PROJECT + "=shop");

    private static final int FILES = 200, FILE_BYTES = 100_000;

    /** What a Docker client has asked for. */
    private static final String CONTAINER =
            """
            {"version": 1, "Image": "web",
             "Config": {"Labels": {"com.docker.compose.project": "shop"}},
             "HostConfig": {"Binds": ["uploads:/up:rw"], "NetworkMode": "shop", "Dns": null,
                            "Links": ["/db:/web/db"],
                            "PortBindings": {"80/tcp": [{"HostPort": "8080"}]}},
             "Mounts": [{"Source": "uploads", "Target": "/up"}]}
            """;

    @BeforeEach
    void backUpAProject() throws Exception {
        node.networks().create(NetworkRequest.named("shop"));
        NetConfig card =
                NetConfig.named("shop,alias=front")
                        .forwarding(PublishedPorts.parse(List.of("8080:80")));
        StoredVm web = define("web", SHOP, volume("uploads"), card);
        Files.writeString(web.folder().resolve(StoredVm.CONTAINER), CONTAINER);
        Files.writeString(define("worker", SHOP, volume("uploads")).log(), "the worker's log");
        define("other", Map.of());
        Files.writeString(order("uploads"), "older order");
        backUp("web");
        Files.writeString(order("uploads"), "newer order");
        backUp("worker");
        backUp("other");
    }

    private Path order(String volume) {
        return VolumePaths.folder(home, volume).resolve("order");
    }

    private VmSpec spec(String vm) {
        return VmSpecJson.read(node.store().get(vm).description(), home);
    }

    private List<String> restore(List<String> labels, @Nullable String suffix, boolean useVolumes)
            throws InterruptedException {
        return backups.restoreAll(
                new RestoreRequest(
                        List.of(), labels, false, null, null, suffix, useVolumes, false, false),
                place,
                printed::add);
    }

    @Test
    void project_comesBackWithItsVolumeOfTheNewestBackup() throws Exception {
        newHost();
        assertThat(restore(PROJECT, null, false)).containsExactly("web", "worker");
        assertThat(node.volumes().users("uploads")).containsExactlyInAnyOrder("web", "worker");
        assertThat(order("uploads")).hasContent("newer order");
        assertThat(PublishedPorts.of(spec("web").devices())).hasSize(1);
        assertThat(spec("web").networks().getFirst().aliases()).containsExactly("front");
    }

    @Test
    void vmsThatAreRestoredOneByOne_shareTheirVolume_butACopyDoesNot() throws Exception {
        newHost();
        backups.restore("worker", place, null, printed::add);
        backups.restore("web", place, null, printed::add);
        assertThat(node.volumes().users("uploads")).containsExactlyInAnyOrder("web", "worker");
        backups.restore("web", place, "copy", printed::add);
        assertThat(order("uploads-restored-1")).hasContent("older order");
    }

    @Test
    void volumeNameTakenDuringTheRestore_isAConflict_andARepeatWorks() throws Exception {
        Consumer<String> rival =
                line -> {
                    if (line.contains("uploads-restored-1")) {
                        assertThatCode(() -> volume("uploads-restored-1"))
                                .doesNotThrowAnyException();
                    }
                };
        assertThatThrownBy(() -> backups.restore("web", place, "copy", rival))
                .hasMessageContaining("created volume 'uploads-restored-1' during this restore");
        assertThat(order("uploads-restored-1")).doesNotExist();
        backups.restore("web", place, "copy", printed::add);
        assertThat(order("uploads-restored-2")).hasContent("older order");
    }

    @Test
    void newestBackupThatARetentionReplaces_isFollowedByItsSuccessor() throws Exception {
        Storage storage = Storages.of(home, () -> now).open(place, false, () -> {});
        try (Repository listed = new Repository(storage, () -> now, () -> {})) {
            String successor = backUp("web");
            backups.prune("web", place, new Retention(1, 0, 0, 0), false, printed::add);

            assertThat(new BackupChoice(listed, Map.of(), now, printed::add).of("web").name())
                    .isEqualTo(successor);
        }
    }

    @Test
    void copyBesideItsOriginal_hasItsOwnNetwork_andNoPortsOrProject() throws Exception {
        backups.restore("web", place, "copy", printed::add);
        assertThat(PublishedPorts.of(spec("copy").devices())).isEmpty();
        assertThat(spec("copy").networks())
                .containsExactly(new Membership("shop-copy", List.of("front", "web"), null));
        assertThat(node.store().get("copy").metadata().labels()).isEmpty();
        assertThat(node.store().get("copy").folder().resolve(StoredVm.CONTAINER))
                .content()
                .contains("\"uploads-restored-1:/up:rw\"", "\"Links\":[]")
                .doesNotContain("8080", "compose", "\"uploads\"");
        assertThat(printed).anyMatch(line -> line.contains("none of its ports"));
    }

    @Test
    void copiesWithASuffix_haveTheirOwnVolumeAndNetwork() throws Exception {
        assertThat(restore(PROJECT, "-2", false)).containsExactly("web-2", "worker-2");
        assertThat(node.volumes().users("uploads-2"))
                .containsExactlyInAnyOrder("web-2", "worker-2");
        assertThat(spec("web-2").networks())
                .containsExactly(new Membership("shop-2", List.of("front", "web"), null));
        assertThat(node.networks().get("shop-2").subnet())
                .isNotEqualTo(node.networks().get("shop").subnet());
    }

    @Test
    void nameOfAVm_meansItsOwnBackups_alsoAfterARename() throws Exception {
        node.store().rename(node.store().get("worker"), "clerk");
        define("worker", Map.of());
        Retention one = new Retention(1, 0, 0, 0);
        assertThatThrownBy(() -> backups.restore("worker", place, "copy", printed::add))
                .hasMessageContaining("now named 'clerk'");
        assertThatThrownBy(() -> backups.prune("worker", place, one, true, printed::add))
                .hasMessageContaining("no backup");
        backUp("worker");
        assertThat(extract(new BackupPath("clerk", "uploads", "order"))).contains("newer order");
        backUp("clerk");
        assertThat(backups.prune("clerk", place, one, true, printed::add))
                .singleElement()
                .asString()
                .startsWith("worker-");
    }

    @Test
    void copy_followsLinksToCopies_andHasNoWritableFolderOfTheOriginal() throws Exception {
        Path shared = Files.createDirectory(folder.resolve("shared"));
        Membership linked =
                new Membership(
                        Membership.DEFAULT,
                        List.of(),
                        null,
                        Map.of("database", node.store().get("other").id().substring(0, 12)));
        define(
                "app",
                Map.of(),
                new ShareConfig(shared, "shared", true),
                NetConfig.named("shop").in(List.of(linked)));
        backUp("app");
        backups.restoreAll(
                new RestoreRequest(
                        List.of("app", "other"),
                        List.of(),
                        false,
                        null,
                        null,
                        "-2",
                        false,
                        false,
                        false),
                place,
                printed::add);

        assertThat(spec("app-2").networks())
                .containsExactly(
                        new Membership(
                                "bridge-2",
                                List.of("app"),
                                null,
                                Map.of(
                                        "database",
                                        node.store().get("other-2").id().substring(0, 12))));
        assertThat(node.volumes().users("shared-2")).containsExactly("app-2");
        assertThat(spec("app-2").devices(ShareConfig.class))
                .extracting(ShareConfig::folder)
                .containsExactly(VolumePaths.folder(home, "shared-2"));
        assertThat(printed).anyMatch(line -> line.contains("in place of the folder " + shared));
    }

    @Test
    void vmThatWouldGetSomethingOfTheHost_needsConsent() throws Exception {
        Path base = folder.resolve("base.raw");
        Path overlay = folder.resolve("overlay.qcow2");
        Images.createRaw(base, 1 << 20);
        Images.createOverlay(overlay, base, ImageFormat.RAW);
        define(
                "backed",
                Map.of(),
                new DiskConfig(
                        overlay.toString(), ImageFormat.QCOW2, true, "", false, true, false));
        define("sharing", Map.of(), new ShareConfig(folder, "all", false));
        define("booting", Map.of());
        backUp("backed");
        backUp("sharing");
        Files.delete(folder.resolve("kernel"));
        backUp("booting");
        newHost();

        for (String vm : List.of("backed", "sharing", "booting")) {
            assertThatThrownBy(() -> backups.restore(vm, place, null, printed::add))
                    .hasMessageContainingAll(folder.toString(), "--host-access");
            assertThat(node.find(vm)).isNull();
            backups.restoreAll(
                    new RestoreRequest(
                            List.of(vm), List.of(), false, null, null, null, false, false, true),
                    place,
                    printed::add);
        }
    }

    @Test
    void refusals_comeBeforeTheDataIsRead() throws Exception {
        damage("order");
        assertThatThrownBy(() -> restore(PROJECT, null, false))
                .hasMessageContaining("there is a VM");
        node.remove("web", false);
        node.remove("worker", false);
        assertThatThrownBy(() -> backups.restore("web", place, null, printed::add))
                .hasMessageContaining("--use-volumes");
        assertThatThrownBy(() -> restore(PROJECT, null, false))
                .hasMessageContaining("--use-volumes");
        assertThat(backups.list(place)).allMatch(each -> each.damaged() == null);

        assertThat(restore(PROJECT, null, true)).containsExactly("web", "worker");
        assertThat(node.volumes().list()).hasSize(1);
    }

    @Test
    void damageElsewhere_blocksNoIntactPart() throws Exception {
        newHost();
        damage("the worker's log");
        backups.restore("worker", place, null, printed::add);
        assertThat(printed).anyMatch(line -> line.contains("without its log"));

        damage("kernel");
        assertThatThrownBy(() -> backups.restore("web", place, "copy", printed::add))
                .hasMessageContaining("wrong checksum");
        assertThat(node.volumes().list()).hasSize(1);
        assertThat(backups.restoreVolume("web", place, "uploads", "saved", printed::add))
                .isEqualTo("saved");
        assertThat(order("saved")).hasContent("older order");
        assertThat(backups.files(new BackupPath("web", null, "/mnt/uploads"), place, false))
                .extracting(BackupFile::path)
                .containsExactly("/mnt/uploads/order");
        assertThat(extract(new BackupPath("web", "uploads", "order")))
                .startsWith("order")
                .contains("older order");
    }

    /** Returns how many bytes this process has read so far. */
    private static long bytesRead() throws IOException {
        String line = Files.readAllLines(Path.of("/proc/self/io")).getFirst();
        return Long.parseLong(line.substring("rchar: ".length()));
    }

    @Test
    void oneFileOfADiskOrFolder_isRestoredWithoutReadingATenth() throws Exception {
        Random random = new Random(1);
        Path disk = folder.resolve("disk.raw");
        DeviceConfig volume = volume("many");
        byte[] content = new byte[FILE_BYTES];
        try (Spool spool = Spool.in(folder, 2L * FILES * FILE_BYTES)) {
            FileTree tree = new FileTree(spool);
            for (int i = 0; i < FILES; i++) {
                random.nextBytes(content);
                tree.file("file" + i, 0644, content);
                Files.write(VolumePaths.folder(home, "many").resolve("file" + i), content);
            }
            Ext4Writer.write(tree, disk, 64 << 20, new UUID(1, 2), "x", 0);
        }
        define(
                "large",
                Map.of(),
                new DiskConfig(disk.toString(), ImageFormat.RAW, false, "", false, false, false),
                volume);
        backUp("large");

        for (String path : List.of("/file", "/mnt/many/file")) {
            extract(new BackupPath("large", null, path + 0)); // loads the classes
            long before = bytesRead();
            String tar = extract(new BackupPath("large", null, path + (FILES - 1)));
            assertThat(bytesRead() - before).as(path).isLessThan(FILES * FILE_BYTES / 10);
            assertThat(tar.contains(new String(content, StandardCharsets.ISO_8859_1))).isTrue();
        }
    }

    private String extract(BackupPath path) throws Exception {
        ByteArrayOutputStream tar = new ByteArrayOutputStream();
        try (VmStream archive = backups.extract(path, place)) {
            archive.copyTo(tar, OutputStream.nullOutputStream(), () -> true);
        }
        return tar.toString(StandardCharsets.ISO_8859_1);
    }

    @Test
    void before_choosesAnOlderBackup() throws Exception {
        Instant mistake = now;
        Files.delete(order("uploads"));
        backUp("worker");
        newHost();
        RestoreRequest all =
                new RestoreRequest(
                        List.of(), List.of(), true, mistake, null, null, false, false, false);
        assertThat(backups.restoreAll(all, place, printed::add)).hasSize(3);
        assertThat(order("uploads")).hasContent("newer order");
    }
}
