package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.EIO;
import static io.queztl.devices.share.Errno.ESTALE;
import static io.queztl.devices.virtio.fs.FuseLayout.O_RDWR;

import io.queztl.devices.share.RangeLocks;
import io.queztl.devices.share.Share;
import io.queztl.devices.share.ShareException;
import io.queztl.images.disk.ScatterList;
import io.queztl.linux.HostFile;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import io.queztl.machine.memory.GuestMemory;
import java.lang.invoke.VarHandle;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedSet;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The files of which the guest has shared mappings ({@code docs/inside/share-cache.md}). FUSE has
 * no request for {@code mmap}, so the patched kernel sends {@link VirtioFs#MAPPED}. With any other
 * kernel, each file that could be mapped for writing counts. A mapping keeps its file open, and
 * counts until that is released.
 */
final class Mappings {
    /** The kinds of mapping; each includes those before it. */
    static final int NONE = 0, READS = 1, WRITES = 2;

    /** In Linux's {@code vm_flags}. */
    private static final int VM_WRITE = 2;

    /** In {@code xa_flags}: some pages are dirty, or are being written. */
    private static final int MARKS = 0xffff_0000;

    /**
     * A file that is mapped for writing.
     *
     * @param place of the guest's inode, as in {@link VirtioFs#MAPPED}; 0 if it is not known
     */
    private record Written(int id, long place) {}

    final Twins twins;

    private final Share share;
    private final GuestMemory memory;
    private final Nodes nodes;
    private final FolderWatch watch;
    private final DataVersions versions;
    private final Map<Integer, SequencedSet<Handle>> byNode = new HashMap<>();

    /** Other shares read it. */
    private final Map<Handle, Written> written = new ConcurrentHashMap<>();

    private final Set<Integer> writtenNodes = ConcurrentHashMap.newKeySet();

    /** The IDs of the nodes whose write-back was requested, until the agent opens them. */
    private final Set<Integer> requested = ConcurrentHashMap.newKeySet();

    private boolean announced = true;

    Mappings(Share share, GuestMemory memory, Nodes nodes, FolderWatch watch) {
        this.share = share;
        this.memory = memory;
        this.nodes = nodes;
        this.watch = watch;
        twins = new Twins(this::readable, Twins.MOST, watch::expectWrite);
        versions = new DataVersions(share);
    }

    /** Each request tells whether the guest's kernel announces its mappings. */
    void setAnnounced(boolean now, Handles handles) {
        if (announced != now) {
            announced = now;
            handles.all().forEach(this::opened);
        }
    }

    /** The guest has opened a file, and drops its pages if that is for writing. */
    void opened(Handle handle) {
        if (!announced && handle.access == O_RDWR && handle.target != null) {
            add(handle, WRITES, 0);
        }
    }

    /** The kind of a handle's mapping, unless a restored device will assume it anyway. */
    int toSave(Handle handle) {
        return announced ? handle.mapping : NONE;
    }

    /** Serves {@link VirtioFs#MAPPED}; returns true if the guest has pages that lack twins. */
    boolean announce(Handle handle, long argument) {
        return add(handle, (argument & VM_WRITE) != 0 ? WRITES : READS, argument & -Integer.BYTES);
    }

    /** Notes a mapping of an open file; returns true if it is the node's first for writing. */
    boolean add(Handle handle, int kind, long place) {
        // Such a file is one VM's at a time, and its locks are far too frequent for a refresh.
        if (kind <= handle.mapping || RangeLocks.isSharedMemory(handle.target().name())) {
            return false;
        }
        handle.mapping = kind;
        byNode.computeIfAbsent(handle.node, _ -> new LinkedHashSet<>()).add(handle);
        if (kind != WRITES) {
            return false;
        }
        written.put(handle, new Written(nodes.id(handle.node), place));
        boolean first = writtenNodes.add(handle.node);
        if (first) {
            twins.add(handle.node);
        }
        return first;
    }

    /** Whether a node is mapped for writing. */
    boolean isWritten(int node) {
        return writtenNodes.contains(node);
    }

    private HostFile readable(int node) {
        if (!(byNode.get(node) instanceof SequencedSet<Handle> handles)) {
            throw new ShareException(ESTALE);
        }
        return handles.getFirst().file().data();
    }

    /** Serves the write-back of pages. */
    void writeBack(Handle handle, long offset, ScatterList data) {
        add(handle, WRITES, 0);
        int node = handle.node;
        boolean alone = !isWritten(node) || !watch.isWrittenByOthers(nodes.id(node));
        if (!twins.writeBack(node, offset, data, handle.file().data(), alone)) {
            share.warn(
                    "cannot write the guest's stores to a mapping of '%s', since another process"
                            + " has changed the same page; take turns under a file lock",
                    handle.target().name());
            watch.outdate(nodes.id(node));
            throw new ShareException(EIO);
        }
    }

    /** The guest is about to close a handle. */
    void closing(Handle handle) {
        if (handle.mapping == NONE
                || !(byNode.get(handle.node) instanceof SequencedSet<Handle> handles)) {
            return;
        }
        handles.remove(handle);
        if (written.remove(handle) instanceof Written file
                && handles.stream().noneMatch(other -> other.mapping == WRITES)) {
            writtenNodes.remove(handle.node);
            requested.remove(file.id);
            twins.remove(handle.node);
        }
        if (handles.isEmpty()) {
            byNode.remove(handle.node);
            versions.forget(handle.node);
        }
    }

    /** Has the agent write all stores back; false if there can be none. Any thread may call. */
    boolean requestWriteBack() {
        boolean any = false;
        for (Written file : written.values()) {
            if (!isLocated(file) || isDirty(file)) {
                requested.add(file.id);
                watch.outdate(file.id);
                any = true;
            }
        }
        return any;
    }

    /** Returns whether a write-back of a node ID was requested since the last call. */
    boolean takeRequest(int id) {
        return requested.remove(id);
    }

    /** Whether the guest is known to have stores that the host lacks. Any thread may call. */
    boolean hasStores() {
        return written.values().stream().anyMatch(file -> isLocated(file) && isDirty(file));
    }

    private static long marks(Written file) {
        return file.place & (1L << VirtioFs.MAPPED_ADDRESS_BITS) - 1;
    }

    private static long writes(Written file) {
        return marks(file) + (file.place >>> VirtioFs.MAPPED_ADDRESS_BITS);
    }

    private boolean isLocated(Written file) {
        return writes(file) != marks(file)
                && memory.isRam(marks(file), Integer.BYTES)
                && memory.isRam(writes(file), Long.BYTES);
    }

    /** Linux lists a page among the pending writes before it clears its marks. */
    private boolean isDirty(Written file) {
        boolean marked = (memory.read32(marks(file)) & MARKS) != 0;
        VarHandle.acquireFence();
        return marked || memory.read64(writes(file)) != 0;
    }

    /** The guest was granted a lock, whose last holder may have stored to a mapping unnoticed. */
    void locked() {
        byNode.forEach((node, handles) -> {
            try {
                OpenFile file = handles.getFirst().file();
                if (!versions.isUnchanged(node, file, file.status())) {
                    watch.outdate(nodes.id(node));
                }
            } catch (ShareException | LinuxException e) {
                // The guest's own read reports the error.
            }
        });
    }
}
