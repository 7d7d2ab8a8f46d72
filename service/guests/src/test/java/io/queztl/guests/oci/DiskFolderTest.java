package io.queztl.guests.oci;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.images.disk.ImageFormat;
import io.queztl.images.ext4.Ext4Writer;
import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import io.queztl.images.tree.TarReader;
import io.queztl.vmm.config.DiskConfig;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskFolderTest {
    private static final byte[] CAPABILITY = {
        1, 0, 0, 2, (byte) 0x80, (byte) 0xff, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0
    };

    @TempDir Path folder = Path.of("");

    private DiskConfig disk() throws Exception {
        Path file = folder.resolve("disk.raw");
        try (Spool spool = Spool.in(folder, 1 << 20)) {
            FileTree tree = new FileTree(spool);
            tree.directory("etc", 0755);
            tree.file("etc/a", 0640, "content".getBytes(StandardCharsets.UTF_8));
            Objects.requireNonNull(tree.find("etc/a", false)).owned(0640, 70_000, 5);
            Objects.requireNonNull(tree.find("etc/a", false))
                    .attributes()
                    .put("security.capability", CAPABILITY);
            tree.link("etc/b", "etc/a");
            tree.add("etc/c", new FileNode(FileNode.Kind.SYMBOLIC_LINK, 0777).pointingTo("../x"));
            tree.add("null", new FileNode(FileNode.Kind.CHARACTER_DEVICE, 0666).device(1, 3));
            Ext4Writer.write(tree, file, 64 << 20, UUID.randomUUID(), "x", 1_700_000_000);
        }
        return new DiskConfig(file.toString(), ImageFormat.RAW, true, "", false, false, false);
    }

    private static List<String> entries(DiskFolder disk, String path, String name)
            throws Exception {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (TarArchiveOutputStream tar = DiskFolder.archive(out)) {
            assertThat(disk.copy(path, name, tar, entry -> {})).isTrue();
        }
        List<String> all = new ArrayList<>();
        try (TarArchiveInputStream in =
                new TarArchiveInputStream(new ByteArrayInputStream(out.toByteArray()))) {
            for (TarArchiveEntry e = in.getNextEntry(); e != null; e = in.getNextEntry()) {
                all.add(
                        "%s %o %d:%d %s%s"
                                .formatted(
                                        e.getName(),
                                        e.getMode(),
                                        e.getLongUserId(),
                                        e.getLongGroupId(),
                                        e.getLinkName(),
                                        new String(in.readAllBytes(), StandardCharsets.UTF_8)));
            }
        }
        return all;
    }

    @Test
    void attributes_areInArchivesAsTheyWere() throws Exception {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (DiskFolder disk = DiskFolder.open(disk());
                TarArchiveOutputStream tar = DiskFolder.archive(out)) {
            assertThat(disk.copy("/etc", "n".repeat(120), tar, entry -> {})).isTrue();
        }
        try (Spool spool = Spool.in(folder, 1 << 20)) {
            FileTree tree = new FileTree(spool);
            TarReader.read(new ByteArrayInputStream(out.toByteArray()), tree);
            FileNode in = Objects.requireNonNull(tree.find("n".repeat(120), false));
            assertThat(Objects.requireNonNull(in.child("a")).attributes())
                    .containsOnlyKeys("security.capability")
                    .containsEntry("security.capability", CAPABILITY);
            assertThat(in.child("b")).isSameAs(in.child("a"));
            assertThat(Objects.requireNonNull(in.child("c")).attributes()).isEmpty();
        }
    }

    @Test
    void folder_isAnArchiveWithAllThatItHas() throws Exception {
        try (DiskFolder disk = DiskFolder.open(disk())) {
            assertThat(entries(disk, "/etc", "new"))
                    .containsExactly(
                            "new/ 755 0:0 ",
                            "new/a 640 70000:5 content",
                            "new/b 640 70000:5 new/a",
                            "new/c 777 0:0 ../x");
            assertThat(entries(disk, "/etc/a", "n")).containsExactly("n 640 70000:5 content");
            assertThat(entries(disk, "/", "")).contains("null 666 0:0 ", "etc/ 755 0:0 ");
            assertThat(disk.find("/etc/none")).isNull();
            assertThat(disk.find("/none/none")).isNull();
            assertThat(Objects.requireNonNull(disk.find("/null")).minor()).isEqualTo(3);
            assertThat(Objects.requireNonNull(disk.find("/etc/c/")).target()).isEqualTo("../x");
            assertThat(disk.size("/etc")).isEqualTo(7);
        }
    }
}
