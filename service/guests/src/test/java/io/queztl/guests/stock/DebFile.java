package io.queztl.guests.stock;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.airlift.compress.v3.zstd.ZstdOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.zip.GZIPOutputStream;
import org.apache.commons.compress.archivers.ar.ArArchiveEntry;
import org.apache.commons.compress.archivers.ar.ArArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.tukaani.xz.LZMA2Options;
import org.tukaani.xz.XZOutputStream;

/** Package files for tests, and kernel modules for them. */
final class DebFile {
    private static final int SECTION_BYTES = 64;

    private DebFile() {}

    /**
     * Writes a package.
     *
     * @param compression of its data: {@code .xz}, {@code .zst}, {@code .gz} or nothing
     * @param files contents by name, compressed if the name says so
     */
    static Path write(Path target, String compression, Map<String, byte[]> files)
            throws IOException {
        ByteArrayOutputStream data = new ByteArrayOutputStream();
        try (TarArchiveOutputStream tar = new TarArchiveOutputStream(data)) {
            tar.setLongFileMode(TarArchiveOutputStream.LONGFILE_GNU);
            for (Map.Entry<String, byte[]> file : files.entrySet()) {
                byte[] content = compressed(file.getKey(), file.getValue());
                TarArchiveEntry entry = new TarArchiveEntry("./" + file.getKey());
                entry.setSize(content.length);
                tar.putArchiveEntry(entry);
                tar.write(content);
                tar.closeArchiveEntry();
            }
        }
        try (ArArchiveOutputStream ar = new ArArchiveOutputStream(Files.newOutputStream(target))) {
            add(ar, "debian-binary", "2.0\n".getBytes(US_ASCII));
            add(ar, "data.tar" + compression, compressed(compression, data.toByteArray()));
        }
        return target;
    }

    private static void add(ArArchiveOutputStream ar, String name, byte[] bytes)
            throws IOException {
        ar.putArchiveEntry(new ArArchiveEntry(name, bytes.length));
        ar.write(bytes);
        ar.closeArchiveEntry();
    }

    private static byte[] compressed(String name, byte[] bytes) throws IOException {
        ByteArrayOutputStream target = new ByteArrayOutputStream();
        try (OutputStream out =
                switch (name.substring(name.lastIndexOf('.') + 1)) {
                    case "xz" -> new XZOutputStream(target, new LZMA2Options(0));
                    case "zst" -> new ZstdOutputStream(target);
                    case "gz" -> new GZIPOutputStream(target);
                    default -> target;
                }) {
            out.write(bytes);
        }
        return target.toByteArray();
    }

    /** The drivers that every stock kernel needs, as the lines of a {@code modules.builtin}. */
    static final String BUILT_IN =
            "kernel/virtio_pci.ko\nkernel/virtio_console.ko\nkernel/virtio_blk.ko\nkernel/ext4.ko\n";

    /** A bzImage with one sector of setup code, and a payload that can be unpacked. */
    static byte[] kernel(String release) throws IOException {
        byte[] payload = compressed(".gz", release.getBytes(US_ASCII));
        ByteBuffer file =
                ByteBuffer.allocate(0x400 + payload.length).order(ByteOrder.LITTLE_ENDIAN);
        file.put(0x1f1, (byte) 1).putShort(0x1fe, (short) 0xaa55).put(0x201, (byte) 0x6a);
        file.put(0x202, "HdrS".getBytes(US_ASCII)).putShort(0x206, (short) 0x20f);
        file.putShort(0x20e, (short) 0x100).put(0x300, (release + " #1").getBytes(US_ASCII));
        return file.putInt(0x24c, payload.length).put(0x400, payload).array();
    }

    /** The files of a package with a kernel whose drivers are built in. */
    static Map<String, byte[]> wholeKernel(String release) throws IOException {
        return Map.of(
                "boot/vmlinuz-" + release,
                kernel(release),
                "lib/modules/" + release + "/modules.builtin",
                BUILT_IN.getBytes(US_ASCII));
    }

    /** A module of Linux that needs others: an ELF file with the sections that say so. */
    static byte[] module(String depends) {
        byte[] names = "\0.names\0.modinfo\0".getBytes(US_ASCII);
        byte[] info = ("license=GPL\0depends=" + depends + "\0intree=Y\0").getBytes(US_ASCII);
        int table = 64;
        int data = table + 3 * SECTION_BYTES;
        ByteBuffer elf =
                ByteBuffer.allocate(data + names.length + info.length)
                        .order(ByteOrder.LITTLE_ENDIAN);
        elf.putInt(0x464c457f).put((byte) 2).put((byte) 1).put((byte) 1);
        elf.putLong(0x28, table).putShort(0x3a, (short) SECTION_BYTES);
        elf.putShort(0x3c, (short) 3).putShort(0x3e, (short) 1);
        section(elf, table + SECTION_BYTES, 1, data, names.length);
        section(elf, table + 2 * SECTION_BYTES, 8, data + names.length, info.length);
        elf.put(data, names).put(data + names.length, info);
        return elf.array();
    }

    private static void section(ByteBuffer elf, int at, int name, int offset, int length) {
        elf.putInt(at, name).putLong(at + 0x18, offset).putLong(at + 0x20, length);
    }
}
