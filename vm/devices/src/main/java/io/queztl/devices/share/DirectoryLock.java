package io.queztl.devices.share;

import io.queztl.linux.FileLocks;
import io.queztl.linux.FileLocks.Kind;
import io.queztl.linux.FileLocks.Range;
import io.queztl.linux.HostFolder.OpenFile;

/**
 * Queztl's own exclusive locks on a directory, each on one byte. A directory's {@code flock} lock
 * is for the guests' programs, and {@code fcntl} can lock a directory only for reading. So a
 * process has one of these if it holds the only read lock.
 */
enum DirectoryLock {
    /** A guest is filling the volume. */
    FILL(0),

    /** The directory's {@link LinkOwners} are being changed. */
    LINK_OWNERS(1);

    private final long position;

    DirectoryLock(long position) {
        this.position = position;
    }

    /** Takes the lock until the directory is closed; false if another holds it or asks for it. */
    boolean take(OpenFile directory) {
        if (FileLocks.set(directory, range(Kind.READ))
                && FileLocks.conflict(directory, range(Kind.WRITE)) == null) {
            return true;
        }
        FileLocks.set(directory, range(Kind.NONE));
        return false;
    }

    private Range range(Kind kind) {
        return new Range(kind, position, position);
    }
}
