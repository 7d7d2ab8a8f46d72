package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.*;
import static io.queztl.devices.virtio.fs.FuseLayout.*;

import io.queztl.devices.share.RangeLock;
import io.queztl.devices.share.RangeLocks;
import io.queztl.devices.share.ShareException;
import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.HeldChain;
import io.queztl.devices.virtio.fs.VirtioFsState.Waiter;
import io.queztl.linux.FileLocks;
import io.queztl.linux.FileLocks.Kind;
import io.queztl.linux.Inotify;
import io.queztl.linux.LinuxException;
import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;

/**
 * The requests that take and release locks. A {@code flock} lock is the host's on the same open
 * file; {@code fcntl} locks are in {@link RangeLocks}. A request that must wait is put aside and
 * tried again, so that it holds up no other.
 */
final class FuseLocks {
    /** Fewer than the queue has entries, so that the holder of a lock can always release it. */
    static final int MAX_WAITERS = VirtioFs.QUEUE_SIZE * 3 / 4;

    /** What {@link #retry} returns while the lock cannot be had. */
    static final int STILL_WAITING = -1;

    /** How many owners that wait for each other are found to be a deadlock, as in Linux. */
    private static final int LONGEST_CYCLE = 10;

    /** Oldest first. The reset of a queue removes its own without the server's lock. */
    final Deque<Waiter> waiters = new ConcurrentLinkedDeque<>();

    /** Whether the guest may have released a lock since the waiters were tried. */
    boolean released;

    private record Request(RangeLock lock, int type, boolean flock) {
        static Request read(FuseRequest r) {
            long handle = r.u64();
            long owner = r.u64();
            long start = r.u64();
            long end = r.u64();
            int type = r.u32();
            RangeLock lock = new RangeLock(handle, owner, r.u32(), type == F_WRLCK, start, end);
            if (type < F_RDLCK || type > F_UNLCK || !isValid(lock)) {
                throw new ShareException(EINVAL);
            }
            return new Request(lock, type, (r.u32() & LOCK_FLOCK) != 0);
        }
    }

    static boolean isValid(RangeLock lock) {
        return lock.start() >= 0 && lock.end() >= lock.start();
    }

    static void test(FuseSession s, FuseRequest r) {
        RangeLock wanted = Request.read(r).lock;
        RangeLocks.Target target = s.handles.get(wanted.handle()).target();
        RangeLock found = s.ranges.conflictInside(target.inode(), wanted);
        if (found == null) {
            found = s.ranges.conflictOutside(target, wanted);
        }
        if (found == null) {
            s.reply.u64(0).u64(0).u32(F_UNLCK).u32(0);
        } else {
            s.reply.u64(found.start()).u64(found.end());
            s.reply.u32(found.write() ? F_WRLCK : F_RDLCK).u32(found.process());
        }
    }

    /** Serves SETLK or SETLKW; false if the request waits, and has no reply yet. */
    boolean set(FuseSession s, FuseRequest r, DescriptorChain chain) {
        Request request = Request.read(r);
        RangeLock lock = request.lock;
        Handle handle = s.handles.get(lock.handle());
        released |= request.type != F_WRLCK; // a read lock may replace a write lock
        if (request.type == F_UNLCK) {
            if (request.flock) {
                flock(handle, F_UNLCK);
            } else {
                s.ranges.unlock(handle.target().inode(), lock.owner(), lock.start(), lock.end());
            }
            return true;
        }
        if (take(s, lock, request.flock)) {
            return true;
        }
        if (r.opcode != SETLKW) {
            throw new ShareException(EAGAIN);
        }
        if (!request.flock && wouldDeadlock(s, lock)) {
            throw new ShareException(EDEADLK);
        }
        if (waiters.size() >= MAX_WAITERS) {
            throw new ShareException(ENOLCK);
        }
        HeldChain held = r.resumed != null ? r.resumed : HeldChain.of(chain);
        waiters.add(new Waiter(held, r.unique, request.flock, lock, r.queue));
        return false;
    }

    /** Whether a request would end or weaken a lock that others outside the guest may wait for. */
    static boolean givesUpLock(FuseSession s, FuseRequest r) {
        boolean releases = r.opcode == RELEASE || r.opcode == RELEASEDIR;
        if (!releases && r.opcode != FLUSH && r.opcode != SETLK && r.opcode != SETLKW) {
            return false;
        }
        Handle handle = s.handles.get(r.first64());
        RangeLocks.Target target = handle.target;
        if (target == null || RangeLocks.isSharedMemory(target.name())) {
            return false;
        }
        if (releases) {
            return handle.flock != F_UNLCK
                    || s.ranges.has(target.inode(), held -> held.handle() == handle.number);
        }
        if (r.opcode == FLUSH) {
            r.skip(16);
            long owner = r.u64();
            r.rewind();
            return s.ranges.has(target.inode(), held -> held.owner() == owner);
        }
        Request request = Request.read(r);
        r.rewind();
        if (request.flock) {
            return handle.flock != F_UNLCK && handle.flock != request.type;
        }
        return request.type != F_WRLCK
                && s.ranges.has(
                        target.inode(),
                        held ->
                                held.owner() == request.lock.owner()
                                        && held.overlaps(request.lock.start(), request.lock.end())
                                        && (held.write() || request.type == F_UNLCK));
    }

    /** Takes a lock if nothing is in the way. */
    static boolean take(FuseSession s, RangeLock lock, boolean flock) {
        Handle handle = s.handles.get(lock.handle());
        boolean granted =
                flock
                        ? flock(handle, lock.write() ? F_WRLCK : F_RDLCK)
                        : s.ranges.conflictInside(handle.target().inode(), lock) == null
                                && s.ranges.lock(handle.target(), lock);
        if (granted) {
            s.cache.locked();
            s.delegations.suspend();
            if (!RangeLocks.isSharedMemory(handle.target().name())) {
                s.mappings.locked();
            }
        }
        return granted;
    }

    static boolean flock(Handle handle, int type) {
        Kind kind = type == F_WRLCK ? Kind.WRITE : type == F_RDLCK ? Kind.READ : Kind.NONE;
        boolean granted = FileLocks.flock(handle.file(), kind);
        handle.flock = granted ? type : F_UNLCK;
        return granted;
    }

    /** Whether owners in the guest would wait for each other in a circle. */
    private boolean wouldDeadlock(FuseSession s, RangeLock wanted) {
        RangeLock asked = wanted;
        for (int step = 0; step < LONGEST_CYCLE && asked != null; step++) {
            RangeLocks.Target target = s.handles.get(asked.handle()).target;
            RangeLock held = target == null ? null : s.ranges.conflictInside(target.inode(), asked);
            if (held == null) {
                return false;
            }
            if (held.owner() == wanted.owner()) {
                return true;
            }
            asked = null;
            for (Waiter waiter : waiters) {
                if (!waiter.flock() && waiter.lock().owner() == held.owner()) {
                    asked = waiter.lock();
                }
            }
        }
        return false;
    }

    /** Tries a waiter's lock again: 0 if it is granted, an errno, or {@link #STILL_WAITING}. */
    static int retry(FuseSession s, Waiter waiter) {
        try {
            return take(s, waiter.lock(), waiter.flock()) ? 0 : STILL_WAITING;
        } catch (ShareException e) {
            return e.errno();
        } catch (LinuxException e) {
            return e.errno();
        }
    }

    /**
     * Serves a request if it is a close that neither causes an inotify event nor depends on one;
     * returns false for any other.
     */
    boolean closeUnnoticed(FuseSession s, FuseRequest r) {
        if (r.opcode == FLUSH) {
            flush(s, r);
            return true;
        }
        if ((r.opcode == RELEASE || r.opcode == RELEASEDIR)
                && !s.handles.isWritable(s.handles.get(r.first64()).node)) {
            release(s, r);
            return true;
        }
        return false;
    }

    /** A process has closed a descriptor, which ends all its POSIX locks on the file. */
    private void flush(FuseSession s, FuseRequest r) {
        RangeLocks.Target target = s.handles.get(r.u64()).target;
        r.skip(8);
        if (target != null) {
            s.ranges.unlock(target.inode(), r.u64(), 0, Long.MAX_VALUE);
            released = true;
        }
    }

    /** The last descriptor of an open file is closed. */
    void release(FuseSession s, FuseRequest r) {
        Handle handle = s.handles.get(r.u64());
        if (s.handles.isWritable(handle.node)) {
            s.expect(handle.node, Inotify.CLOSE_WRITE);
        }
        if (handle.target != null) {
            s.ranges.release(handle.target.inode(), handle.number);
        }
        s.appends.closing(handle);
        s.openFiles.closing(handle);
        s.mappings.closing(handle);
        s.handles.remove(handle);
        released = true;
    }
}
