package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.base.json.Json;
import io.queztl.images.disk.Ceph;
import io.queztl.images.disk.RbdName;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The {@link ImageMetadata} of a root disk on RBD, kept in the metadata of that RBD image, so that
 * any node can boot it ({@code docs/formats/volumes.md}).
 */
public final class RbdMetadata {
    private static final String KEY = "queztl.image";
    private static final String VERSION = "1";

    /** Characters of one value; Ceph's limit is 64 KiB. */
    private static final int PIECE = 48_000;

    private static final int MAX_PIECES = 999;
    private static final Pattern HEAD =
            Pattern.compile(VERSION + " ([0-9]{1,3}) (sha256:[0-9a-f]{64})");

    /** The metadata of one image. */
    @FunctionalInterface
    interface Values {
        @Nullable String get(String key) throws IOException;
    }

    private RbdMetadata() {}

    /** Stores the files with a disk. */
    public static void write(Ceph ceph, RbdName disk, Map<String, String> files)
            throws IOException {
        byte[] json = Json.write(files).getBytes(StandardCharsets.UTF_8);
        String text = Base64.getEncoder().encodeToString(json);
        int pieces = Math.ceilDiv(text.length(), PIECE);
        if (pieces > MAX_PIECES) {
            throw new IOException("the configuration of the image is too large");
        }
        for (int i = 0; i < pieces; i++) {
            ceph.setMetadata(
                    disk,
                    KEY + "." + i,
                    text.substring(i * PIECE, Math.min(text.length(), (i + 1) * PIECE)));
        }
        ceph.setMetadata(disk, KEY, VERSION + " " + pieces + " " + Digest.of(json));
    }

    /** Reads the files of a disk. */
    public static Map<String, String> read(Ceph ceph, RbdName disk) throws IOException {
        return read(key -> ceph.metadata(disk, key), disk);
    }

    static Map<String, String> read(Values metadata, RbdName disk) throws IOException {
        Matcher head = HEAD.matcher(String.valueOf(metadata.get(KEY)));
        if (!head.matches()) {
            throw damaged(disk, "is missing, or of a newer Queztl");
        }
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < Integer.parseInt(head.group(1)); i++) {
            text.append(metadata.get(KEY + "." + i));
        }
        try {
            byte[] json = Base64.getDecoder().decode(text.toString());
            if (Digest.of(json).equals(head.group(2))
                    && Json.parse(new String(json, StandardCharsets.UTF_8))
                            instanceof Map<?, ?> members) {
                Map<String, String> files = new TreeMap<>();
                members.forEach(
                        (name, value) -> files.put(String.valueOf(name), String.valueOf(value)));
                return files;
            }
        } catch (IllegalArgumentException | Json.SyntaxException e) {
            throw damaged(disk, "cannot be decoded");
        }
        throw damaged(disk, "has a wrong checksum");
    }

    private static IOException damaged(RbdName disk, String how) {
        return new IOException("the metadata '%s' of rbd:%s %s".formatted(KEY, disk.path(), how));
    }
}
