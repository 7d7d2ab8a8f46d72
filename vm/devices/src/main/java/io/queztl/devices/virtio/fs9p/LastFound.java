package io.queztl.devices.virtio.fs9p;

import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import org.jspecify.annotations.Nullable;

/**
 * The file that was looked up last, for the question after its attributes that nearly always comes
 * next: a walk through many files takes half the system calls. It is good for a moment only, so
 * that the guest sees what the host does to a file, and until a request that may change something.
 */
final class LastFound {
    private static final long GOOD_NANOS = 2_000_000;

    private int node = -1;
    private long since;
    private @Nullable Entry entry;
    private @Nullable FileStatus status;

    /** Keeps an entry, which belongs to this object from now on. */
    void keep(int newNode, Entry found, FileStatus itsStatus) {
        forget();
        node = newNode;
        entry = found;
        status = itsStatus;
        since = System.nanoTime();
    }

    /** The entry of a path, or null; it stays here. */
    @Nullable Entry entry(int wanted) {
        return wanted == node && System.nanoTime() - since < GOOD_NANOS ? entry : null;
    }

    /** The status of {@link #entry}, if there is one. */
    @Nullable FileStatus status() {
        return status;
    }

    void forget() {
        node = -1;
        Entry old = entry;
        if (old != null) {
            entry = null;
            old.close();
        }
    }
}
