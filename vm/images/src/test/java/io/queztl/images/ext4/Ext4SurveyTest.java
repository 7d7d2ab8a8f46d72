package io.queztl.images.ext4;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.partition.DiskSlice;
import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class Ext4SurveyTest {
    private static final UUID ID = new UUID(1, 2);
    private static final int FOLDERS = 10, FILES = 1000;

    private static final List<String> CHANGED = List.of("0/0", "0/630", "3/333", "9/999");

    @TempDir Path folder = Path.of("");

    private DiskImage disk(String name, UUID id, List<String> changed) throws IOException {
        Path file = folder.resolve(name);
        try (Spool spool = Spool.in(folder, 1 << 20)) {
            FileTree tree = new FileTree(spool);
            for (int i = 0; i < FILES; i++) {
                String path = i % FOLDERS + "/" + i;
                tree.add(
                        path,
                        new FileNode(FileNode.Kind.FILE, changed.contains(path) ? 0600 : 0644));
            }
            tree.link("6/link", "5/5");
            Ext4Writer.write(tree, file, 64 << 20, id, "x", 1_700_000_000);
        }
        return Images.open(file, ImageFormat.RAW, ImageOptions.READ_ONLY);
    }

    @Test
    void changedInodes_areFound_andTouchTheirFolders_asHardLinksDo() throws IOException {
        try (DiskImage before = disk("before", ID, List.of());
                DiskImage after = disk("after", ID, CHANGED);
                DiskImage other = disk("other", new UUID(3, 4), CHANGED)) {
            Ext4Reader files = Ext4Reader.open(DiskSlice.of(after));
            Ext4Survey survey = new Ext4Survey(files, Ext4Reader.open(DiskSlice.of(before)));
            Ext4Survey foreign = new Ext4Survey(files, Ext4Reader.open(DiskSlice.of(other)));
            List<String> changed = new ArrayList<>(), touched = new ArrayList<>();
            files.visitExcept(
                    _ -> false,
                    (path, file, inode, _) -> {
                        if (!survey.isUnchanged(inode)) {
                            changed.add(path);
                        }
                        if (!survey.isUnchangedTree(inode)) {
                            touched.add(path);
                        }
                        assertThat(foreign.isUnchanged(inode)).as(path).isFalse();
                    });

            assertThat(changed).isEqualTo(CHANGED);
            assertThat(touched).containsExactly("", "0", "3", "5", "6", "9");
        }
    }
}
