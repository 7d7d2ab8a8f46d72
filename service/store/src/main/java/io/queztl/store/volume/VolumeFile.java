package io.queztl.store.volume;

import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The content of {@code volume.json} ({@code docs/formats/volumes.md}). A folder volume has version
 * 1, which every Queztl reads; a disk volume has version 2.
 *
 * @param disk null for a folder, {@link #LOCAL} for an image file in the volume, or the location of
 *     an RBD image
 * @param bytes the size of an RBD image; otherwise 0
 */
record VolumeFile(Instant created, Map<String, String> labels, @Nullable String disk, long bytes) {
    static final String NAME = "volume.json";
    static final String LOCAL = "local";

    private static final long FOLDER_VERSION = 1;
    private static final long DISK_VERSION = 2;
    private static final String CHECKSUM = "crc32c";
    private static final int MAX_BYTES = 16 << 20;

    /** Returns the text of the file of a volume. */
    byte[] encode(String volume) {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("version", disk == null ? FOLDER_VERSION : DISK_VERSION);
        members.put("created", created.toString());
        members.put("labels", new TreeMap<>(labels));
        if (disk != null) {
            members.put("disk", disk);
            members.put("bytes", bytes);
            members.put(CHECKSUM, checksum(members));
        }
        byte[] text = (Json.write(members) + "\n").getBytes(StandardCharsets.UTF_8);
        if (text.length > MAX_BYTES) {
            throw CommandException.usage(
                    "the labels of the volume '%s' exceed 16 MiB; shorten them.".formatted(volume));
        }
        return text;
    }

    private static long checksum(Map<?, ?> members) {
        Map<?, ?> others = new LinkedHashMap<>(members);
        others.remove(CHECKSUM);
        CRC32C crc = new CRC32C();
        crc.update(Json.write(others).getBytes(StandardCharsets.UTF_8));
        return crc.getValue();
    }

    /** Reads a file; an invalid date is a {@link DateTimeParseException}. */
    static VolumeFile read(Path file) throws IOException, Json.SyntaxException {
        if (Files.size(file) > MAX_BYTES
                || !(Json.parse(Files.readString(file)) instanceof Map<?, ?> members)) {
            throw new IOException("it does not describe a volume");
        }
        boolean folder = Objects.equals(members.get("version"), FOLDER_VERSION);
        if (!folder && !Objects.equals(members.get("version"), DISK_VERSION)) {
            throw new IOException("its version is not 1 or 2; a newer Queztl may read it");
        }
        if (!(members.get("labels") instanceof Map<?, ?> labels)) {
            throw new IOException("it has no labels");
        }
        Map<String, String> texts = new TreeMap<>();
        labels.forEach((key, value) -> texts.put(String.valueOf(key), String.valueOf(value)));
        Instant created = Instant.parse(String.valueOf(members.get("created")));
        if (folder && !members.containsKey(CHECKSUM)) {
            return new VolumeFile(created, texts, null, 0);
        }
        if (Objects.equals(members.get(CHECKSUM), checksum(members))
                && members.get("disk") instanceof String disk
                && members.get("bytes") instanceof Long bytes) {
            return new VolumeFile(created, texts, disk, bytes);
        }
        throw new IOException("its checksum is wrong");
    }
}
