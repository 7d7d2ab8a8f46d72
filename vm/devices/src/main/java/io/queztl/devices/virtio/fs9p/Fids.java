package io.queztl.devices.virtio.fs9p;

import static io.queztl.devices.share.Errno.*;
import static io.queztl.devices.virtio.fs9p.NinePLayout.*;

import io.queztl.devices.share.NumberTable;
import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.RangeLocks;
import io.queztl.devices.share.Share;
import io.queztl.devices.share.ShareException;
import io.queztl.linux.HostFolder;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What a client has: its fids, each a path beneath the shared folder and perhaps an open file. Only
 * those with an open file are objects; of the others there may be millions.
 */
final class Fids {
    /** One fid. Its flags are those that it was opened with, or -1. */
    static final class Fid {
        final int number;
        final int user;
        int node;
        @Nullable OpenFile file;
        int flags = -1;

        /** Where the client has seen the end of a file that it appends to. */
        long end;

        /** The number of the open file, once the client has asked for a lock on it. */
        long lockedInode;

        Fid(int number, int node, int user) {
            this.number = number;
            this.node = node;
            this.user = user;
        }
    }

    final HostFolder folder;
    final RangeLocks ranges;
    private final Map<Integer, Fid> open = new HashMap<>();
    private NumberTable table = new NumberTable();
    private PathTree tree = Share.newTree();

    Fids(Share share) {
        folder = share.folder();
        ranges = new RangeLocks(share);
    }

    boolean isEmpty() {
        return table.size() == 0;
    }

    PathTree tree() {
        return tree;
    }

    Fid get(int number) {
        Fid opened = open.isEmpty() ? null : open.get(number);
        if (opened != null) {
            return opened;
        }
        int node = table.node(number);
        if (node < 0) {
            throw new ShareException(EBADF);
        }
        return new Fid(number, node, table.value(number));
    }

    static OpenFile opened(Fid fid) {
        OpenFile file = fid.file;
        if (file == null) {
            throw new ShareException(fid.flags < 0 ? EBADF : ESTALE);
        }
        return file;
    }

    /** Finds a fid's file by its path or, if that was removed, through an open file. */
    Entry find(Fid fid) {
        if (fid.node != PathTree.ROOT && !tree.alive(fid.node)) {
            for (Fid other : open.values()) {
                OpenFile file = other.file;
                if (other.node == fid.node && file != null) {
                    return file.entry();
                }
            }
        }
        return find(fid.node);
    }

    Entry find(int node) {
        return folder.find(tree.path(node));
    }

    /** What has a name in a directory. */
    Entry find(int directory, String name) {
        if (name.isEmpty()
                || name.equals(".")
                || name.indexOf('/') >= 0
                || name.indexOf('\0') >= 0) {
            throw new ShareException(EINVAL);
        }
        String path = tree.path(directory);
        try {
            return folder.find(path.isEmpty() ? name : path + "/" + name);
        } catch (LinuxException e) {
            // The path crosses a symbolic link, which does not count as a directory in a lookup.
            throw e.errno() == ELOOP ? new ShareException(ENOTDIR) : e;
        }
    }

    void clunk(int number) {
        Fid fid = get(number);
        table.remove(number);
        drop(fid);
    }

    private void drop(Fid fid) {
        if (fid.flags >= 0) {
            open.remove(fid.number);
        }
        makeStale(fid);
        tree.release(fid.node);
    }

    /** Closes the host's file of a fid, if it has one, and ends its locks. */
    void makeStale(Fid fid) {
        OpenFile file = fid.file;
        if (file != null) {
            ranges.release(fid.lockedInode, fid.number);
            file.close();
            fid.file = null;
        }
    }

    /** Null unless the client has opened it. */
    @Nullable Fid getOpen(int number) {
        return open.get(number);
    }

    /** Forgets the client. */
    void reset() {
        for (Fid fid : open.values()) {
            if (fid.file != null) {
                fid.file.close();
            }
        }
        ranges.reset();
        open.clear();
        table = new NumberTable();
        tree = Share.newTree();
    }

    void checkFree(int number) {
        if (number == NO_FID || table.node(number) >= 0) {
            throw new ShareException(EBADF);
        }
        if (table.size() >= Share.MAX_KNOWN) {
            throw new ShareException(ENFILE);
        }
    }

    /** Adds a fid, or rebinds one that is not open. */
    void put(int number, int node, int user) {
        table.put(number, node, user);
    }

    void checkOpen(Fid fid) {
        if (fid.flags >= 0) {
            throw new ShareException(EBADF);
        }
        if (open.size() >= Share.MAX_OPEN) {
            throw new ShareException(EMFILE);
        }
    }

    void setOpen(Fid fid, OpenFile file, int flags) {
        fid.file = file;
        fid.flags = flags & ~O_TRUNC;
        open.put(fid.number, fid);
    }

    void checkNotRoot(int node) {
        if (node == PathTree.ROOT) {
            throw new ShareException(EBUSY);
        }
    }

    /** What the client has, by number. */
    List<FidState> state() {
        int[] numbers = table.numbers();
        Arrays.sort(numbers);
        return Arrays.stream(numbers)
                .mapToObj(number -> {
                    Fid fid = get(number);
                    String path = tree.alive(fid.node) ? tree.path(fid.node) : null;
                    return new FidState(number, path, fid.flags, fid.user);
                })
                .toList();
    }

    /** Replaces what the client has; files that cannot be opened any more are stale. */
    void restore(List<FidState> states) {
        reset();
        for (FidState state : states) {
            Fid fid = new Fid(state.fid(), node(state.path()), state.user());
            put(fid.number, fid.node, fid.user);
            if (state.flags() >= 0) {
                fid.flags = state.flags();
                open.put(fid.number, fid);
                if (state.path() != null && open.size() <= Share.MAX_OPEN) {
                    fid.file = reopened(state.path(), state.flags());
                }
            }
        }
    }

    private @Nullable OpenFile reopened(String path, int flags) {
        try (Entry entry = folder.find(path)) {
            return entry.open(flags);
        } catch (LinuxException e) {
            return null;
        }
    }

    private int node(@Nullable String path) {
        int node = PathTree.ROOT;
        tree.keep(node);
        if (path == null) {
            int gone = tree.child(node, "");
            tree.removed(node, "");
            tree.release(node);
            return gone;
        }
        for (String name : path.isEmpty() ? new String[0] : path.split("/", -1)) {
            int child = tree.child(node, name);
            tree.release(node);
            node = child;
        }
        return node;
    }
}
