package io.queztl.devices.virtio.fs9p;

import static io.queztl.devices.share.Errno.*;
import static io.queztl.devices.virtio.fs9p.NinePLayout.*;

import io.queztl.devices.share.RangeLock;
import io.queztl.devices.share.RangeLocks;
import io.queztl.devices.share.Share;
import io.queztl.devices.share.ShareException;
import io.queztl.devices.virtio.fs9p.Fids.Fid;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import java.util.List;

/**
 * The requests about locks. The guest's kernel decides among its own processes before it asks, asks
 * again by itself for a lock that it waits for, and sends {@code flock} as a lock on all bytes.
 */
final class NinePLocks {
    private final Share share;
    private final Fids fids;
    private final NinePReply reply;
    private final RangeLocks ranges;

    NinePLocks(NinePSession session) {
        share = session.share;
        fids = session.fids;
        reply = session.reply;
        ranges = fids.ranges;
    }

    private RangeLocks.Target target(Fid fid) {
        OpenFile file = Fids.opened(fid);
        fid.lockedInode = share.number(file.status());
        return new RangeLocks.Target(file, fid.lockedInode, fids.tree().name(fid.node));
    }

    private static RangeLock read(NinePRequest r, Fid fid, boolean write) {
        long start = r.u64();
        long length = r.u64();
        int process = r.u32();
        long end = length == 0 ? Long.MAX_VALUE : start + length - 1;
        if (start < 0 || end < start) {
            throw new ShareException(EINVAL);
        }
        return new RangeLock(fid.number, process, process, write, start, end);
    }

    void lock(NinePRequest r) {
        Fid fid = fids.get(r.u32());
        int type = r.u8();
        int ignoredFlags = r.u32();
        // The write lock of a flock needs no permission to write, but the host's would.
        RangeLock lock = read(r, fid, type == LOCK_WRITE && share.writable());
        RangeLocks.Target target = target(fid);
        if (type == LOCK_UNLOCKED) {
            ranges.unlock(target.inode(), lock.owner(), lock.start(), lock.end());
        }
        reply.u8(type == LOCK_UNLOCKED || take(target, lock) ? LOCK_SUCCESS : LOCK_BLOCKED);
    }

    private boolean take(RangeLocks.Target target, RangeLock l) {
        try {
            return ranges.lock(target, l);
        } catch (LinuxException e) {
            if (e.errno() != EBADF) {
                throw e;
            }
            // Fall back to a read lock for a file that the host does not let us write.
            return ranges.lock(
                    target,
                    new RangeLock(l.handle(), l.owner(), l.process(), false, l.start(), l.end()));
        }
    }

    void test(NinePRequest r) {
        Fid fid = fids.get(r.u32());
        // Linux has replaced the type that was asked for by LOCK_UNLOCKED.
        RangeLock wanted = read(r, fid, r.u8() != LOCK_READ);
        RangeLock found = ranges.conflictOutside(target(fid), wanted);
        RangeLock shown = found == null ? wanted : found;
        reply.u8(found == null ? LOCK_UNLOCKED : found.write() ? LOCK_WRITE : LOCK_READ)
                .u64(shown.start())
                .u64(shown.end() == Long.MAX_VALUE ? 0 : shown.end() - shown.start() + 1)
                .u32(shown.process())
                .string("");
    }

    /** Takes the locks of a snapshot again; a file whose lock cannot be had becomes stale. */
    void restore(List<RangeLock> locks) {
        for (RangeLock lock : locks) {
            Fid fid = fids.getOpen((int) lock.handle());
            if (fid == null || lock.start() < 0 || lock.end() < lock.start()) {
                throw new IllegalArgumentException("a lock has no open file or no range");
            }
            if (fid.file != null && !regained(fid, lock)) {
                share.warnOfLostLock(fids.tree().name(fid.node));
                fids.makeStale(fid);
            }
        }
    }

    private boolean regained(Fid fid, RangeLock lock) {
        try {
            return take(target(fid), lock);
        } catch (ShareException | LinuxException e) {
            return false;
        }
    }
}
