package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.ENOTTY;

import io.queztl.devices.share.RangeLocks;
import io.queztl.devices.share.Share;
import io.queztl.devices.share.ShareException;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedSet;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The files of which the guest has shared mappings ({@code docs/inside/share-cache.md}). FUSE has
 * no request for {@code mmap}, so the patched kernel sends {@link VirtioFs#MAPPED}. A mapping keeps
 * its file open, and counts until that is released.
 */
final class Mappings {
    /** The kinds of mapping; each includes those before it. */
    static final int NONE = 0, READS = 1, WRITES = 2;

    /** In Linux's {@code vm_flags}. */
    private static final int VM_WRITE = 2;

    final Twins twins = new Twins();

    private final Nodes nodes;
    private final FolderWatch watch;
    private final DataVersions versions;
    private final Map<Integer, SequencedSet<Handle>> byNode = new HashMap<>();

    /** The IDs of the nodes that are mapped for writing, by node. Other shares read it. */
    private final Map<Integer, Integer> written = new ConcurrentHashMap<>();

    Mappings(Share share, Nodes nodes, FolderWatch watch) {
        this.nodes = nodes;
        this.watch = watch;
        versions = new DataVersions(share);
    }

    /** Serves IOCTL. The result 1 makes the guest drop the file's pages, which have no twins. */
    static void ioctl(FuseSession s, FuseRequest r) {
        long handle = r.u64();
        r.skip(4);
        if (r.u32() != VirtioFs.MAPPED) {
            throw new ShareException(ENOTTY);
        }
        int kind = (r.u64() & VM_WRITE) != 0 ? WRITES : READS;
        s.reply.u32(s.mappings.add(s.handles.get(handle), kind) ? 1 : 0).zeros(12);
    }

    /** Notes a mapping of an open file; returns true if it is the node's first for writing. */
    boolean add(Handle handle, int kind) {
        // Such a file is one VM's at a time, and its locks are far too frequent for a refresh.
        if (kind <= handle.mapping || RangeLocks.isSharedMemory(handle.target().name())) {
            return false;
        }
        handle.mapping = kind;
        byNode.computeIfAbsent(handle.node, _ -> new LinkedHashSet<>()).add(handle);
        boolean first = kind == WRITES && written.put(handle.node, nodes.id(handle.node)) == null;
        if (first) {
            twins.add(handle.node);
        }
        return first;
    }

    /** Whether a node is mapped for writing. */
    boolean isWritten(int node) {
        return written.containsKey(node);
    }

    /** The guest is about to close a handle. */
    void closing(Handle handle) {
        if (handle.mapping == NONE
                || !(byNode.get(handle.node) instanceof SequencedSet<Handle> handles)) {
            return;
        }
        handles.remove(handle);
        if (handles.stream().noneMatch(other -> other.mapping == WRITES)) {
            written.remove(handle.node);
            twins.remove(handle.node);
        }
        if (handles.isEmpty()) {
            byNode.remove(handle.node);
            versions.forget(handle.node);
        }
    }

    /** Has the agent write all stores back; false if there can be none. Any thread may call. */
    boolean requestWriteBack() {
        written.values().forEach(watch::outdate);
        return !written.isEmpty();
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
