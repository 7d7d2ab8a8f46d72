package io.queztl.images.disk;

import io.queztl.images.disk.CephException.Kind;
import io.queztl.linux.RbdHandle;
import io.queztl.linux.RbdRequest;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.BitSet;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.StampedLock;
import org.jspecify.annotations.Nullable;

/**
 * An image in Ceph, through librbd. Each calling thread has one asynchronous request in flight, and
 * a write is durable when it returns.
 *
 * <p>Ceph cannot cancel a request, so one that gets no answer is never failed and repeated: a late
 * write could overwrite a newer one. With an {@link ImageWatcher} it waits while the VM is paused.
 * Once a request is given up, or the lock is lost, all later ones fail.
 */
final class RbdImage implements MigratableImage.Lockable {
    /** Bytes of one request at most, for data and for zeroes. */
    private static final long CHUNK = 4 << 20, RANGE = 1 << 30;

    /** Ceph's default for {@code rbd_discard_granularity_bytes}. */
    private static final int DISCARD_UNIT = 64 << 10;

    private enum Operation {
        READ,
        WRITE,
        FLUSH,
        DISCARD,
        ZERO,
        ZERO_OR_UNMAP
    }

    private static final ScatterList NO_DATA = new ScatterList(MemorySegment.NULL);

    private final RbdName name;
    private final CephSession session;
    private final RbdHandle handle;
    private final RbdLock lock;
    private final boolean readOnly;
    private final Queue<RbdRequest> requests = new ConcurrentLinkedQueue<>();
    private final Queue<RbdRequest> idle = new ConcurrentLinkedQueue<>();

    /** Shared while a request is submitted, so that the handle is not closed under it. */
    private final StampedLock submitting = new StampedLock();

    private boolean locked; // on the session's thread
    private volatile long size;
    private volatile @Nullable ImageWatcher watcher;
    private volatile @Nullable CephException broken;

    private RbdImage(RbdName name, CephSession session, boolean readOnly) throws IOException {
        this.name = name;
        this.session = session;
        this.readOnly = readOnly;
        handle = session.open(name, readOnly);
        lock = new RbdLock(session, name, handle);
        size = handle.size();
    }

    private interface Check {
        void run(RbdImage image) throws IOException;
    }

    /** Opens an image, and locks it unless it is only read. */
    static RbdImage open(RbdName name, Map<String, String> environment, boolean readOnly)
            throws IOException {
        return open(
                name,
                environment,
                readOnly,
                image -> {
                    if (!readOnly) {
                        image.acquire();
                    } else if (name.snapshot() == null) {
                        image.lock.checkNoWriter();
                    }
                });
    }

    /** See {@link Images#openRbd}. */
    static MigratableImage forVm(
            RbdName name,
            Map<String, String> environment,
            boolean readOnly,
            ImageWatcher watcher,
            MigratableImage.@Nullable Geometry detached)
            throws IOException {
        MigratableImage.Opener opener = () -> open(name, environment, readOnly).watchedBy(watcher);
        if (detached == null) {
            return MigratableImage.open(opener);
        }
        return readOnly
                ? new MigratableImage(opener, detached)
                : MigratableImage.awaitingLock(
                        opener, detached, openUnlocked(name, environment).watchedBy(watcher));
    }

    /** Opens an image whose lock the source of a migration still has. */
    private static RbdImage openUnlocked(RbdName name, Map<String, String> environment)
            throws IOException {
        return open(
                name,
                environment,
                false,
                image -> {
                    if (image.lock.owner() == null) {
                        throw new CephException(
                                Kind.OTHER,
                                "the VM does not have the lock of rbd:%s; check that both nodes use the same Ceph cluster"
                                        .formatted(name.path()));
                    }
                });
    }

    private static RbdImage open(
            RbdName name, Map<String, String> environment, boolean readOnly, Check check)
            throws IOException {
        if (name.snapshot() != null && !readOnly) {
            throw new CephException(
                    Kind.OTHER,
                    "rbd:%s is a snapshot, which cannot be written; add 'ro', or clone it"
                            .formatted(name.path()));
        }
        CephSession session = new CephSession(name, environment);
        try {
            return session.call(
                    "open",
                    () -> {
                        RbdImage image = new RbdImage(name, session, readOnly);
                        check.run(image);
                        return image;
                    });
        } catch (IOException | RuntimeException e) {
            session.close();
            throw e;
        }
    }

    private RbdImage watchedBy(ImageWatcher listener) {
        watcher = listener;
        return this;
    }

    private void acquire() throws IOException {
        if (!locked) {
            lock.acquire();
            locked = true;
        }
        size = handle.size();
    }

    @Override
    public synchronized void lock() throws IOException {
        checkUsable();
        session.run("lock", this::acquire);
    }

    @Override
    public synchronized void unlock() throws IOException {
        checkUsable();
        session.run(
                "unlock",
                () -> {
                    handle.unlock();
                    locked = false;
                });
    }

    @Override
    public long size() {
        return size;
    }

    @Override
    public ImageFormat format() {
        return ImageFormat.RBD;
    }

    @Override
    public boolean readOnly() {
        return readOnly;
    }

    @Override
    public int allocationUnit() {
        return DISCARD_UNIT;
    }

    @Override
    public boolean remote() {
        return true;
    }

    @Override
    public boolean discards() {
        return true;
    }

    @Override
    public void read(long offset, MemorySegment target) throws IOException {
        buffered(Operation.READ, offset, ScatterList.of(target));
    }

    @Override
    public void read(long offset, ScatterList target) throws IOException {
        // Only a guest's memory can be retained for a read that is given up.
        if (watcher != null && target.memory().isNative()) {
            direct(Operation.READ, offset, target);
        } else {
            buffered(Operation.READ, offset, target);
        }
    }

    @Override
    public void write(long offset, MemorySegment source) throws IOException {
        write(offset, ScatterList.of(source));
    }

    @Override
    public void write(long offset, ScatterList source) throws IOException {
        if (source.memory().isNative()) {
            direct(Operation.WRITE, offset, source);
        } else {
            buffered(Operation.WRITE, offset, source);
        }
    }

    private void direct(Operation operation, long offset, ScatterList data) throws IOException {
        checkRange(operation, offset, data.bytes());
        for (long done = 0; done < data.bytes(); done += CHUNK) {
            long length = Math.min(CHUNK, data.bytes() - done);
            perform(operation, offset + done, length, data.slice(done, length));
        }
    }

    private void buffered(Operation operation, long offset, ScatterList data) throws IOException {
        checkRange(operation, offset, data.bytes());
        MemorySegment buffer = Arena.ofAuto().allocate(Math.min(CHUNK, data.bytes()));
        for (long done = 0; done < data.bytes(); done += CHUNK) {
            long length = Math.min(CHUNK, data.bytes() - done);
            ScatterList part = data.slice(done, length);
            if (operation == Operation.WRITE) {
                part.copyTo(buffer, 0);
            }
            perform(operation, offset + done, length, ScatterList.of(buffer.asSlice(0, length)));
            if (operation == Operation.READ) {
                part.copyFrom(buffer, 0);
            }
        }
    }

    @Override
    public void flush() throws IOException {
        if (!readOnly) {
            perform(Operation.FLUSH, 0, 0, NO_DATA);
        }
    }

    @Override
    public void discard(long offset, long length) throws IOException {
        range(Operation.DISCARD, offset, length);
    }

    @Override
    public void writeZeroes(long offset, long length, boolean mayUnmap) throws IOException {
        range(mayUnmap ? Operation.ZERO_OR_UNMAP : Operation.ZERO, offset, length);
    }

    private void range(Operation operation, long offset, long length) throws IOException {
        checkRange(operation, offset, length);
        long most = operation == Operation.ZERO ? CHUNK : RANGE;
        for (long done = 0; done < length; done += most) {
            perform(operation, offset + done, Math.min(most, length - done), NO_DATA);
        }
    }

    private void checkRange(Operation operation, long offset, long length) throws ImageException {
        if (readOnly && operation != Operation.READ) {
            throw new ImageException("rbd:%s is read-only".formatted(name.path()));
        }
        if (!ImageFile.inside(offset, length, size)) {
            throw new ImageException(
                    "%d bytes at %d are outside rbd:%s".formatted(length, offset, name.path()));
        }
    }

    private void checkUsable() throws CephException {
        CephException reason = broken;
        if (reason != null) {
            throw new CephException(reason.kind(), String.valueOf(reason.getMessage()));
        }
    }

    private void perform(Operation operation, long offset, long length, ScatterList data)
            throws IOException {
        RbdRequest request = idle.poll();
        if (request == null) {
            request = new RbdRequest();
            requests.add(request);
        }
        long stamp = submitting.readLock();
        try {
            checkUsable();
            switch (operation) {
                case READ, WRITE ->
                        request.transfer(
                                handle,
                                operation == Operation.WRITE,
                                offset,
                                data.memory(),
                                data.offsets(),
                                data.lengths(),
                                data.count());
                case FLUSH -> request.flush(handle);
                case DISCARD -> request.discard(handle, offset, length);
                case ZERO, ZERO_OR_UNMAP ->
                        request.writeZeroes(
                                handle, offset, length, operation == Operation.ZERO_OR_UNMAP);
            }
        } finally {
            submitting.unlockRead(stamp);
        }
        if (!request.await(patienceNanos())) {
            awaitSlow(request, operation);
        }
        long result = request.result();
        idle.add(request);
        if (result < 0) {
            throw failure(operation, (int) -result);
        }
        if (operation == Operation.READ && result != length) {
            throw new ImageException(
                    "rbd:%s has shrunk while it was in use".formatted(name.path()));
        }
    }

    /** A VM is paused well before the guest's own timeouts expire. */
    private long patienceNanos() {
        return TimeUnit.SECONDS.toNanos(session.seconds()) / (watcher == null ? 1 : 3);
    }

    private void awaitSlow(RbdRequest request, Operation operation) throws IOException {
        ImageWatcher listener = watcher;
        if (listener != null) {
            NoRoomException silence =
                    NoRoomException.stalled(
                            "Ceph does not answer for rbd:" + name.path(),
                            "bring Ceph back (see 'ceph status')");
            try {
                while (listener.awaitRoom(silence)) {
                    if (request.await(0)) {
                        return;
                    }
                }
            } finally {
                listener.roomAwaited();
            }
        }
        request.abandon();
        session.abandon();
        IOException failure = session.failure(verb(operation), CephSession.ETIMEDOUT);
        broken = new CephException(Kind.UNREACHABLE, String.valueOf(failure.getMessage()));
        throw failure;
    }

    private IOException failure(Operation operation, int errno) {
        // librbd answers EROFS once it has noticed that it no longer has the lock.
        if (errno != CephSession.ESHUTDOWN && errno != CephSession.EROFS) {
            return session.failure(verb(operation), errno);
        }
        CephException fenced =
                new CephException(
                        Kind.FENCED,
                        "the lock of rbd:%s was broken, and Ceph refuses this client"
                                .formatted(name.path()));
        broken = fenced;
        ImageWatcher listener = watcher;
        if (listener != null) {
            listener.lost(String.valueOf(fenced.getMessage()));
        }
        return fenced;
    }

    private static String verb(Operation operation) {
        return operation == Operation.READ ? "read" : "write to";
    }

    @Override
    public synchronized void resize(long newSize) throws IOException {
        checkRange(Operation.WRITE, 0, 0);
        checkUsable();
        session.run(
                "resize",
                () -> {
                    if (newSize < 0 || newSize >= size && newSize < handle.size()) {
                        throw new ImageException(
                                "rbd:%s has %d bytes by now; ask for at least that"
                                        .formatted(name.path(), handle.size()));
                    }
                    handle.resize(newSize, newSize < size, session.progress(_ -> {}));
                    size = newSize;
                });
    }

    /** Returns the units that Ceph has data for, in this image or its parent. */
    BitSet allocatedUnits() throws IOException {
        BitSet units = new BitSet();
        for (long at = 0; at < size; at += RANGE) {
            addAllocated(at, units);
        }
        return units;
    }

    private synchronized void addAllocated(long at, BitSet units) throws IOException {
        checkUsable();
        session.run(
                "read",
                () ->
                        handle.extents(
                                at,
                                Math.min(RANGE, size - at),
                                (offset, length) ->
                                        units.set(
                                                (int) (offset / DiskUnits.UNIT),
                                                (int)
                                                        Math.ceilDiv(
                                                                offset + length, DiskUnits.UNIT))));
    }

    @Override
    public ImageInfo info() {
        return new ImageInfo(ImageFormat.RBD, size, size, Map.of());
    }

    /** Loses nothing even if Ceph is silent, since no completed write is cached. */
    @Override
    public synchronized void close() {
        long stamp = submitting.writeLock();
        broken = new CephException(Kind.OTHER, "rbd:%s is closed".formatted(name.path()));
        submitting.unlockWrite(stamp);
        for (RbdRequest request : requests) {
            if (request.abandon()) {
                session.abandon();
            }
        }
        session.close();
    }
}
