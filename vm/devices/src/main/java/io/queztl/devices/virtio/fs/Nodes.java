package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.*;
import static io.queztl.devices.virtio.fs.FuseLayout.ROOT_ID;

import io.queztl.devices.share.FileId;
import io.queztl.devices.share.NumberTable;
import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.Share;
import io.queztl.devices.share.ShareException;
import io.queztl.linux.FileStatus;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The files that the guest knows: its node IDs, each for a node of a {@link PathTree} with an
 * identity. They hold no descriptor, since there may be millions; see {@link Locator}.
 */
final class Nodes {
    private static final int TYPE_SHIFT = 12;

    final PathTree tree = Share.newTree();
    final Identities identities = new Identities();

    /** By ID: the node, and how many lookups the guest has not forgotten. */
    private final NumberTable known = new NumberTable();

    /** By node: its ID or 0, and its type. */
    private int[] ids = new int[64];

    private byte[] types = new byte[ids.length];
    private int lastId = ROOT_ID;

    Nodes() {
        note(PathTree.ROOT, ROOT_ID, FileStatus.DIRECTORY);
    }

    /** The node of an ID; ESTALE if there is none. */
    int node(long id) {
        int node = id == ROOT_ID ? PathTree.ROOT : id == (int) id ? known.node((int) id) : -1;
        if (node < 0) {
            throw new ShareException(ESTALE);
        }
        return node;
    }

    /** Whether the guest has an ID. */
    boolean has(long id) {
        return id == ROOT_ID || id == (int) id && known.node((int) id) >= 0;
    }

    /** How many IDs the guest has, without the root's. */
    int count() {
        return known.size();
    }

    /** All IDs but the root's. */
    int[] ids() {
        return known.numbers();
    }

    /** The ID of a node; 0 if the guest has none. */
    int id(int node) {
        return node < ids.length ? ids[node] : 0;
    }

    /** Returns the file type that was reported to the guest for a node. */
    int type(int node) {
        return node < types.length ? types[node] << TYPE_SHIFT : 0;
    }

    /** Throws ENFILE unless there is room for one more. */
    void checkRoom() {
        if (known.size() >= Share.MAX_KNOWN) {
            throw new ShareException(ENFILE);
        }
    }

    /** Counts a lookup, and takes over the caller's use of the node; returns its ID. */
    int lookedUp(int node, int type) {
        int id = id(node);
        if (id != 0) {
            known.put(id, node, (int) Math.min(Integer.MAX_VALUE, known.value(id) + 1L));
            tree.release(node);
            return id;
        }
        do {
            lastId = lastId == Integer.MAX_VALUE ? ROOT_ID + 1 : lastId + 1;
        } while (known.node(lastId) >= 0);
        known.put(lastId, node, 1);
        note(node, lastId, type);
        return lastId;
    }

    private void note(int node, int id, int type) {
        if (node >= ids.length) {
            ids = Arrays.copyOf(ids, node * 2);
            types = Arrays.copyOf(types, ids.length);
        }
        ids[node] = id;
        types[node] = (byte) (type >>> TYPE_SHIFT & 0xf);
    }

    /**
     * Takes lookups back; what the guest never had is ignored. {@code last} gets a node that ends.
     */
    void forget(long id, long lookups, IntConsumer last) {
        int node = id == (int) id ? known.node((int) id) : -1;
        if (node < 0) {
            return;
        }
        int had = known.value((int) id);
        if (lookups >= 0 && lookups < had) {
            known.put((int) id, node, had - (int) lookups);
        } else {
            last.accept(node);
            known.remove((int) id);
            ids[node] = 0;
            tree.release(node);
        }
    }

    /** Returns a node without a path, retained for the caller. */
    int unnamed() {
        int node = tree.child(PathTree.ROOT, "");
        tree.removed(PathTree.ROOT, "");
        return node;
    }

    /** The path of a node; null if it was removed, or has become too long. */
    @Nullable String path(int node) {
        try {
            return tree.path(node);
        } catch (ShareException e) {
            return null;
        }
    }

    List<VirtioFsState.Node> state() {
        return Arrays.stream(known.numbers())
                .sorted()
                .mapToObj(id -> {
                    int node = known.node(id);
                    FileId file = identities.of(node);
                    return new VirtioFsState.Node(
                            id,
                            path(node),
                            type(node),
                            known.value(id),
                            file == null ? 0 : file.inode(),
                            file == null ? 0 : file.birth());
                })
                .toList();
    }

    /** Adds a node of a snapshot. In a copy of the folder, it is whatever has its path. */
    void restore(VirtioFsState.Node state, boolean sameFolder) {
        checkRoom();
        int node = state.path() == null ? unnamed() : walk(state.path());
        if (state.id() <= ROOT_ID || known.node(state.id()) >= 0 || id(node) != 0) {
            throw new IllegalArgumentException("node %d is not unique".formatted(state.id()));
        }
        known.put(state.id(), node, state.lookups());
        note(node, state.id(), state.type());
        if (sameFolder && state.inode() != 0) {
            identities.put(node, new FileId(state.inode(), state.birth(), FileId.ANY_DEVICE));
        }
        lastId = Math.max(lastId, state.id());
    }

    private int walk(String path) {
        int node = PathTree.ROOT;
        tree.keep(node);
        for (String name : path.split("/", -1)) {
            if (name.isEmpty() || name.equals(".") || name.equals("..") || name.contains("\0")) {
                throw new IllegalArgumentException("a node's path is not beneath the folder");
            }
            int child = tree.child(node, name);
            tree.release(node);
            node = child;
        }
        return node;
    }
}
