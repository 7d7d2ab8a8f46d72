package io.queztl.devices.share;

import io.queztl.linux.FileStatus;
import org.jspecify.annotations.Nullable;

/**
 * The {@link Notes} that were read last. A guest asks for the attributes of each directory on each
 * path, and an extended attribute has to be read through {@code /proc}. Any write of a note changes
 * the file's change time, so an entry is valid as long as that time is the same.
 */
final class NoteCache {
    private static final int SLOTS = 1024;

    /** What was read; {@code note} is null if the file has none. */
    record Entry(FileStatus status, Notes.@Nullable Note note) {}

    private final @Nullable Entry[] entries = new Entry[SLOTS];

    private String lastText = "";
    private Notes.@Nullable Note lastParsed;

    /** Parses a note; most files of a folder have the same. */
    Notes.@Nullable Note parse(String text) {
        if (!text.equals(lastText)) {
            lastParsed = Notes.Note.parse(text);
            lastText = text;
        }
        return lastParsed;
    }

    /** Returns the entry of a file, unless the file has changed since {@link #put}. */
    @Nullable Entry get(FileStatus now) {
        return entries[slot(now)] instanceof Entry entry
                        && entry.status.inode() == now.inode()
                        && entry.status.device() == now.device()
                        && entry.status.changed() == now.changed()
                        && entry.status.changedNanos() == now.changedNanos()
                ? entry
                : null;
    }

    /** Stores a note. The next change must be certain to give the file another change time. */
    void put(FileStatus status, Notes.@Nullable Note note) {
        entries[slot(status)] = new Entry(status, note);
    }

    void remove(FileStatus status) {
        entries[slot(status)] = null;
    }

    private static int slot(FileStatus status) {
        return (int) status.inode() & SLOTS - 1;
    }
}
