package io.queztl.guests.oci;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageAccess;
import io.queztl.images.disk.ImageException;
import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import io.queztl.images.tree.TarReader;
import io.queztl.testkit.Prerequisites;
import io.queztl.testkit.random.Seeds;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Disks that are composed of layers, against a tree of the same archives and against e2fsck. */
class ImageDiskTest {
    private static final Path E2FSCK = Path.of("/sbin/e2fsck");

    @TempDir Path folder = Path.of("");

    private ImageStore store;

    @BeforeEach
    void open() {
        store = new ImageStore(new CacheFolder(folder), new Home(Map.of()), _ -> {});
    }

    private ImageStore.Image add(String name, List<byte[]> archives) throws IOException {
        try (ImageWork work = store.work()) {
            List<Layer> layers = new ArrayList<>();
            for (byte[] archive : archives) {
                layers.add(work.add(out -> out.write(archive)));
            }
            List<String> diffIds = layers.stream().map(Layer::diffId).toList();
            byte[] config =
                    Json.write(Map.of("rootfs", Map.of("diff_ids", diffIds))).getBytes(UTF_8);
            return work.addImage(config, layers, ImageReference.parse(name));
        }
    }

    private static void put(TarArchiveOutputStream tar, String path, FileNode node, byte[] content)
            throws IOException {
        DiskFolder.write(
                DiskFolder.entry(path, node.holding(0, content.length), null),
                node,
                out -> out.write(content),
                tar);
    }

    private static FileNode file() {
        return new FileNode(FileNode.Kind.FILE, 0644);
    }

    /** Files, links and whiteouts in few folders, so that layers replace much of each other. */
    private static byte[] randomLayer(Random random) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (TarArchiveOutputStream tar = DiskFolder.archive(bytes)) {
            for (int i = random.nextInt(200); i > 0; i--) {
                String in = "d%d/e%d/".formatted(random.nextInt(3), random.nextInt(3));
                String name = "f".repeat(1 + random.nextInt(2) * 200) + random.nextInt(40);
                FileNode node = file().changed(random.nextInt(1 << 30), 0);
                byte[] content = new byte[random.nextInt(1 << random.nextInt(20))];
                switch (random.nextInt(40)) {
                    case 0 -> put(tar, in + ".wh..wh..opq", node, new byte[0]);
                    case 1 ->
                            put(
                                    tar,
                                    in.replace("/e", "/.wh.e").replaceAll("/$", ""),
                                    node,
                                    new byte[0]);
                    case 2, 3, 4 -> put(tar, in + ".wh." + name, node, new byte[0]);
                    case 5, 6 ->
                            put(
                                    tar,
                                    in + name,
                                    new FileNode(FileNode.Kind.SYMBOLIC_LINK, 0777)
                                            .pointingTo("t".repeat(1 + random.nextInt(300))),
                                    new byte[0]);
                    case 7, 8 -> put(tar, in + name, node, content);
                    default -> {
                        random.nextBytes(content);
                        if (random.nextInt(10) == 0) {
                            node.attributes().put("user.a", new byte[random.nextInt(500)]);
                        }
                        put(tar, in + name, node, content);
                        if (random.nextInt(10) == 0) {
                            tar.putArchiveEntry(DiskFolder.entry(in + "link" + i, node, in + name));
                            tar.closeArchiveEntry();
                        }
                    }
                }
            }
        }
        return bytes.toByteArray();
    }

    private static String describe(FileNode node, byte[] content) {
        return "%s %d %s %s %s"
                .formatted(
                        node.kind(),
                        node.seconds(),
                        node.target(),
                        node.attributes().keySet(),
                        Digest.of(content));
    }

    private static void list(FileTree tree, String path, FileNode node, Map<String, String> all)
            throws IOException {
        all.put(
                path,
                describe(
                        node, tree.spool().open(node.contentOffset(), node.size()).readAllBytes()));
        for (Map.Entry<String, FileNode> each : node.children().entrySet()) {
            list(tree, (path.isEmpty() ? "" : path + "/") + each.getKey(), each.getValue(), all);
        }
    }

    private void assertHas(ImageStore.Image image, List<byte[]> archives) throws Exception {
        Map<String, String> expected = new TreeMap<>();
        try (Spool spool = Spool.in(folder, 1L << 30)) {
            FileTree tree = new FileTree(spool);
            for (byte[] archive : archives) {
                tree.nextLayer();
                TarReader.read(new ByteArrayInputStream(archive), tree);
            }
            list(tree, "", tree.root(), expected);
        }
        Map<String, String> found = new TreeMap<>();
        try (DiskFolder files = DiskFolder.open(image.diskConfig())) {
            files.visit((path, node, _, content) -> {
                ByteArrayOutputStream bytes = new ByteArrayOutputStream();
                if (node.kind() == FileNode.Kind.FILE) {
                    content.copy(bytes);
                }
                if (node.seconds() != DiskFolder.ADDED_SECONDS) {
                    found.put(path, describe(node, bytes.toByteArray()));
                }
            });
        }
        assertThat(found).isEqualTo(expected);

        Prerequisites.require(Files.isExecutable(E2FSCK), "e2fsprogs is not installed");
        Path raw = folder.resolve("raw");
        try (DiskImage disk = RootDisk.open(image.disk())) {
            DiskCopy.toRaw(disk, raw);
        }
        run(E2FSCK.toString(), "-fn", "raw");
        Files.delete(raw);
    }

    private void run(String... command) throws Exception {
        Process process =
                new ProcessBuilder(command)
                        .directory(folder.toFile())
                        .redirectErrorStream(true)
                        .start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        assertThat(output).doesNotContain("Fix");
    }

    @Test
    void randomLayers_giveTheFilesOfTheirArchives_alsoWhenTheirNeighboursAreGone()
            throws Exception {
        Random random = new Random(Seeds.seed("ImageDiskTest"));
        List<byte[]> archives = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
            if (i > 0 && random.nextBoolean()) {
                archives.removeLast();
            }
            archives.add(randomLayer(random));
            archives.add(archives.get(random.nextInt(archives.size())));
            archives.add(randomLayer(random));
            ImageStore.Image image = add("app:" + i, archives);
            store.remove(ImageReference.parse("app:" + (i - 1 & 7)));
            assertHas(image, archives);
        }
    }

    @Test
    void sparseArchives_areUnpacked_andGivenBackByteForByte() throws Exception {
        try (RandomAccessFile file =
                new RandomAccessFile(folder.resolve("sparse").toFile(), "rw")) {
            for (int i = 1; i < 40; i++) {
                file.seek(i * i * 4096L);
                file.writeInt(i);
            }
            file.setLength(8 << 20);
        }
        Files.writeString(folder.resolve("then"), "more");
        List<byte[]> archives = new ArrayList<>();
        for (String way : List.of("--format=gnu", "--sparse-version=0.0", "--sparse-version=1.0")) {
            run(
                    "tar",
                    "--format=posix",
                    way,
                    "-S",
                    "--hole-detection=raw",
                    "-cf",
                    "a.tar",
                    "sparse",
                    "then");
            archives.add(Files.readAllBytes(folder.resolve("a.tar")));
        }
        ImageStore.Image image = add("app", archives);
        for (byte[] archive : archives) {
            ByteArrayOutputStream back = new ByteArrayOutputStream();
            String diffId = Digest.of(archive);
            LayerFile.writeArchive(
                    LayerFile.unpacked(image.disk().resolveSibling("."), diffId), diffId, back);
            assertThat(back.toByteArray()).isEqualTo(archive);
        }
        try (DiskFolder files = DiskFolder.open(image.diskConfig())) {
            assertThat(folder.resolve("sparse")).hasBinaryContent(files.read("sparse", 8 << 20));
        }
    }

    @Test
    void smallLayer_onManyFiles_addsLittle_andOutlivesTheImagesThatItSharesWith() throws Exception {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (TarArchiveOutputStream tar = DiskFolder.archive(bytes)) {
            for (int i = 0; i < 10_000; i++) {
                put(tar, "usr/%d/%d".formatted(i / 10, i), file(), new byte[i % 100 == 0 ? 1 : 0]);
            }
        }
        byte[] base = bytes.toByteArray();
        ImageStore.Image first = add("base", List.of(base));
        List<byte[]> archives = List.of(base, FakeImages.tar("usr/5/new", "line"));
        ImageStore.Image second = add("app", archives);

        assertThat(Files.size(first.disk())).isGreaterThan(6 << 20);
        assertThat(Files.size(second.disk())).isLessThan(256 << 10);
        store.remove(ImageReference.parse("base"));
        assertHas(second, archives);
    }

    @Test
    void damagedTables_andPartsThatLeadElsewhere_areRefused() throws IOException {
        Path disk = add("app", List.of(FakeImages.tar("a", "text"))).disk();
        byte[] whole = Files.readAllBytes(disk);
        for (int at : new int[] {0, 12, 20, 30, 58, 62, 66, 70, whole.length - 1}) {
            byte[] damaged = whole.clone();
            damaged[at] ^= 1;
            Files.write(disk, damaged);
            assertThatThrownBy(() -> RootDisk.open(disk)).isInstanceOf(ImageException.class);
        }
        Files.write(disk, whole);
        Path part = ImageAccess.withParts(disk).get(1);
        Files.createSymbolicLink(part, Files.move(part, folder.resolve("elsewhere")));
        assertThatThrownBy(() -> RootDisk.open(disk)).hasMessageContaining("not a file");
    }
}
