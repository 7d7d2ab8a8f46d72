package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.EACCES;
import static io.queztl.devices.share.Errno.ELOOP;
import static io.queztl.devices.share.Errno.ENAMETOOLONG;
import static io.queztl.devices.share.Errno.ENOENT;
import static io.queztl.devices.share.Errno.ENOTDIR;
import static io.queztl.devices.share.Errno.ESTALE;

import io.queztl.devices.share.DirectoryEntry;
import io.queztl.devices.share.FileId;
import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.RangeLocks;
import io.queztl.devices.share.Share;
import io.queztl.devices.share.ShareException;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.Inode;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Maps between nodes and the host's files.
 *
 * <p>A node is a file's identity. Its place in the {@link PathTree} is only where the file was seen
 * last, so what is found there is compared with that identity. If the host has moved a directory,
 * its {@link Pins pin} gives the new path; without a pin, its last parent is searched. A directory
 * that may have moved is reached from the shared folder, so one that has left the folder is stale.
 */
final class Locator {
    /**
     * How deep a file can be beneath the folder; a path of Linux has at most half as many names.
     */
    private static final int MAX_DEPTH = 4096;

    /** How much of a directory is searched for a renamed file: some 100,000 names. */
    private static final int SEARCH_BYTES = 32 << 10, SEARCH_READS = 128;

    private final Share share;
    private final Nodes nodes;
    private final PathTree tree;
    private final Handles handles;
    private final Pins pins;

    /** The directories whose name another file has taken, each with the ID of its last parent. */
    private final Map<Integer, Integer> displaced = new HashMap<>();

    private @Nullable Entry root;

    Locator(Share share, Nodes nodes, Handles handles) {
        this.share = share;
        this.nodes = nodes;
        this.handles = handles;
        tree = nodes.tree;
        pins = new Pins(share);
    }

    /**
     * Returns the file of a node; ESTALE or ENOENT if it is lost.
     *
     * @param inFolder whether it is known not to have left the shared folder
     */
    Entry find(int node, boolean inFolder) {
        if (inFolder || nodes.type(node) != FileStatus.DIRECTORY) {
            if (pins.get(node) instanceof Entry pin) {
                return pin.duplicate();
            }
            if (handles.of(node) instanceof RangeLocks.Target open) {
                return open.file().entry();
            }
        }
        return locate(node, false);
    }

    /**
     * Like {@link #find}, but also brings the node's path up to date, unless its file is deleted.
     *
     * @param search whether to search the parent for any type of file, not only for a directory
     */
    Entry locate(int node, boolean search) {
        if (atPath(node) instanceof Entry entry) {
            return entry;
        }
        Deque<Integer> below = new ArrayDeque<>();
        int at = node;
        Entry found;
        while ((found = at == PathTree.ROOT ? share.folder().find("") : follow(at)) == null) {
            below.push(at);
            if (below.size() > MAX_DEPTH) {
                throw new ShareException(ENAMETOOLONG);
            }
            at = lastParent(at);
        }
        for (int next : below) {
            try (Entry directory = found) {
                found = within(at, directory, next, search);
            }
            at = next;
        }
        return found;
    }

    /** The file of a node if it is where it was seen last; else null. */
    @Nullable Entry atPath(int node) {
        if (node == PathTree.ROOT) {
            if (root == null) {
                root = share.folder().find("");
            }
            return root.duplicate();
        }
        try {
            return nodes.path(node) instanceof String path
                    ? verified(node, share.folder().find(path))
                    : null;
        } catch (LinuxException e) {
            return absent(e);
        }
    }

    private static @Nullable Entry absent(LinuxException e) {
        return switch (e.errno()) {
            case ENOENT, ENOTDIR, ELOOP, EACCES -> null;
            default -> throw e;
        };
    }

    /** Returns an entry if it is the node's file; else closes it. */
    private @Nullable Entry verified(int node, Entry entry) {
        boolean same = false;
        try {
            FileStatus status = entry.status();
            same = is(node, status);
            if (same) {
                pin(node, entry, status);
            }
            return same ? entry : null;
        } finally {
            if (!same) {
                entry.close();
            }
        }
    }

    /** Whether a file that is at a node's path is its file. A node without an identity takes it. */
    private boolean is(int node, FileStatus status) {
        if (nodes.id(node) == 0) {
            return status.type() == FileStatus.DIRECTORY; // only a part of other paths
        }
        if (status.type() != nodes.type(node)) {
            return false;
        }
        FileId known = nodes.identities.of(node);
        FileId now = share.identity(status);
        if (now.equals(known)) {
            return true;
        }
        // The guest has mounted a single file, and so never looks its name up again.
        boolean same =
                known == null
                        || known.matches(now)
                        || share.folder().onlyName() != null && handles.of(node) == null;
        if (same) {
            nodes.identities.put(node, now);
        }
        return same;
    }

    private int lastParent(int node) {
        if (!tree.isRemoved(node)) {
            return tree.parent(node);
        }
        if (displaced.get(node) instanceof Integer id && nodes.has(id)) {
            return nodes.node(id);
        }
        // ESTALE makes Linux look the name up again: a rename may have replaced the file.
        throw new ShareException(ESTALE);
    }

    /**
     * Finds a node's file by a descriptor, and updates its path; null if there is no descriptor.
     */
    private @Nullable Entry follow(int node) {
        Entry pin = pins.get(node);
        RangeLocks.Target open = handles.of(node);
        Inode held = open != null ? open.file() : pin;
        if (held == null) {
            return null;
        }
        FileStatus status = held.status();
        if (status.links() == 0) {
            return open != null ? open.file().entry() : pin == null ? null : pin.duplicate();
        }
        if (share.folder().pathOf(held) instanceof String path
                && walk(path, node, share.identity(status)) instanceof Entry found) {
            return found;
        }
        if (status.type() == FileStatus.DIRECTORY) {
            throw new ShareException(ESTALE);
        }
        return null; // It may have another name.
    }

    /** Moves a node to a path if the file there has an identity; else returns null. */
    private @Nullable Entry walk(String path, int node, FileId identity) {
        List<String> names = List.of(path.split("/", -1));
        Entry at = share.folder().find("");
        int parent = PathTree.ROOT;
        tree.keep(parent);
        try {
            for (String name : names.subList(0, names.size() - 1)) {
                try (Entry directory = at) {
                    at = child(directory, name);
                }
                int next = place(parent, name, at.status());
                tree.release(parent);
                parent = next;
            }
            Entry found = child(at, names.getLast());
            if (!identity.equals(share.identity(found.status())) || tree.isWithin(parent, node)) {
                found.close();
                return null;
            }
            nodes.identities.put(node, identity);
            move(node, parent, names.getLast());
            return found;
        } catch (LinuxException e) {
            return absent(e);
        } finally {
            at.close();
            tree.release(parent);
        }
    }

    /** Finds a node's file in its last parent. */
    private Entry within(int parent, Entry directory, int node, boolean search) {
        if (!tree.isRemoved(node)
                && named(directory, tree.name(node), node) instanceof Entry found) {
            return found;
        }
        boolean isDirectory = nodes.type(node) == FileStatus.DIRECTORY;
        if ((search || isDirectory) && nodes.identities.of(node) instanceof FileId known) {
            if (nameOf(known.inode(), directory) instanceof String name
                    && !tree.isWithin(parent, node)
                    && named(directory, name, node) instanceof Entry found) {
                move(node, parent, name);
                return found;
            }
            if (isDirectory && !tree.isRemoved(node) && !share.hasStableInodes()) {
                nodes.identities.remove(node);
                if (named(directory, tree.name(node), node) instanceof Entry found) {
                    return found;
                }
                nodes.identities.put(node, known);
            }
        }
        displaced.remove(node);
        throw new ShareException(ESTALE);
    }

    private @Nullable Entry named(Entry directory, String name, int node) {
        try {
            return verified(node, child(directory, name));
        } catch (LinuxException e) {
            if (e.errno() == EACCES) {
                throw e;
            }
            return absent(e);
        }
    }

    private @Nullable String nameOf(long inode, Entry directory) {
        try (OpenFile open = share.entitled(directory, () -> directory.open(0))) {
            long position = 0;
            for (int reads = 0; reads < SEARCH_READS; reads++) {
                List<DirectoryEntry> entries =
                        DirectoryEntry.parse(open.entries(position, SEARCH_BYTES));
                if (entries.isEmpty()) {
                    break;
                }
                for (DirectoryEntry entry : entries) {
                    if (entry.inode() == inode
                            && !entry.name().equals(".")
                            && !entry.name().equals("..")) {
                        return entry.name();
                    }
                    position = entry.next();
                }
            }
        } catch (LinuxException e) {
            // It is not a directory that can be read.
        }
        return null;
    }

    /** What has a name in a directory; the guest's kernel has checked the permissions. */
    Entry child(Entry directory, String name) {
        return share.entitled(directory, () -> directory.find(name));
    }

    /** A file, which the receiver must close, and its present status. */
    record Found(Entry file, FileStatus status) implements AutoCloseable {
        @Override
        public void close() {
            file.close();
        }
    }

    /** Like {@link #child}, but null if there is no such name. */
    @Nullable Found childIfAny(int parent, Entry directory, String name) {
        // Linux looks up each directory of a path again when it creates a file.
        int node = tree.find(parent, name);
        if (node >= 0
                && pins.get(node) instanceof Entry pin
                && directory.statusIfAny(name) instanceof FileStatus status
                && !share.isOnOtherMount(status)
                && share.identity(status).equals(nodes.identities.of(node))) {
            return new Found(pin.duplicate(), status);
        }
        Entry file = share.entitled(directory, () -> directory.findIfAny(name)).orElse(null);
        if (file == null) {
            return null;
        }
        try {
            return new Found(file, file.status());
        } catch (LinuxException e) {
            file.close();
            throw e;
        }
    }

    /** Returns the node for a file that has a name in a directory, retained for the caller. */
    int place(int directory, String name, FileStatus status) {
        int there = tree.find(directory, name);
        int known = nodes.identities.node(share.identity(status));
        // In a copy of the folder, the guest may have found this file by another link first.
        if (there >= 0
                && nodes.id(there) != 0
                && (known == 0 || nodes.identities.of(there) != null)
                && is(there, status)) {
            tree.keep(there);
            return there;
        }
        if (known != 0 && nodes.type(known) == status.type() && !isMountedTwice(known, directory)) {
            tree.keep(known);
            move(known, directory, name);
            return known;
        }
        return placeNew(directory, name);
    }

    /** A guest's directory has one parent, so each bind mount of the host's is another node. */
    private boolean isMountedTwice(int known, int directory) {
        if (nodes.type(known) != FileStatus.DIRECTORY) {
            return false;
        }
        try (Entry still = atPath(known)) {
            return still != null || tree.isWithin(directory, known);
        }
    }

    /** Like {@link #place}, for a file that the guest cannot know. */
    int placeNew(int directory, String name) {
        displace(directory, name);
        return tree.child(directory, name);
    }

    private void move(int node, int directory, String name) {
        if (tree.find(directory, name) != node) {
            tree.keep(directory);
            displace(directory, name);
            tree.move(node, directory, name);
            tree.release(directory);
            displaced.remove(node);
        }
    }

    /** Takes a name from the node that has it, whose file may have moved. */
    void displace(int directory, String name) {
        int node = tree.find(directory, name);
        if (node >= 0 && nodes.id(node) != 0) {
            if (nodes.type(node) == FileStatus.DIRECTORY) {
                displaced.put(node, nodes.id(directory));
            }
            tree.removed(directory, name);
        }
    }

    /** Whether a node's file is known to have a name somewhere. */
    boolean isLinked(int node) {
        return pins.get(node) instanceof Entry pin && pin.status().links() > 0;
    }

    void pin(int node, Entry file, FileStatus status) {
        if (nodes.id(node) != 0) {
            pins.add(node, file, status);
        }
    }

    /** The guest has removed the last name of a node's file. */
    void deleted(int node, FileStatus status) {
        pins.deleted(node, status);
        if (pins.get(node) == null && handles.of(node) == null) {
            nodes.identities.remove(node); // Its inode number is free.
        }
    }

    /** See {@link Pins#releaseDeleted}. */
    void releaseDeleted() {
        pins.releaseDeleted();
    }

    /** Separates a node from its file, which gets another node if it is seen again. */
    void forget(int node) {
        pins.remove(node);
        displaced.remove(node);
        nodes.identities.remove(node);
    }

    /** Gives paths to the directories that have none, for a snapshot. */
    void locateDisplaced() {
        for (int node : List.copyOf(displaced.keySet())) {
            try {
                locate(node, false).close();
            } catch (ShareException | LinuxException e) {
                // It is saved without a path.
            }
        }
    }

    void close() {
        pins.clear();
        if (root != null) {
            root.close();
            root = null;
        }
    }
}
