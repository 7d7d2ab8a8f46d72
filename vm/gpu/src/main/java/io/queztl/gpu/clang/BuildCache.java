package io.queztl.gpu.clang;

import io.queztl.linux.Sha256;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The results of builds, in files named by the SHA-256 of everything that went into them
 * (docs/formats/compute.md). Several processes share the folder. A file that is missing or damaged
 * only costs another build.
 */
final class BuildCache {
    private static final long MAX_BYTES = 256 << 20;

    /** What a file counts at least. */
    private static final int BLOCK = 16 << 10;

    private final Path folder;

    /** How much may be written before the folder is measured again. */
    private long allowance;

    BuildCache(Path folder) {
        this.folder = folder;
    }

    /** Returns the name for these inputs. */
    static String key(List<byte[]> inputs) {
        MessageDigest digest = Sha256.create();
        for (byte[] input : inputs) {
            digest.update(ByteBuffer.allocate(4).putInt(input.length).array());
            digest.update(input);
        }
        return HexFormat.of().formatHex(digest.digest());
    }

    @Nullable Build find(String key) {
        Path file = folder.resolve(key);
        try {
            byte[] bytes = Files.readAllBytes(file);
            int end = bytes.length - Integer.BYTES;
            if (end < 0 || ByteBuffer.wrap(bytes).getInt(end) != checksum(bytes, end)) {
                return null;
            }
            Files.setLastModifiedTime(file, FileTime.from(Instant.now()));
            DataInputStream in = new DataInputStream(new ByteArrayInputStream(bytes));
            String log = new String(in.readNBytes(in.readInt()), StandardCharsets.UTF_8);
            byte[] code = in.readNBytes(in.readInt());
            List<String> needed = new ArrayList<>();
            for (int left = in.readInt(); left > 0; left--) {
                needed.add(in.readUTF());
            }
            return new Build(log, code, needed);
        } catch (IOException e) {
            return null;
        }
    }

    synchronized void keep(String key, Build build) {
        try {
            ByteArrayOutputStream bytes = new ByteArrayOutputStream();
            DataOutputStream out = new DataOutputStream(bytes);
            for (byte[] part :
                    List.of(build.log().getBytes(StandardCharsets.UTF_8), build.code())) {
                out.writeInt(part.length);
                out.write(part);
            }
            out.writeInt(build.needed().size());
            for (String path : build.needed()) {
                out.writeUTF(path);
            }
            out.writeInt(checksum(bytes.toByteArray(), bytes.size()));
            allowance -= Math.max(BLOCK, bytes.size());
            if (allowance < 0) {
                allowance = MAX_BYTES / 16;
                deleteOldest();
            }
            Path part = Files.write(Files.createTempFile(folder, "part", ""), bytes.toByteArray());
            Files.move(part, folder.resolve(key), StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            // The guest has its result anyway.
        }
    }

    private void deleteOldest() throws IOException {
        record Entry(Path file, long used, long bytes) {}
        List<Entry> entries;
        try (Stream<Path> files = Files.list(folder)) {
            entries =
                    files.map(file ->
                                    new Entry(
                                            file,
                                            file.toFile().lastModified(),
                                            file.toFile().length()))
                            .sorted(Comparator.comparingLong(Entry::used).reversed())
                            .toList();
        }
        long total = 0;
        for (Entry entry : entries) {
            total += Math.max(BLOCK, entry.bytes);
            if (total > MAX_BYTES) {
                Files.deleteIfExists(entry.file);
            }
        }
    }

    private static int checksum(byte[] bytes, int length) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, 0, length);
        return (int) crc.getValue();
    }
}
