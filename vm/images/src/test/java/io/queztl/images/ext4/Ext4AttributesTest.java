package io.queztl.images.ext4;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.images.partition.DiskFormatException;
import io.queztl.images.partition.DiskSlice;
import io.queztl.images.partition.MemoryImage;
import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import io.queztl.testkit.random.Seeds;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Attributes that are written and read again; what e2fsprogs makes of them, others test. */
class Ext4AttributesTest {
    private static final byte[] CAPABILITY = {
        1, 0, 0, 2, (byte) 0x80, (byte) 0xff, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0
    };
    private static final byte[] ACCESS = {
        2, 0, 0, 0, 1, 0, 6, 0, -1, -1, -1, -1, 2, 0, 6, 0, 0x64, 0, 0, 0, 4, 0, 4, 0, -1, -1, -1,
        -1, 0x10, 0, 6, 0, -1, -1, -1, -1, 0x20, 0, 4, 0, -1, -1, -1, -1
    };

    @TempDir Path folder = Path.of("");

    private static Map<String, byte[]> many() {
        Map<String, byte[]> all = new TreeMap<>();
        for (int i = 0; i < 20; i++) {
            all.put("user.n" + i, ("value" + i).getBytes(StandardCharsets.US_ASCII));
        }
        all.put("security.capability", CAPABILITY);
        all.put("system.posix_acl_default", ACCESS);
        all.put("trusted.empty", new byte[0]);
        return all;
    }

    @Test
    void files_haveTheirAttributes() throws Exception {
        Path image = folder.resolve("image");
        try (Spool spool = Spool.in(folder, 1 << 20)) {
            FileTree tree = new FileTree(spool);
            tree.file("few", 0755, new byte[1]);
            FileNode few = Objects.requireNonNull(tree.find("few", false));
            few.attributes().put("security.capability", CAPABILITY);
            few.attributes().put("system.posix_acl_access", ACCESS);
            few.attributes().put("other.system", CAPABILITY);
            tree.directory("many", 0755);
            Objects.requireNonNull(tree.find("many", false)).attributes().putAll(many());
            tree.file("many/none", 0644, new byte[1]);
            Ext4Writer.write(tree, image, 32 << 20, new UUID(1, 2), "ours", 1_700_000_000);
        }
        Map<String, Map<String, byte[]>> found = new HashMap<>();
        Ext4Reader reader =
                Ext4Reader.open(DiskSlice.of(new MemoryImage(Files.readAllBytes(image))));
        assertThat(
                        reader.visit(
                                "/",
                                (path, file, inode, content) -> found.put(path, file.attributes())))
                .isTrue();
        assertThat(found.get("few"))
                .containsOnlyKeys("security.capability", "system.posix_acl_access")
                .containsEntry("security.capability", CAPABILITY)
                .containsEntry("system.posix_acl_access", ACCESS);
        assertThat(found.get("many")).containsExactlyEntriesOf(many());
        assertThat(found.get("many/none")).isEmpty();
    }

    private static Map<String, byte[]> read(ByteBuffer block) throws DiskFormatException {
        return Ext4Attributes.read(7, ByteBuffer.allocate(0), block);
    }

    @Test
    void damagedOnes_areReadOrRefused() throws Exception {
        byte[] sound = new Ext4Attributes(many()).block(1024, "file");
        Random random = new Random(Seeds.seed("Ext4AttributesTest"));
        int refused = 0;
        for (int i = 0; i < 10_000; i++) {
            ByteBuffer block = ByteBuffer.wrap(sound.clone()).order(ByteOrder.LITTLE_ENDIAN);
            for (int n = random.nextInt(3); n >= 0; n--) {
                block.put(random.nextInt(sound.length), (byte) random.nextInt());
            }
            try {
                int bytes = read(block).values().stream().mapToInt(value -> value.length).sum();
                assertThat(bytes).isLessThanOrEqualTo(2 * sound.length);
            } catch (DiskFormatException e) {
                refused++;
            }
        }
        assertThat(refused).isPositive();
        assertThatThrownBy(() -> read(ByteBuffer.allocate(1024)))
                .hasMessage("its file system is damaged: the attributes of inode 7 are invalid");
    }
}
