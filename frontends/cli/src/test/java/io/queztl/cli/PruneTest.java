package io.queztl.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.json.Json;
import io.queztl.guests.oci.ImageStore;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.Images;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Test;

class PruneTest extends CliFixture {
    private static final int MIB = 1 << 20;

    private Path write(String path, int bytes) throws IOException {
        Path file = folder.resolve(path.replaceFirst("/", "/queztl/"));
        byte[] data = new byte[bytes];
        new Random(1).nextBytes(data);
        Files.createDirectories(Objects.requireNonNull(file.getParent()));
        return Files.write(file, data);
    }

    /** Stores an image of 1 MiB. */
    private Path image(String name, boolean pulled) {
        return new ImageStore(CacheFolder.of(home()), home(), _ -> {})
                .adopt(
                        ImageReference.parse(name),
                        Digest.of(name.getBytes(UTF_8)),
                        pulled,
                        work -> {
                            ImageStore.writeDefaultMetadata(folder);
                            for (String file : List.of("config.json", "image.properties")) {
                                Files.copy(
                                        folder.resolve("image").resolve(file), work.resolve(file));
                            }
                            Files.move(write("data/disk", MIB), work.resolve("disk.raw"));
                        })
                .disk();
    }

    private Map<?, ?> df(String kind) throws Json.SyntaxException {
        return ((List<?>) Objects.requireNonNull(Json.parse(done("df", "--json"))))
                .stream()
                        .<Map<?, ?>>map(each -> (Map<?, ?>) each)
                        .filter(each -> kind.equals(each.get("kind")))
                        .findAny()
                        .orElseThrow();
    }

    private long mebibytes(String kind, String member) throws Json.SyntaxException {
        return (Long) Objects.requireNonNull(df(kind).get(member)) / MIB;
    }

    @Test
    void withoutAKind_onlyEndedVmsGo_andOnlyTheirNamesArePrinted() throws IOException {
        end(create("old"));
        create("new");
        Path disk = write("data/disks/mine.qcow2", 1);

        assertThat(run("prune", "-f")).isEqualTo(new Result(0, "old\n", ""));
        assertThat(done("ps", "-aq")).isEqualTo("new\n");
        assertThat(disk).exists();
    }

    @Test
    void withoutConfirmation_nothingGoes() throws IOException {
        Path disk = write("data/disks/mine.qcow2", 1);

        assertThat(run("prune", "disks").err()).contains("add -f");
        assertThat(done("prune", "-nf", "disks")).isEqualTo("disks mine\n");
        assertThat(run("prune", "-f", "disks", "cluster").status()).isEqualTo(2);
        assertThat(disk).exists();
    }

    @Test
    void all_takesCachesAndEndedVms_andNoOtherData() throws IOException {
        end(create("old", "pulled"));
        Path running = WorkFolder.make(CacheFolder.of(home()).folder("runs"), "run-");
        List<Path> caches =
                List.of(
                        image("pulled", true),
                        write("cache/debian/vmlinuz", 1),
                        write("cache/debian-12/disk.raw", 1),
                        write("cache/warm/1f/made-of", 1),
                        write("cache/images/steps/a.raw", 1),
                        write("cache/images/layers/a", 1),
                        write("cache/kernel-build/a/b", 1),
                        write("cache/aot/12.aot", 1),
                        write("cache/logs/gone.log", 1),
                        write("cache/runs/run-1/disk", 1),
                        write("cache/runs/run-1.lock", 0));
        done("volume", "create", "data");
        List<Path> data =
                List.of(
                        image("built", false),
                        write("data/disks/mine.qcow2", 1),
                        write("data/volumes/data/_data/file", 1),
                        write("data/cluster/checkpoints/a/units", 1),
                        write("data/aside/a/root.qcow2", 1),
                        write("cache/unknown/file", 1));

        String planned = done("prune", "--all", "--dry-run");

        assertThat(done("prune", "-af"))
                .isEqualTo(planned)
                .startsWith("vms old\nimages docker.io/library/pulled:latest\n");
        assertThat(caches).noneMatch(Files::exists);
        assertThat(data).allMatch(Files::exists);
        assertThat(running).exists();
        assertThat(done("prune", "-f", "volumes", "disks", "own-images").lines())
                .containsExactly(
                        "volumes data", "disks mine", "own-images docker.io/library/built:latest");
        FileTrees.deleteQuietly(running);
    }

    @Test
    void whatAVmNeeds_stays() throws IOException {
        Path base = write("data/disks/base.qcow2", 0);
        Files.delete(base);
        Images.createQcow2(base, MIB, 65536, 3);
        Path overlay = folder.resolve("overlay.qcow2");
        Images.createOverlay(overlay, base, ImageFormat.QCOW2);
        image("app", true);
        write("data/disks/root.qcow2", 1);
        write("cache/debian/vmlinuz", 1);
        done("volume", "create", "data");
        create(
                "web",
                "--persist=root",
                "--volume=data:/d",
                "--disk=" + overlay + ",format=qcow2,backing",
                "app");
        Path open = write("data/disks/open.qcow2", 1);

        try (FileChannel channel = FileChannel.open(open, StandardOpenOption.WRITE);
                FileLock _ = channel.lock()) {
            assertThat(
                            done(
                                    "prune",
                                    "-af",
                                    "volumes",
                                    "disks",
                                    "own-images",
                                    "kernels",
                                    "snapshots"))
                    .isEmpty();
            assertThat(done("df", "-v"))
                    .containsPattern("disks +base .* needed by VM 'web'")
                    .containsPattern("disks +open .* in use");
        }
    }

    @Test
    void damagedVm_mayNeedAnything() throws IOException {
        Files.writeString(create("web").description(), "{");
        image("app", true);
        write("data/disks/root.qcow2", 1);

        assertThat(done("prune", "-af", "disks")).isEmpty();
    }

    @Test
    void df_countsALinkedFileOnce_andNoHoles() throws Exception {
        Path disk = image("app", true);
        StoredVm vm = create("web");
        end(vm);
        Files.createLink(vm.folder().resolve("base"), disk);
        try (RandomAccessFile sparse =
                new RandomAccessFile(write("data/disks/a.qcow2", 2 * MIB).toFile(), "rw")) {
            sparse.setLength(100 * MIB);
        }

        assertThat(mebibytes("images", "bytes")).isEqualTo(1);
        assertThat(mebibytes("images", "reclaimableBytes")).isZero();
        assertThat(mebibytes("vms", "bytes")).isZero();
        assertThat(mebibytes("other", "bytes")).isZero();
        assertThat(mebibytes("disks", "reclaimableBytes")).isEqualTo(2);
        assertThat(done("df")).containsPattern("total +\\d+ +3\\.\\dM +3\\.\\dM");
    }
}
