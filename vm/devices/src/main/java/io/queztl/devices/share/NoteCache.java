package io.queztl.devices.share;

import io.queztl.linux.FileStatus;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * What was last read of files' extended attributes, which takes a path through {@code /proc}. Any
 * write of one changes the file's change time, so an entry is valid as long as that time is the
 * same. That proves nothing for a file that has just changed, such as one that the guest is
 * writing. Its entry is valid only briefly, and only while inotify reports no change by others.
 */
final class NoteCache {
    private static final int SLOTS = 1024;

    /** Limits the harm of an event that was taken for one of the guest's own. */
    private static final long WATCHED_NANOS = 10_000_000;

    private static final long UNWATCHED = -1;

    /** What is known of a file. */
    static final class Entry {
        private final FileStatus status;
        private final boolean settled;
        private final long generation;
        private final long since;

        /** Whether {@link #note} was read. */
        boolean isRead;

        Notes.@Nullable Note note;

        /** Whether it is known to have no attribute but its note. */
        boolean isBare;

        private Entry(FileStatus status, boolean settled, long generation) {
            this.status = status;
            this.settled = settled;
            this.generation = generation;
            since = System.nanoTime();
        }

        void setNote(Notes.@Nullable Note read) {
            note = read;
            isRead = true;
        }
    }

    private final @Nullable Entry[] entries = new Entry[SLOTS];
    private final Predicate<FileStatus> isOnOtherMount;

    private boolean watched;
    private long generation;
    private String lastText = "";
    private Notes.@Nullable Note lastParsed;

    NoteCache(Predicate<FileStatus> isOnOtherMount) {
        this.isOnOtherMount = isOnOtherMount;
    }

    /** Parses a note; most files of a folder have the same. */
    Notes.@Nullable Note parse(String text) {
        if (!text.equals(lastText)) {
            lastParsed = Notes.Note.parse(text);
            lastText = text;
        }
        return lastParsed;
    }

    /** See {@link Notes#setWatched}. */
    void setWatched(boolean value) {
        watched = value;
    }

    /** See {@link Notes#changedByOthers}. */
    void changedByOthers() {
        generation++;
    }

    /** Returns the entry of a file, which is empty if the file may have changed. */
    Entry of(FileStatus now) {
        Entry entry = entries[slot(now)];
        if (entry != null
                && entry.status.inode() == now.inode()
                && entry.status.device() == now.device()
                && (isUnchanged(entry, now) || isChangedOnlyByGuest(entry, now))) {
            return entry;
        }
        return add(now, !now.changedRecently());
    }

    /**
     * Replaces the entry of a file by an empty one.
     *
     * @param settled whether the next change is certain to give the file another change time
     */
    Entry add(FileStatus status, boolean settled) {
        Entry entry = new Entry(status, settled, isWatched(status) ? generation : UNWATCHED);
        entries[slot(status)] = entry;
        return entry;
    }

    private static boolean isUnchanged(Entry entry, FileStatus now) {
        return entry.settled
                && entry.status.changed() == now.changed()
                && entry.status.changedNanos() == now.changedNanos();
    }

    private boolean isChangedOnlyByGuest(Entry entry, FileStatus now) {
        return entry.generation == generation
                && isWatched(now)
                && now.changedRecently()
                && System.nanoTime() - entry.since < WATCHED_NANOS;
    }

    /** A change through another name may be reported elsewhere. */
    private boolean isWatched(FileStatus status) {
        return watched
                && (status.links() == 1 || status.type() == FileStatus.DIRECTORY)
                && !isOnOtherMount.test(status);
    }

    void remove(FileStatus status) {
        entries[slot(status)] = null;
    }

    private static int slot(FileStatus status) {
        return (int) status.inode() & SLOTS - 1;
    }
}
