package io.queztl.guests.oci;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.Digest;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.ext4.Ext4Writer;
import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import io.queztl.images.tree.TarReader;
import io.queztl.testkit.random.Seeds;
import io.queztl.vmm.config.DiskConfig;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.UUID;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LayerDiffTest {
    private static final List<String> NAMES = List.of("a", "b", "-c", "\u00ff".repeat(255));

    @TempDir Path folder = Path.of("");

    private DiskConfig disk(FileTree tree) throws IOException {
        UUID id = UUID.randomUUID();
        Path file = folder.resolve(id + ".raw");
        Ext4Writer.write(tree, file, 64 << 20, id, "x", 1_700_000_000);
        return new DiskConfig(file.toString(), ImageFormat.RAW, true, "", false, false, false);
    }

    private static byte[] layer(@Nullable DiskConfig from, DiskConfig to) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (DiskFolder before = from == null ? null : DiskFolder.open(from);
                DiskFolder after = DiskFolder.open(to)) {
            new LayerDiff(before, after, DiskChanges.OF_ENGINE).write(out);
        }
        return out.toByteArray();
    }

    @Test
    void layer_hasOnlyTheChanges() throws IOException {
        try (Spool spool = Spool.in(folder, 16 << 20)) {
            FileTree tree = new FileTree(spool);
            for (String name :
                    List.of("same/a", "gone/a", "etc/hosts", "x/y/linked", "x/y/same", "socket")) {
                tree.file(name, 0644, new byte[] {1});
            }
            byte[] large = new byte[2 << 20];
            tree.file("large", 0644, large);
            DiskConfig before = disk(tree);

            large[1 << 20] = 1;
            tree.file("large", 0644, large);
            tree.file("etc/hosts", 0644, new byte[0]);
            tree.root().children().remove("gone");
            tree.root().children().put(".wh.same", new FileNode(FileNode.Kind.FILE, 0644));
            tree.add("socket", new FileNode(FileNode.Kind.SOCKET, 0644));
            tree.link("z", "x/y/linked");

            List<String> names = new ArrayList<>();
            try (var tar =
                    new TarArchiveInputStream(
                            new ByteArrayInputStream(layer(before, disk(tree))))) {
                for (TarArchiveEntry e = tar.getNextEntry(); e != null; e = tar.getNextEntry()) {
                    names.add(e.getName());
                }
            }
            assertThat(names)
                    .containsExactly(
                            ".wh.gone", ".wh.socket", "large", "x/", "x/y/", "x/y/linked", "z");
        }
    }

    @Test
    void layersOfRandomChanges_addUpToTheDisk() throws IOException {
        long seed = Seeds.seed("LayerDiffTest");
        Random random = new Random(seed);
        try (Spool spool = Spool.in(folder, 16 << 20)) {
            FileTree tree = new FileTree(spool);
            FileTree rebuilt = new FileTree(spool);
            List<FileNode> files = new ArrayList<>(List.of(new FileNode(FileNode.Kind.FIFO, 0600)));
            DiskConfig before = null;
            for (int round = 0; round < 25; round++) {
                for (int i = 0; i < 8; i++) {
                    change(tree, files, random);
                }
                DiskConfig after = disk(tree);
                rebuilt.nextLayer();
                TarReader.read(new ByteArrayInputStream(layer(before, after)), rebuilt);
                assertThat(whole(disk(rebuilt))).as("seed %d", seed).isEqualTo(whole(after));
                before = after;
            }
        }
    }

    private static String whole(DiskConfig disk) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (DiskFolder files = DiskFolder.open(disk);
                TarArchiveOutputStream tar = DiskFolder.archive(out)) {
            files.copy("/", "", tar, _ -> {});
        }
        return Digest.of(out.toByteArray());
    }

    /** Sizes and times never change, and contents often repeat. */
    private static void change(FileTree tree, List<FileNode> files, Random random)
            throws IOException {
        FileNode parent = tree.root();
        String name = NAMES.get(random.nextInt(NAMES.size()));
        while (parent.child(name) instanceof FileNode child
                && child.kind() == FileNode.Kind.DIRECTORY
                && random.nextInt(6) > 0) {
            parent = child;
            name = NAMES.get(random.nextInt(NAMES.size()));
        }
        byte[] content = {(byte) random.nextInt(2)};
        Map<String, FileNode> entries = parent.children();
        switch (random.nextInt(8)) {
            case 0 -> entries.remove(name);
            case 1 -> entries.put(name, new FileNode(FileNode.Kind.DIRECTORY, 0750 + content[0]));
            case 2 ->
                    entries.put(
                            name, new FileNode(FileNode.Kind.SYMBOLIC_LINK, 0777).pointingTo("/a"));
            case 3, 4 -> entries.put(name, files.getLast());
            case 5 -> files.getLast().attributes().put("security.x", content);
            default -> {
                long start = tree.spool().add(new ByteArrayInputStream(content), 1);
                files.add(new FileNode(FileNode.Kind.FILE, 0644).holding(start, 1));
                entries.put(name, files.getLast());
            }
        }
    }
}
