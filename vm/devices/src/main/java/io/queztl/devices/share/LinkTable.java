package io.queztl.devices.share;

import io.queztl.devices.share.Notes.Note;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The encoding of a directory's {@link LinkOwners}, which is compact because ext4 has 4 KiB for all
 * attributes of a file. Numbers are big-endian.
 *
 * <pre>
 *   version[1], then for each owner: user[4] group[4] count[2], and so many of key[6]
 * </pre>
 */
final class LinkTable {
    private static final char VERSION = 1;
    private static final int OWNER_BYTES = 10, KEY_BYTES = 6;

    private LinkTable() {}

    /** Stands for a link: the beginning of the SHA-256 of its name, a slash and its target. */
    static String key(String name, String target) {
        try {
            byte[] text = (name + "/" + target).getBytes(StandardCharsets.ISO_8859_1);
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(text);
            return new String(hash, 0, KEY_BYTES, StandardCharsets.ISO_8859_1);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e); // Every JDK has it.
        }
    }

    /** Returns the owners by key, as far as an attribute's value is valid. */
    static Map<String, Note> parse(@Nullable String value) {
        Map<String, Note> owners = new LinkedHashMap<>();
        if (value == null || value.indexOf(VERSION) != 0) {
            return owners;
        }
        ByteBuffer b = ByteBuffer.wrap(value.getBytes(StandardCharsets.ISO_8859_1)).position(1);
        while (b.remaining() >= OWNER_BYTES) {
            Note owner = new Note(b.getInt(), b.getInt(), 0, 0);
            for (int count = b.getShort(); count > 0 && b.remaining() >= KEY_BYTES; count--) {
                owners.put(value.substring(b.position(), b.position() + KEY_BYTES), owner);
                b.position(b.position() + KEY_BYTES);
            }
        }
        return owners;
    }

    /** Returns the attribute's value; null if it needs none. */
    static @Nullable String format(Map<String, Note> owners) {
        Map<Note, List<String>> keys = new LinkedHashMap<>();
        owners.forEach(
                (key, owner) -> keys.computeIfAbsent(owner, _ -> new ArrayList<>()).add(key));
        ByteBuffer b = ByteBuffer.allocate(keys.size() * OWNER_BYTES + owners.size() * KEY_BYTES);
        keys.forEach((owner, all) -> {
            b.putInt(owner.user()).putInt(owner.group()).putShort((short) all.size());
            b.put(String.join("", all).getBytes(StandardCharsets.ISO_8859_1));
        });
        return keys.isEmpty() ? null : VERSION + new String(b.array(), StandardCharsets.ISO_8859_1);
    }
}
