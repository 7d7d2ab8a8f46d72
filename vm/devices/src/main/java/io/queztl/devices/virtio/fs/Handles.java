package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.*;

import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.RangeLocks;
import io.queztl.devices.share.Share;
import io.queztl.devices.share.ShareException;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/** What the guest has open, by number and by node. */
final class Handles {
    /** The handles of a node that have a file, and what the guest's cache of that is worth. */
    private static final class OpenNode {
        final SequencedSet<Handle> handles = new LinkedHashSet<>();
        final CacheStamp stamp = new CacheStamp();
        int writers;
    }

    private final PathTree tree;
    private final Map<Long, Handle> byNumber = new LinkedHashMap<>();
    private final Map<Integer, OpenNode> byNode = new HashMap<>();
    private long last;

    Handles(PathTree tree) {
        this.tree = tree;
    }

    /** The handle of a number; EBADF if there is none. */
    Handle get(long number) {
        Handle handle = byNumber.get(number);
        if (handle == null) {
            throw new ShareException(EBADF);
        }
        return handle;
    }

    /** The file that a node is open with, or null. */
    RangeLocks.@Nullable Target of(int node) {
        OpenNode open = byNode.get(node);
        return open == null ? null : open.handles.getFirst().target;
    }

    /** Whether a node is open for writing. */
    boolean isWritable(int node) {
        return byNode.get(node) instanceof OpenNode open && open.writers > 0;
    }

    /** Null if the node is not open. */
    @Nullable CacheStamp stamp(int node) {
        OpenNode open = byNode.get(node);
        return open == null ? null : open.stamp;
    }

    Collection<Handle> all() {
        return byNumber.values();
    }

    /** Throws EMFILE unless there is room for one more. */
    void checkRoom() {
        if (byNumber.size() >= Share.MAX_OPEN) {
            throw new ShareException(EMFILE);
        }
    }

    /** Adds one with a new number. */
    Handle add(int node, int access, RangeLocks.Target target) {
        Handle handle = new Handle(last + 1, node, access, target);
        add(handle);
        return handle;
    }

    void add(Handle handle) {
        if (byNumber.putIfAbsent(handle.number, handle) != null) {
            throw new IllegalArgumentException("handle %d is not unique".formatted(handle.number));
        }
        last = Math.max(last, handle.number);
        tree.keep(handle.node);
        if (handle.target != null) {
            OpenNode open = byNode.computeIfAbsent(handle.node, node -> new OpenNode());
            open.handles.add(handle);
            open.writers += handle.access != 0 ? 1 : 0;
        }
    }

    /** Closes the host's file; the guest gets ESTALE from now on. */
    void makeStale(Handle handle) {
        if (handle.target != null) {
            handle.target.file().close();
            handle.target = null;
            handle.flock = FuseLayout.F_UNLCK;
        }
        OpenNode open = byNode.get(handle.node);
        if (open != null && open.handles.remove(handle)) {
            open.writers -= handle.access != 0 ? 1 : 0;
            if (open.handles.isEmpty()) {
                byNode.remove(handle.node);
            }
        }
    }

    void remove(Handle handle) {
        makeStale(handle);
        byNumber.remove(handle.number);
        tree.release(handle.node);
    }
}
