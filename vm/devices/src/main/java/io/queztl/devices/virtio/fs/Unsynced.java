package io.queztl.devices.virtio.fs;

import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.ShareException;
import io.queztl.linux.FolderCalls;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import java.util.HashSet;
import java.util.Set;

/**
 * The files and directories that the guest has changed since its last {@code sync}. A few are
 * synced one by one, because syncing the host's file system waits for all other programs' data too.
 */
final class Unsynced {
    private static final int MOST = 32;

    private final PathTree tree;
    private final Set<Integer> nodes = new HashSet<>();
    private boolean more;

    Unsynced(PathTree tree) {
        this.tree = tree;
    }

    void add(int node) {
        if (!more && nodes.add(node)) {
            tree.keep(node);
            more = nodes.size() > MOST;
        }
    }

    /** A file is deleted. */
    void remove(int node) {
        if (nodes.remove(node)) {
            tree.release(node);
        }
    }

    /** Makes them durable. */
    void sync(FuseSession session) {
        boolean whole = more;
        for (int node : nodes) {
            if (!more) {
                try (Entry entry = session.find(node);
                        OpenFile file = entry.open(0)) {
                    file.sync(false);
                } catch (ShareException | LinuxException e) {
                    whole = true; // It has moved, or cannot be read; an I/O error comes again.
                }
            }
        }
        if (whole) {
            try (Entry entry = session.share.folder().findOpenable();
                    OpenFile file = entry.open(0)) {
                FolderCalls.syncFileSystem(file);
            }
        }
        nodes.forEach(tree::release);
        nodes.clear();
        more = false;
    }
}
