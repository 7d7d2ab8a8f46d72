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

    private record Entry(FileStatus status, Notes.Note note) {}

    private final @Nullable Entry[] entries = new Entry[SLOTS];

    /** Returns the note of a file, unless the file has changed since {@link #put}. */
    Notes.@Nullable Note get(FileStatus now) {
        return entries[slot(now)] instanceof Entry(FileStatus then, Notes.Note note)
                        && then.inode() == now.inode()
                        && then.device() == now.device()
                        && then.changed() == now.changed()
                        && then.changedNanos() == now.changedNanos()
                ? note
                : null;
    }

    /** Stores a note that was read after {@link FileStatus#changedRecently} had returned false. */
    void put(FileStatus status, Notes.Note note) {
        entries[slot(status)] = new Entry(status, note);
    }

    void remove(FileStatus status) {
        entries[slot(status)] = null;
    }

    private static int slot(FileStatus status) {
        return (int) status.inode() & SLOTS - 1;
    }
}
