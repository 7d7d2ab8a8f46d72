package io.queztl.images.disk;

import io.queztl.images.disk.CephException.Kind;
import io.queztl.linux.LinuxException;
import io.queztl.linux.RbdHandle;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * The exclusive lock of an open image; for steps of a {@link CephSession}. Left to itself, librbd
 * passes the lock to any client that writes, so it is taken explicitly. If it is held:
 *
 * <pre>
 *   by a process of this host that has ended   it is broken at once
 *   by a process of this host that runs        refused, even if that process is frozen
 *   by Queztl elsewhere                        librbd asks the holder, who refuses; it breaks the
 *                                              lock of one that stays silent for 30 s
 *   by another program                         refused while Ceph sees it, for it would give way
 * </pre>
 *
 * <p>Breaking a lock blocklists its holder, so a wrong verdict ends a VM but never corrupts a disk.
 */
record RbdLock(CephSession session, RbdName name, RbdHandle image) {
    private static final String ATTRIBUTE = "queztl.holder";

    /** Ceph's {@code osd_client_watch_timeout}, and the time for librbd to ask again. */
    private static final int WATCH_SECONDS = 45;

    /** Tools hold the lock for a moment, for a snapshot: how often to look again, and when. */
    private static final int LOOKS = 20, LOOK_MILLIS = 100;

    /** librbd blocklists for an hour, after which a frozen process could write again. */
    private static final long BLOCKLIST_SECONDS = TimeUnit.DAYS.toSeconds(365);

    /** Takes the lock. */
    void acquire() throws IOException {
        if (!image.lockable()) {
            throw new CephException(
                    Kind.OTHER,
                    "rbd:%s cannot be locked against a second writer; run 'rbd feature enable %<s exclusive-lock'"
                            .formatted(name.path()));
        }
        String owner = liveOwner();
        for (int i = 0; i < LOOKS && owner != null && holder(owner) == null; i++) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(LOOK_MILLIS));
            owner = liveOwner();
        }
        if (owner != null) {
            LockHolder holder = holder(owner);
            if (holder == null || holder.isLocal()) {
                throw inUse(owner);
            }
            session.extend(WATCH_SECONDS);
        }
        session.checkWanted();
        try {
            image.lock();
        } catch (LinuxException e) {
            owner = e.errno() == CephSession.EROFS ? image.lockOwner() : null;
            if (owner != null) {
                throw inUse(owner);
            }
            throw e;
        }
        // No OSD may serve this client before it knows that an earlier holder is blocklisted.
        session.client().awaitLatestMap();
        owner = image.lockOwner();
        if (owner != null) {
            try {
                image.setAttribute(ATTRIBUTE, LockHolder.self(owner).note());
            } catch (LinuxException | IOException e) {
                // Without the note, the lock of a killed process is taken over later, but as
                // safely.
            }
        }
    }

    /** Returns the address of the lock's owner, unless it has died; then its lock is broken. */
    @Nullable String liveOwner() throws IOException {
        String owner = owner();
        if (owner != null && isDead(owner)) {
            breakLock(owner);
            return null;
        }
        return owner;
    }

    /** Refuses to read an image that another process writes. */
    void checkNoWriter() throws IOException {
        String owner = owner();
        if (owner != null && !isDead(owner)) {
            LockHolder holder = holder(owner);
            if (holder == null || !holder.isThisProcess()) {
                throw inUse(owner);
            }
        }
    }

    /** Returns the address of the lock's owner, or null. */
    @Nullable String owner() {
        return image.lockable() ? image.lockOwner() : null;
    }

    /** Whether an owner has ended, as far as this host or Ceph can tell. */
    boolean isDead(String owner) throws IOException {
        LockHolder holder = holder(owner);
        return holder != null && holder.isLocal()
                ? holder.hasEnded()
                : !image.watchers().contains(owner);
    }

    /** Blocklists an owner and removes its lock, unless it has released it. */
    void breakLock(String owner) throws IOException {
        LockHolder holder = holder(owner);
        if (!owner.equals(image.lockOwner())) {
            return;
        }
        session.checkWanted();
        // Before librbd does, since Ceph keeps the first expiry. A process that has ended needs no
        // more.
        if (holder == null || !holder.hasEnded()) {
            session.client().blocklist(owner, BLOCKLIST_SECONDS);
        }
        try {
            image.breakLock(owner);
        } catch (LinuxException e) {
            if (owner.equals(image.lockOwner())) {
                throw e;
            }
        }
    }

    private @Nullable LockHolder holder(String owner) {
        LockHolder holder = LockHolder.parse(image.attribute(ATTRIBUTE));
        return holder != null && holder.address().equals(owner) ? holder : null;
    }

    /** Names an owner for people. */
    String describe(String owner) {
        LockHolder holder = holder(owner);
        return holder == null ? "the client " + owner : holder.toString();
    }

    CephException inUse(String owner) {
        return new CephException(
                Kind.IN_USE,
                "rbd:%s is in use by %s; stop that first, or break its lock with 'queztl disk unlock'"
                        .formatted(name.path(), describe(owner)));
    }
}
