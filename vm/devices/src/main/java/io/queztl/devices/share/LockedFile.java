package io.queztl.devices.share;

import io.queztl.linux.FileLocks;
import io.queztl.linux.FileLocks.Kind;
import io.queztl.linux.FileLocks.Range;
import io.queztl.linux.HostFolder.OpenFile;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The range locks that a guest has on one file. One open file of the host holds their union, so the
 * host's kernel decides between this VM and everything outside it.
 *
 * <p>A file that programs use as shared memory is locked as a whole on the host instead, for as
 * long as the guest has any lock on it: its pages are not shared with anything outside the VM.
 */
final class LockedFile implements AutoCloseable {
    private static final Range ALL = new Range(Kind.WRITE, 0, Long.MAX_VALUE);

    private final OpenFile host;
    private final boolean writable;
    private final boolean sharedMemory;
    private List<RangeLock> locks = new ArrayList<>();

    /** Takes over {@code host}, which is open for reading and, if {@code writable}, writing. */
    LockedFile(OpenFile host, boolean writable, boolean sharedMemory) {
        this.host = host;
        this.writable = writable;
        this.sharedMemory = sharedMemory;
    }

    List<RangeLock> locks() {
        return locks;
    }

    /** Another owner's lock in the guest that is in the way, or null. */
    @Nullable RangeLock conflictInside(RangeLock wanted) {
        for (RangeLock held : locks) {
            if (held.owner() != wanted.owner()
                    && (held.write() || wanted.write())
                    && held.overlaps(wanted.start(), wanted.end())) {
                return held;
            }
        }
        return null;
    }

    /** A lock of the host or of another VM that is in the way, or null. */
    @Nullable RangeLock conflictOutside(RangeLock wanted) {
        Range found = FileLocks.conflict(host, sharedMemory ? ALL : range(wanted));
        if (found == null) {
            return null;
        }
        Range shown = sharedMemory ? ALL : found;
        return new RangeLock(0, 0, 0, shown.kind() == Kind.WRITE, shown.start(), shown.end());
    }

    private static Range range(RangeLock lock) {
        return new Range(lock.write() ? Kind.WRITE : Kind.READ, lock.start(), lock.end());
    }

    /** Takes a lock in place of what its owner has there; false if the host refuses. */
    boolean lock(RangeLock wanted) {
        if (!(sharedMemory ? !locks.isEmpty() || lockAll() : FileLocks.set(host, range(wanted)))) {
            return false;
        }
        cut(held -> held.owner() == wanted.owner(), wanted.start(), wanted.end());
        RangeLock joined = wanted;
        List<RangeLock> rest = new ArrayList<>();
        for (RangeLock held : locks) {
            if (held.owner() == wanted.owner()
                    && held.handle() == wanted.handle()
                    && held.write() == wanted.write()
                    && (held.end() == wanted.start() - 1 || wanted.end() == held.start() - 1)) {
                long start = Math.min(held.start(), joined.start());
                joined = joined.over(start, Math.max(held.end(), joined.end()));
            } else {
                rest.add(held);
            }
        }
        rest.add(joined);
        locks = rest;
        return true;
    }

    private boolean lockAll() {
        return writable
                ? FileLocks.set(host, ALL)
                : FileLocks.set(host, new Range(Kind.READ, 0, Long.MAX_VALUE))
                        && FileLocks.conflict(host, ALL) == null;
    }

    /** Removes a range from some locks; the host keeps what other locks of the guest cover. */
    void unlock(Predicate<RangeLock> whose, long start, long end) {
        if (!cut(whose, start, end) || sharedMemory) {
            return;
        }
        locks.sort(Comparator.comparingLong(RangeLock::start));
        long from = start;
        for (RangeLock held : locks) {
            if (held.overlaps(from, end)) {
                if (held.start() > from) {
                    FileLocks.set(host, new Range(Kind.NONE, from, held.start() - 1));
                }
                if (held.end() >= end) {
                    return;
                }
                from = held.end() + 1;
            }
        }
        FileLocks.set(host, new Range(Kind.NONE, from, end));
    }

    /** True if a lock had some of the range. */
    private boolean cut(Predicate<RangeLock> whose, long start, long end) {
        List<RangeLock> rest = new ArrayList<>();
        boolean changed = false;
        for (RangeLock held : locks) {
            if (!whose.test(held) || !held.overlaps(start, end)) {
                rest.add(held);
                continue;
            }
            changed = true;
            if (held.start() < start) {
                rest.add(held.over(held.start(), start - 1));
            }
            if (held.end() > end) {
                rest.add(held.over(end + 1, held.end()));
            }
        }
        locks = rest;
        return changed;
    }

    @Override
    public void close() {
        host.close();
    }
}
