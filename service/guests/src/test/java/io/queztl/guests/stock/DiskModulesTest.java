package io.queztl.guests.stock;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.images.partition.DiskFiles;
import io.queztl.images.partition.DiskFormatException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class DiskModulesTest {
    private static final String HOME = "/lib/modules/6.1/";

    private final Map<String, byte[]> disk = new HashMap<>();

    /** A disk with these files. */
    private final DiskFiles files =
            new DiskFiles() {
                @Override
                public UUID uuid() {
                    return new UUID(0, 0);
                }

                @Override
                public String label() {
                    return "";
                }

                @Override
                public boolean isFile(String path) {
                    return disk.containsKey(path);
                }

                @Override
                public boolean isDirectory(String path) {
                    return false;
                }

                @Override
                public List<String> list(String path) {
                    return List.of();
                }

                @Override
                public byte @Nullable [] read(String path, int most) {
                    return disk.get(path);
                }

                @Override
                public void copy(String path, OutputStream out, long most) throws IOException {
                    out.write(disk.getOrDefault(path, new byte[0]));
                }
            };

    private void put(String path, String text) {
        disk.put(HOME + path, text.getBytes(ISO_8859_1));
    }

    private void lists() {
        put("modules.builtin", "kernel/lib/crc32c-generic.ko\n");
        put(
                "modules.dep",
                """
                kernel/fs/ext4.ko: kernel/fs/jbd2.ko kernel/lib/crc16.ko
                kernel/fs/jbd2.ko: kernel/lib/crc16.ko
                kernel/lib/crc16.ko:
                kernel/virtio-blk.ko.gz: kernel/lib/crc16.ko
                damaged
                """);
    }

    @Test
    void modules_comeAfterWhatTheyNeed_once() throws Exception {
        lists();
        put("kernel/fs/ext4.ko", "ext4");
        put("kernel/fs/jbd2.ko", "jbd2");
        put("kernel/lib/crc16.ko", "crc16");
        ByteArrayOutputStream packed = new ByteArrayOutputStream();
        try (GZIPOutputStream out = new GZIPOutputStream(packed)) {
            out.write("blk".getBytes(ISO_8859_1));
        }
        disk.put(HOME + "kernel/virtio-blk.ko.gz", packed.toByteArray());
        Map<String, byte[]> found =
                new DiskModules(files, "6.1").of(List.of("crc32c_generic", "ext4", "virtio_blk"));
        assertThat(found.keySet()).containsExactly("crc16", "jbd2", "ext4", "virtio_blk");
        assertThat(found.get("jbd2")).asString(ISO_8859_1).isEqualTo("jbd2");
        assertThat(found.get("virtio_blk")).asString(ISO_8859_1).isEqualTo("blk");
    }

    @Test
    void whatIsMissing_isSaid() throws Exception {
        assertThatThrownBy(() -> new DiskModules(files, "6.1"))
                .isInstanceOf(DiskFormatException.class)
                .hasMessageContaining("modules.builtin");
        lists();
        DiskModules modules = new DiskModules(files, "6.1");
        assertThatThrownBy(() -> modules.of(List.of("virtio_net")))
                .isInstanceOf(DiskFormatException.class)
                .hasMessage("its kernel has no driver virtio_net");
        assertThatThrownBy(() -> modules.of(List.of("ext4")))
                .isInstanceOf(DiskFormatException.class)
                .hasMessageContaining("crc16.ko");
    }

    @Test
    void modulesThatAreTooLarge_areRefused() throws Exception {
        lists();
        for (String name : List.of("lib/crc16", "fs/jbd2", "fs/ext4")) {
            disk.put(HOME + "kernel/" + name + ".ko", new byte[12 << 20]);
        }
        DiskModules modules = new DiskModules(files, "6.1");
        assertThatThrownBy(() -> modules.of(List.of("ext4")))
                .isInstanceOf(DiskFormatException.class)
                .hasMessageContaining("larger than");
    }
}
