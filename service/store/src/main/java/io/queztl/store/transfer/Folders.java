package io.queztl.store.transfer;

import io.queztl.linux.HostFolder;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.SortedSet;
import java.util.TreeSet;

/** Paths and listings within a {@link HostFolder}, where names are bytes. */
final class Folders {
    private static final int BUFFER = 32 << 10;

    // struct linux_dirent64 (getdents(2))
    private static final int NEXT_AT = 8;
    private static final int LENGTH_AT = 16;
    private static final int NAME_AT = 19;

    private Folders() {}

    static String child(String folder, String name) {
        return folder.isEmpty() ? name : folder + "/" + name;
    }

    static String parent(String path) {
        return path.substring(0, Math.max(0, path.lastIndexOf('/')));
    }

    static String name(String path) {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    /** Returns a path for a message. */
    static String shown(String path) {
        String text =
                new String(path.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
        return text.replaceAll("\\p{Cntrl}", "?");
    }

    /** Returns the names in a folder. */
    static SortedSet<String> list(HostFolder.Entry folder) {
        SortedSet<String> names = new TreeSet<>();
        try (HostFolder.OpenFile open = folder.open(0)) {
            byte[] batch = open.entries(0, BUFFER);
            while (batch.length > 0) {
                batch = open.entries(addNames(batch, names), BUFFER);
            }
        }
        names.remove(".");
        names.remove("..");
        return names;
    }

    /** Returns the position of the next batch. */
    private static long addNames(byte[] batch, SortedSet<String> names) {
        ByteBuffer entries = ByteBuffer.wrap(batch).order(ByteOrder.nativeOrder());
        long next = 0;
        for (int at = 0; at < batch.length; at += entries.getShort(at + LENGTH_AT)) {
            int length = 0;
            while (batch[at + NAME_AT + length] != 0) {
                length++;
            }
            names.add(new String(batch, at + NAME_AT, length, StandardCharsets.ISO_8859_1));
            next = entries.getLong(at + NEXT_AT);
        }
        return next;
    }
}
