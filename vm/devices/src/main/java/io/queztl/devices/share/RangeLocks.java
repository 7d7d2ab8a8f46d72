package io.queztl.devices.share;

import static io.queztl.devices.share.Errno.*;

import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** All {@code fcntl} locks of a guest in one share, by file. No method waits. */
public final class RangeLocks {
    /** The most locked ranges of a share. */
    public static final int MAX_RANGES = 1 << 14;

    /** The most files with locked ranges; each takes a descriptor of its own. */
    private static final int MAX_FILES = Share.MAX_OPEN / 2;

    private static final int O_RDWR = 2;

    /**
     * An open regular file of the guest.
     *
     * @param inode its {@link Share#number}
     * @param name its last name
     */
    public record Target(OpenFile file, long inode, String name) {}

    private final Share share;
    private final Map<Long, LockedFile> files = new HashMap<>();
    private int ranges;

    /** Without locks. */
    public RangeLocks(Share share) {
        this.share = share;
    }

    /** Whether a name is that of SQLite's WAL index, or of the lock table of LMDB. */
    public static boolean isSharedMemory(String name) {
        return name.endsWith("-shm") || name.equals("lock.mdb") || name.endsWith(".mdb-lock");
    }

    /** Whether the guest has such a lock on a file. */
    public boolean has(long inode, Predicate<RangeLock> which) {
        return files.get(inode) instanceof LockedFile file && file.locks().stream().anyMatch(which);
    }

    /** The lock of another owner in the guest that is in the way, or null. */
    public @Nullable RangeLock conflictInside(long inode, RangeLock wanted) {
        LockedFile file = files.get(inode);
        return file == null ? null : file.conflictInside(wanted);
    }

    /** The lock of the host or of another VM that is in the way, or null. */
    public @Nullable RangeLock conflictOutside(Target target, RangeLock wanted) {
        LockedFile file = file(target);
        try {
            RangeLock found = file.conflictOutside(wanted);
            if (found != null) {
                warnIfSharedMemory(target);
            }
            return found;
        } finally {
            closeIfUnlocked(target.inode, file);
        }
    }

    /**
     * Takes a lock that has no {@link #conflictInside}.
     *
     * @return false if the host or another VM has one that is in the way
     * @throws ShareException ENOLCK if there are too many
     */
    public boolean lock(Target target, RangeLock wanted) {
        if (ranges >= MAX_RANGES) {
            throw new ShareException(ENOLCK);
        }
        LockedFile file = file(target);
        int before = file.locks().size();
        try {
            boolean granted = file.lock(wanted);
            if (!granted) {
                warnIfSharedMemory(target);
            }
            return granted;
        } finally {
            ranges += file.locks().size() - before;
            closeIfUnlocked(target.inode, file);
        }
    }

    private void warnIfSharedMemory(Target target) {
        if (isSharedMemory(target.name)) {
            share.warn(
                    "'%s' is in use by another VM or by the host, and VMs cannot share its memory"
                            + " mapping, so the database is locked for this VM until the other"
                            + " side closes it; with SQLite, use journal_mode=DELETE instead of"
                            + " WAL",
                    target.name);
        }
    }

    /** Removes a range from the locks of an owner. */
    public void unlock(long inode, long owner, long start, long end) {
        // Only the middle of a lock makes two of one. Those of the last unlocks must not pile up.
        if (ranges >= 2 * MAX_RANGES && start > 0 && end < Long.MAX_VALUE) {
            throw new ShareException(ENOLCK);
        }
        unlock(inode, lock -> lock.owner() == owner, start, end);
    }

    /** Removes the locks that were taken by an open file. */
    public void release(long inode, long handle) {
        unlock(inode, lock -> lock.handle() == handle, 0, Long.MAX_VALUE);
    }

    private void unlock(long inode, Predicate<RangeLock> whose, long start, long end) {
        LockedFile file = files.get(inode);
        if (file != null) {
            int before = file.locks().size();
            try {
                file.unlock(whose, start, end);
            } finally {
                ranges += file.locks().size() - before;
                closeIfUnlocked(inode, file);
            }
        }
    }

    private LockedFile file(Target target) {
        LockedFile file = files.get(target.inode);
        if (file == null) {
            if (files.size() >= MAX_FILES) {
                throw new ShareException(ENOLCK);
            }
            file = open(target);
            files.put(target.inode, file);
        }
        return file;
    }

    /** Opens it for both kinds of lock if that is allowed, since the guest may ask for either. */
    private LockedFile open(Target target) {
        boolean sharedMemory = isSharedMemory(target.name);
        try (Entry entry = target.file.entry()) {
            if (share.writable()) {
                try {
                    OpenFile both = share.entitled(entry, () -> entry.open(O_RDWR));
                    return new LockedFile(both, true, sharedMemory);
                } catch (LinuxException e) {
                    // Then the guest cannot have it open for writing, which write locks need.
                }
            }
            return new LockedFile(entry.open(0), false, sharedMemory);
        }
    }

    private void closeIfUnlocked(long inode, LockedFile file) {
        if (file.locks().isEmpty()) {
            files.remove(inode);
            file.close();
        }
    }

    /** All locks, for a snapshot. */
    public List<RangeLock> all() {
        return files.values().stream().flatMap(file -> file.locks().stream()).toList();
    }

    /** Removes all locks. */
    public void reset() {
        files.values().forEach(LockedFile::close);
        files.clear();
        ranges = 0;
    }
}
