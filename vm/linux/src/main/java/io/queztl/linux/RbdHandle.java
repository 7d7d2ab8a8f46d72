package io.queztl.linux;

import static io.queztl.linux.CephFunction.*;
import static io.queztl.linux.CephFunction.RBD_DIFF_ITERATE2;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * An open image of Ceph: an {@code rbd_image_t}. Methods throw {@link LinuxException}, and block
 * for as long as the cluster does not answer. {@link RbdRequest} reads and writes it.
 */
public final class RbdHandle implements AutoCloseable {
    static final int FEATURE_EXCLUSIVE_LOCK = 4;

    private static final int LOCK_MODE_EXCLUSIVE = 0;
    private static final int MAX_TEXT = 1024;
    private static final int MAX_METADATA = 1 << 16;

    // rbd_snap_info_t
    private static final int SNAPSHOT_BYTES = 24, SNAPSHOT_SIZE = 8, SNAPSHOT_NAME = 16;
    private static final int NAMESPACE_USER = 0;

    // rbd_image_watcher_t, which starts with the address
    private static final int WATCHER_BYTES = 24;

    // rbd_linked_image_spec_t and rbd_snap_spec_t
    private static final int LINK_BYTES = 48, LINK_POOL = 8, LINK_NAMESPACE = 16, LINK_IMAGE = 32;
    private static final int SPEC_BYTES = 24, SPEC_NAME = 16;

    private final long pool;
    final long handle;

    RbdHandle(long pool, long handle) {
        this.pool = pool;
        this.handle = handle;
    }

    /** Returns the size in bytes. */
    public long size() {
        return number(RBD_GET_SIZE);
    }

    /** Whether the image has the feature {@code exclusive-lock}. */
    public boolean lockable() {
        return (number(RBD_GET_FEATURES) & FEATURE_EXCLUSIVE_LOCK) != 0;
    }

    private long number(CephFunction getter) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment out = arena.allocate(JAVA_LONG);
            getter.call(handle, out.address());
            return out.get(JAVA_LONG, 0);
        }
    }

    /** Changes the size; a smaller one is refused unless {@code shrink} is set. */
    public void resize(long bytes, boolean shrink, IntConsumer percent) {
        try (RbdProgress progress = new RbdProgress(percent)) {
            RBD_RESIZE2.call(handle, bytes, shrink ? 1 : 0, RbdProgress.CALLBACK, progress.key);
        }
    }

    /** Takes the exclusive lock, and from then on refuses it to clients that ask for it. */
    public void lock() {
        RBD_LOCK_ACQUIRE.call(handle, LOCK_MODE_EXCLUSIVE);
    }

    /** Releases the exclusive lock. */
    public void unlock() {
        RBD_LOCK_RELEASE.call(handle);
    }

    /** Returns the address of the client that has the exclusive lock, or null. */
    public @Nullable String lockOwner() {
        // Not rbd_lock_get_owners, which refuses an image that is opened to be read.
        try (Arena arena = Arena.ofConfined()) {
            long[] arguments = new long[12];
            arguments[0] = pool;
            arguments[1] = header(arena);
            arguments[2] = text(arena, "rbd_lock");
            arguments[3] = arena.allocate(JAVA_INT).address();
            // The tag, the clients, their cookies and their addresses, each with its size.
            MemorySegment last = MemorySegment.NULL;
            for (int i = 4; i < arguments.length; i += 2) {
                last = arena.allocate(MAX_METADATA);
                arguments[i] = last.address();
                arguments[i + 1] = arena.allocateFrom(JAVA_LONG, MAX_METADATA).address();
            }
            // librbd writes addresses without their protocol.
            return RADOS_LIST_LOCKERS.call(arguments) == 0
                    ? null
                    : last.getString(0).replaceFirst("^(v1|v2|any):", "");
        }
    }

    /** Takes the lock from a client, and blocklists that client as the configuration says. */
    public void breakLock(String owner) {
        try (Arena arena = Arena.ofConfined()) {
            RBD_LOCK_BREAK.call(handle, LOCK_MODE_EXCLUSIVE, text(arena, owner));
        }
    }

    /** Returns the addresses of the clients that have the image open, and were seen recently. */
    public List<String> watchers() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment count = arena.allocateFrom(JAVA_LONG, 16);
            MemorySegment all;
            int result;
            do {
                all = arena.allocate(WATCHER_BYTES * count.get(JAVA_LONG, 0), 8);
                result = RBD_WATCHERS_LIST.result(handle, all.address(), count.address());
            } while (result == -ERANGE);
            LibcFunction.checked(RBD_WATCHERS_LIST.toString(), result);
            List<String> addresses = new ArrayList<>();
            for (long i = 0; i < count.get(JAVA_LONG, 0); i++) {
                addresses.add(textAt(all, i * WATCHER_BYTES));
            }
            RBD_WATCHERS_LIST_CLEANUP.result(all.address(), addresses.size());
            return addresses;
        }
    }

    /** Returns an attribute of the image's header object; empty if it is missing or too long. */
    public String attribute(String name) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment value = arena.allocate(MAX_TEXT + 1);
            int length =
                    RADOS_GETXATTR.result(
                            pool, header(arena), text(arena, name), value.address(), MAX_TEXT);
            return length < 0 ? "" : value.getString(0);
        }
    }

    /**
     * Sets an attribute. Unlike RBD's metadata, clones do not inherit it, and nobody is notified.
     */
    public void setAttribute(String name, String value) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment bytes = arena.allocateFrom(value);
            RADOS_SETXATTR.call(
                    pool, header(arena), text(arena, name), bytes.address(), bytes.byteSize() - 1);
        }
    }

    private long header(Arena arena) {
        MemorySegment id = arena.allocate(MAX_TEXT);
        RBD_GET_ID.call(handle, id.address(), MAX_TEXT);
        return text(arena, "rbd_header." + id.getString(0));
    }

    /** Returns a value of the image's metadata, or null. */
    public @Nullable String metadata(String key) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment value = arena.allocate(MAX_METADATA);
            MemorySegment room = arena.allocateFrom(JAVA_LONG, MAX_METADATA);
            int result =
                    RBD_METADATA_GET.result(
                            handle, text(arena, key), value.address(), room.address());
            if (result == -ENOENT) {
                return null;
            }
            LibcFunction.checked(RBD_METADATA_GET.toString(), result);
            return value.getString(0);
        }
    }

    /** Sets a value of the image's metadata. */
    public void setMetadata(String key, String value) {
        try (Arena arena = Arena.ofConfined()) {
            RBD_METADATA_SET.call(handle, text(arena, key), text(arena, value));
        }
    }

    /** Takes a snapshot; if another client has the lock, that client takes it. */
    public void createSnapshot(String name) {
        try (Arena arena = Arena.ofConfined()) {
            RBD_SNAP_CREATE.call(handle, text(arena, name));
        }
    }

    /** Removes a snapshot; Ceph retains its data for as long as it has clones. */
    public void removeSnapshot(String name) {
        try (Arena arena = Arena.ofConfined()) {
            RBD_SNAP_REMOVE.call(handle, text(arena, name));
        }
    }

    /** Returns the image to the content and size of a snapshot. */
    public void rollBack(String snapshot, IntConsumer percent) {
        try (Arena arena = Arena.ofConfined();
                RbdProgress progress = new RbdProgress(percent)) {
            RBD_SNAP_ROLLBACK_WITH_PROGRESS.call(
                    handle, text(arena, snapshot), RbdProgress.CALLBACK, progress.key);
        }
    }

    /** Copies what a clone shares with its parent, so that it no longer has one. */
    public void flatten(IntConsumer percent) {
        try (RbdProgress progress = new RbdProgress(percent)) {
            RBD_FLATTEN_WITH_PROGRESS.call(handle, RbdProgress.CALLBACK, progress.key);
        }
    }

    /**
     * Reports the offset and length of each part of a range that may have data, also in a parent.
     */
    public void extents(long offset, long length, BiConsumer<Long, Long> listener) {
        try (RbdExtents extents = new RbdExtents(listener)) {
            RBD_DIFF_ITERATE2.call(
                    handle, 0, offset, length, 1, 0, RbdExtents.CALLBACK, extents.key);
        }
    }

    /** Returns the names and sizes of the snapshots that users took, the oldest first. */
    public Map<String, Long> snapshots() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment room = arena.allocateFrom(JAVA_INT, 16);
            MemorySegment all;
            int count;
            do {
                all = arena.allocate((long) SNAPSHOT_BYTES * room.get(JAVA_INT, 0), 8);
                count = RBD_SNAP_LIST.result(handle, all.address(), room.address());
            } while (count == -ERANGE);
            LibcFunction.checked(RBD_SNAP_LIST.toString(), count);
            Map<String, Long> sizes = new LinkedHashMap<>();
            MemorySegment type = arena.allocate(JAVA_INT);
            for (long at = 0; at < (long) count * SNAPSHOT_BYTES; at += SNAPSHOT_BYTES) {
                if (RBD_SNAP_GET_NAMESPACE_TYPE.result(
                                        handle, all.get(JAVA_LONG, at), type.address())
                                == 0
                        && type.get(JAVA_INT, 0) == NAMESPACE_USER) {
                    sizes.put(
                            textAt(all, at + SNAPSHOT_NAME),
                            all.get(JAVA_LONG, at + SNAPSHOT_SIZE));
                }
            }
            RBD_SNAP_LIST_END.result(all.address());
            return sizes;
        }
    }

    /**
     * Returns what a clone was made from, as {@code POOL/IMAGE@SNAPSHOT}; null for other images.
     */
    public @Nullable String parent() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment link = arena.allocate(LINK_BYTES, 8);
            MemorySegment snapshot = arena.allocate(SPEC_BYTES, 8);
            int result = RBD_GET_PARENT.result(handle, link.address(), snapshot.address());
            if (result == -ENOENT) {
                return null;
            }
            LibcFunction.checked(RBD_GET_PARENT.toString(), result);
            String namespace = textAt(link, LINK_NAMESPACE);
            String parent =
                    "%s/%s%s@%s"
                            .formatted(
                                    textAt(link, LINK_POOL),
                                    namespace.isEmpty() ? "" : namespace + "/",
                                    textAt(link, LINK_IMAGE),
                                    textAt(snapshot, SPEC_NAME));
            RBD_LINKED_IMAGE_SPEC_CLEANUP.result(link.address());
            RBD_SNAP_SPEC_CLEANUP.result(snapshot.address());
            return parent;
        }
    }

    /** Waits for the requests in flight, releases the lock, and closes the image. */
    @Override
    public void close() {
        RBD_CLOSE.result(handle);
    }
}
