package io.queztl.images.disk;

import io.queztl.images.disk.CephException.Kind;
import io.queztl.linux.LinuxException;
import io.queztl.linux.RbdHandle;
import io.queztl.linux.RbdPool;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Manages RBD images. Each call makes a connection of its own, and fails with a {@link
 * CephException} if Ceph is silent for 30 s, or with a {@link NoRoomException}. A lock that a dead
 * process has left is no obstacle. Any thread may call.
 */
public final class Ceph {
    private static final int CHUNK = 4 << 20;

    private final Map<String, String> environment;

    /**
     * What is known of an image.
     *
     * @param size in bytes
     * @param parent what it is a clone of, as {@code POOL/IMAGE@SNAPSHOT}, or null
     * @param holder who has its lock, or null
     * @param snapshots names and sizes, the oldest first
     */
    public record Description(
            long size,
            @Nullable String parent,
            @Nullable Holder holder,
            Map<String, Long> snapshots) {
        /** Returns the same as facts of a disk image. */
        public ImageInfo info() {
            Map<String, String> details = new LinkedHashMap<>();
            if (parent != null) {
                details.put("parent", "rbd:" + parent);
            }
            if (holder != null) {
                details.put(
                        "locked-by",
                        holder.description() + (holder.ended() ? ", which has ended" : ""));
            }
            if (!snapshots.isEmpty()) {
                details.put("snapshots", String.join(" ", snapshots.keySet()));
            }
            return new ImageInfo(ImageFormat.RBD, size, size, details);
        }
    }

    /**
     * The client that has an image's lock.
     *
     * @param address as Ceph names it; no other client ever has the same
     * @param description for people, such as "process 12 on node1"
     * @param ended whether it is a process that has ended, or that Ceph has not seen for 30 s
     */
    public record Holder(String address, String description, boolean ended) {}

    private interface Work<T extends @Nullable Object> {
        T run(CephSession session) throws IOException;
    }

    private interface Change {
        void run(CephSession session) throws IOException;
    }

    /**
     * Loads nothing yet.
     *
     * @param environment for {@code CEPH_CONF}, {@code CEPH_ARGS}, {@code CEPH_KEYRING} and {@code
     *     QUEZTL_CEPH_TIMEOUT}
     */
    public Ceph(Map<String, String> environment) {
        this.environment = environment;
    }

    private <T extends @Nullable Object> T call(String verb, RbdName name, Work<T> work)
            throws IOException {
        try (CephSession session = new CephSession(name, environment)) {
            return session.call(verb, () -> work.run(session));
        }
    }

    private void change(String verb, RbdName name, Change change) throws IOException {
        try (CephSession session = new CephSession(name, environment)) {
            session.run(verb, () -> change.run(session));
        }
    }

    /** Opens the image that a name, or its snapshot, belongs to. */
    private static RbdLock head(CephSession session, RbdName name, boolean readOnly)
            throws IOException {
        RbdName image = name.withSnapshot(null);
        return new RbdLock(session, image, session.open(image, readOnly));
    }

    private static RbdHandle locked(CephSession session, RbdName name) throws IOException {
        RbdLock lock = head(session, name, false);
        lock.acquire();
        return lock.image();
    }

    /** Opens an image for a change that a running holder of its lock carries out. */
    private static RbdHandle shared(CephSession session, RbdName name) throws IOException {
        RbdLock lock = head(session, name, false);
        lock.liveOwner();
        session.checkWanted();
        return lock.image();
    }

    private static String snapshotOf(RbdName name) throws CephException {
        if (name.snapshot() == null) {
            throw new CephException(
                    Kind.OTHER, "rbd:%s names no snapshot; add @SNAPSHOT".formatted(name.path()));
        }
        return name.snapshot();
    }

    private static String imageOf(RbdName name) throws CephException {
        if (name.snapshot() != null) {
            throw new CephException(
                    Kind.OTHER,
                    "rbd:%s is a snapshot, which cannot be written; name an image"
                            .formatted(name.path()));
        }
        return name.image();
    }

    /** Opens an image as a disk, and locks it unless it is only read. A snapshot is only read. */
    public DiskImage open(RbdName name, boolean readOnly) throws IOException {
        return RbdImage.open(name, environment, readOnly);
    }

    /**
     * Returns the sorted names of the images in the pool of a name, but for those that no {@link
     * RbdName} can hold.
     */
    public List<String> list(RbdName pool) throws IOException {
        return call(
                "list",
                pool,
                session ->
                        session.pool(pool).list().stream()
                                .filter(RbdName::isValid)
                                .sorted()
                                .toList());
    }

    /** Describes an image or a snapshot, even one that is in use. */
    public Description describe(RbdName name) throws IOException {
        return call(
                "open",
                name,
                session -> {
                    RbdHandle image = session.open(name, true);
                    RbdLock lock = new RbdLock(session, name, image);
                    String owner = name.snapshot() == null ? lock.owner() : null;
                    return new Description(
                            image.size(),
                            image.parent(),
                            owner == null
                                    ? null
                                    : new Holder(owner, lock.describe(owner), lock.isDead(owner)),
                            image.snapshots());
                });
    }

    /** Whether an image or a snapshot exists. */
    public boolean exists(RbdName name) throws IOException {
        try {
            change("open", name, session -> session.open(name, true));
            return true;
        } catch (CephException e) {
            if (e.kind() == Kind.NOT_FOUND) {
                return false;
            }
            throw e;
        }
    }

    /** Creates an image of zeroes. */
    public void create(RbdName name, long bytes) throws IOException {
        String image = imageOf(name);
        change("create", name, session -> session.pool(name).create(image, bytes));
    }

    /**
     * Creates an image with the content of a disk. It gets its name once it is complete; a process
     * that dies earlier leaves an image whose name starts with {@code queztl-partial-}.
     *
     * @param snapshot a snapshot that the image has from the start, or null
     */
    public void importFrom(
            DiskImage source, RbdName name, @Nullable String snapshot, IntConsumer percent)
            throws IOException {
        String image = imageOf(name);
        if (exists(name)) {
            throw new CephException(
                    Kind.EXISTS, "cannot create rbd:%s: that name is taken".formatted(name.path()));
        }
        RbdName partial = name.withImage("queztl-partial-" + UUID.randomUUID());
        create(partial, source.size());
        try {
            try (DiskImage target = open(partial, false)) {
                copy(source, target, percent);
            }
            if (snapshot != null) {
                snapshot(partial.withSnapshot(snapshot));
            }
            change("create", name, session -> session.pool(name).rename(partial.image(), image));
        } catch (IOException e) {
            try {
                remove(partial, true, _ -> {});
            } catch (IOException again) {
                e.addSuppressed(again);
            }
            throw e;
        }
    }

    /** Copies in pieces of Ceph's objects, and leaves out those that are zero. */
    private static void copy(DiskImage source, DiskImage target, IntConsumer percent)
            throws IOException {
        MemorySegment buffer = Arena.ofAuto().allocate(CHUNK, 4096);
        MemorySegment zeroes = Arena.ofAuto().allocate(CHUNK);
        long size = source.size();
        int shown = -1;
        for (long at = 0; at < size; at += CHUNK) {
            long length = Math.min(CHUNK, size - at);
            if (source.zeroRun(at, length) < length) {
                MemorySegment piece = buffer.asSlice(0, length);
                source.read(at, piece);
                long first = piece.mismatch(zeroes.asSlice(0, length));
                if (first >= 0) {
                    target.write(at + (first & -4096), piece.asSlice(first & -4096));
                }
            }
            int done = (int) (100.0 * (at + length) / size);
            if (done != shown) {
                percent.accept(done);
                shown = done;
            }
        }
    }

    /** Takes the snapshot that the name ends with. The image may be in use. */
    public void snapshot(RbdName name) throws IOException {
        String snapshot = snapshotOf(name);
        change(
                "take the snapshot",
                name,
                session -> shared(session, name).createSnapshot(snapshot));
    }

    /** Creates an image that shares the data of a snapshot in the same cluster. */
    public void clone(RbdName snapshot, RbdName name) throws IOException {
        String from = snapshotOf(snapshot);
        String image = imageOf(name);
        if (!Objects.equals(snapshot.conf(), name.conf())
                || !Objects.equals(snapshot.id(), name.id())) {
            throw new CephException(
                    Kind.OTHER, "a snapshot and its clone need the same id= and conf=");
        }
        change(
                "clone rbd:%s to".formatted(snapshot.path()),
                name,
                session ->
                        session.pool(name)
                                .cloneFrom(session.pool(snapshot), snapshot.image(), from, image));
    }

    /** Returns an image that is not in use to the snapshot that the name ends with. */
    public void rollBack(RbdName name, IntConsumer percent) throws IOException {
        String snapshot = snapshotOf(name);
        change(
                "roll back to",
                name,
                session -> locked(session, name).rollBack(snapshot, session.progress(percent)));
    }

    /** Makes a clone independent of its parent. It may be in use. */
    public void flatten(RbdName name, IntConsumer percent) throws IOException {
        imageOf(name);
        change(
                "flatten",
                name,
                session -> {
                    RbdHandle image = shared(session, name);
                    if (image.parent() != null) {
                        image.flatten(session.progress(percent));
                    }
                });
    }

    /** Changes the size of an image that is not in use; a smaller size loses data. */
    public void resize(RbdName name, long bytes) throws IOException {
        try (DiskImage image = open(name, false)) {
            image.resize(bytes);
        }
    }

    /**
     * Removes a snapshot, or an image that is not in use. Clones go on working: Ceph retains what
     * they share until the last of them is removed.
     *
     * @param withSnapshots whether an image's snapshots are removed with it, or prevent that
     */
    public void remove(RbdName name, boolean withSnapshots, IntConsumer percent)
            throws IOException {
        String snapshot = name.snapshot();
        change(
                "remove",
                name,
                session -> {
                    if (snapshot != null) {
                        shared(session, name).removeSnapshot(snapshot);
                        return;
                    }
                    RbdPool pool = session.pool(name);
                    try (RbdHandle image = pool.open(name.image(), null, false)) {
                        if (image.lockable()) {
                            new RbdLock(session, name, image).acquire();
                        }
                        for (String each : image.snapshots().keySet()) {
                            if (!withSnapshots) {
                                throw session.failure("remove", CephSession.ENOTEMPTY);
                            }
                            session.checkWanted();
                            image.removeSnapshot(each);
                            session.extend(0);
                        }
                    } catch (LinuxException e) {
                        // An interrupted creation or removal leaves a name that only a removal can
                        // clear.
                        if (e.errno() != CephSession.ENOENT) {
                            throw e;
                        }
                    }
                    session.checkWanted();
                    pool.remove(name.image(), session.progress(percent));
                });
    }

    /** Returns a value of an image's metadata, or null. A clone starts with its parent's. */
    public @Nullable String metadata(RbdName name, String key) throws IOException {
        return this.<@Nullable String>call(
                "open", name, session -> head(session, name, true).image().metadata(key));
    }

    /** Sets a value of an image's metadata, of less than 64 KiB. The image may be in use. */
    public void setMetadata(RbdName name, String key, String value) throws IOException {
        change("change", name, session -> shared(session, name).setMetadata(key, value));
    }

    /**
     * Fences a client that has an image's lock: when this returns, Ceph has blocklisted it, and the
     * image can be locked again. Does nothing if that client no longer has the lock.
     *
     * @param holder from {@link #describe}
     */
    public void breakLock(RbdName name, Holder holder) throws IOException {
        change(
                "break the lock of",
                name,
                session -> head(session, name, false).breakLock(holder.address()));
    }
}
