package io.queztl.devices.virtio.fs;

import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.Share;
import io.queztl.devices.share.ShareException;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.Inode;
import io.queztl.linux.LinuxException;
import java.util.BitSet;

/**
 * Decides what the guest may cache in one mount ({@code docs/inside/share-cache.md}).
 *
 * <p>A node is <em>tracked</em> if it was seen at its place, all directories above it are watched,
 * and no other process has moved anything since. Only then would a change of it be noticed.
 */
final class GuestCache {
    /** A volume that is hardly used takes none of the user's few inotify instances. */
    static final int REQUESTS_BEFORE_LEASES = 64;

    /** Linux retains the inode of a name that had a lease, and a snapshot has to list them all. */
    private static final int MOST_RETAINED = 1 << 17;

    final Leases leases;
    final FolderWatch watch;

    private final Share share;
    private final Nodes nodes;
    private final Handles handles;
    private final Locator locator;
    private final DataVersions versions;
    private final BitSet tracked = new BitSet();
    private int requests;
    private boolean enabled;
    private long changes;
    private long moves;
    private long locks;

    GuestCache(
            Share share,
            Nodes nodes,
            Handles handles,
            Locator locator,
            Leases leases,
            FolderWatch watch) {
        this.share = share;
        this.nodes = nodes;
        this.handles = handles;
        this.locator = locator;
        this.leases = leases;
        this.watch = watch;
        versions = new DataVersions(share);
        share.notes().changedByOthers();
    }

    /** Begins a request; returns false if the guest may have resolved its path by an old name. */
    boolean beginRequest() {
        if (requests < REQUESTS_BEFORE_LEASES && ++requests == REQUESTS_BEFORE_LEASES) {
            enable();
        }
        long outdated = leases.outdatedPaths();
        watch.poll();
        if (changes != leases.changes()) {
            changes = leases.changes();
            share.notes().changedByOthers();
        }
        if (moves != leases.moves()) {
            moves = leases.moves();
            tracked.clear();
        }
        return outdated == leases.outdatedPaths();
    }

    private void enable() {
        if (share.isLocal() && share.folder().onlyName() == null) {
            try {
                watch.open();
                enabled = true;
                locks++; // Files that are open may have changed unnoticed.
            } catch (LinuxException e) {
                share.warn(
                        "a shared folder is slow without inotify (%s); raise the host's sysctl"
                                + " fs.inotify.max_user_instances",
                        String.valueOf(e.getMessage()));
            }
        }
    }

    /** Watches the directories that the guest knows. */
    void watchKnown() {
        watchAtPath(PathTree.ROOT);
        for (int id : nodes.ids()) {
            if (nodes.type(nodes.node(id)) == FileStatus.DIRECTORY) {
                watchAtPath(nodes.node(id));
            }
        }
    }

    /** Returns whether a directory is at its place, and all of its changes are reported. */
    private boolean watchAtPath(int node) {
        try (Entry directory = locator.atPath(node)) {
            if (directory == null) {
                return false;
            }
            watch.add(nodes.id(node), directory);
            return isWatched(node, directory, directory.status());
        } catch (ShareException | LinuxException e) {
            return false; // The guest's next lookup watches any that replaces it.
        }
    }

    private boolean isWatched(int node, Entry directory, FileStatus status) {
        return watch.has(nodes.id(node))
                && (status.device() == share.home() || directory.fileSystem().isLocal());
    }

    /** Whether a node is tracked. */
    boolean isTracked(int node) {
        return tracked.get(node) && !nodes.tree.isRemoved(node);
    }

    /**
     * Tracks a directory that a request is about to look at, such as a working directory, which the
     * guest never looks up again.
     */
    void track(int directory) {
        if (!enabled
                || tracked.get(directory)
                || leases.areSuspended()
                || !nodes.tree.alive(directory)) {
            return;
        }
        while (!tracked.get(directory)) {
            int top = directory;
            while (top != PathTree.ROOT && !tracked.get(nodes.tree.parent(top))) {
                top = nodes.tree.parent(top);
            }
            if (nodes.id(top) == 0 || !watchAtPath(top)) {
                return;
            }
            tracked.set(top);
        }
    }

    /**
     * The request calls {@link FolderWatch#expectWrite} for each write to a file. Another process's
     * write at the same moment shows only if the file's directory is watched, too; no process opens
     * a file that has none.
     */
    void countWrites(int node) {
        if (!nodes.tree.isRemoved(node) && watch.hasOpened(nodes.id(node))) {
            int directory = nodes.tree.parent(node);
            int id = nodes.id(directory);
            if (id != 0 && !watch.has(id) && share.folder().onlyName() == null) {
                watchAtPath(directory);
            }
            watch.countWrites();
        }
    }

    /** A node was found at its place; returns a status from after its watch has begun. */
    FileStatus found(int node, Inode file, FileStatus status) {
        boolean noticed = !nodes.tree.isRemoved(node) && isTracked(nodes.tree.parent(node));
        if (status.type() == FileStatus.DIRECTORY && file instanceof Entry directory) {
            boolean begun = watch.add(nodes.id(node), directory);
            tracked.set(node, noticed && isWatched(node, directory, status));
            return begun ? directory.status() : status;
        }
        tracked.set(node, noticed);
        return status;
    }

    /** The guest has given a file a name in a directory. */
    void renamed(int directory, String name) {
        leases.renamed(name);
        if (!isTracked(directory)) {
            tracked.clear();
            share.notes().changedByOthers();
            leases.conflict();
        }
    }

    /** The guest has forgotten a node. */
    void forgotten(int node, int id) {
        tracked.clear(node);
        if (nodes.type(node) == FileStatus.DIRECTORY) {
            share.notes().changedByOthers();
            watch.remove(id);
        }
    }

    /** The guest was granted a lock. */
    void locked() {
        locks++;
        leases.locked();
        watch.recallOpened();
    }

    /** Whether the guest may remember that a name does not exist. */
    boolean leaseAbsence(int directory) {
        return isTracked(directory) && leases.grant("", false, changes);
    }

    /** Whether further files of a directory would get leases. */
    boolean retainsFilesOf(int directory) {
        return isTracked(directory) && nodes.count() < MOST_RETAINED && !leases.areSuspended();
    }

    /** Whether the guest may remember a node's name. */
    boolean leaseName(int node) {
        return isTracked(node)
                && (nodes.type(node) == FileStatus.DIRECTORY
                        ? !watch.isCrowded()
                        : nodes.count() <= MOST_RETAINED)
                && leases.grant("", false, changes);
    }

    /** Whether the guest may remember attributes. Another name of a file may not be watched. */
    boolean leaseAttributes(int node, FileStatus status) {
        if (status.type() == FileStatus.DIRECTORY) {
            return isTracked(node) && leases.grant("", false, changes);
        }
        return isTracked(node)
                && status.links() == 1
                && !(handles.stamp(node) instanceof CacheStamp stamp && stamp.isDue(locks, changes))
                && leases.grant(nodes.tree.name(node), true, changes);
    }

    /** Whether a watch of a file would notice all that makes its name or attributes outdated. */
    boolean mayDelegate(int node, FileStatus status) {
        return enabled
                && status.type() == FileStatus.REGULAR
                && status.links() == 1
                && !status.changedRecently()
                && !share.isOnOtherMount(status)
                && nodes.count() <= MOST_RETAINED
                && !(handles.stamp(node) instanceof CacheStamp stamp
                        && stamp.isDue(locks, changes));
    }

    /**
     * The nanoseconds of the modification time to report.
     *
     * @param beforeRead whether the guest only checks its cached pages, and keeps no attributes
     */
    int modifiedNanos(int node, FileStatus status, boolean beforeRead) {
        if (handles.stamp(node) instanceof CacheStamp stamp) {
            if (beforeRead) {
                return stamp.beforeRead(status, locks, changes);
            }
            stamp.toldTruth();
        }
        return status.modifiedNanos();
    }

    /** The guest has opened a file; returns whether the pages that it has cached are current. */
    boolean opened(Handle handle, FileStatus status) {
        if (handles.stamp(handle.node) instanceof CacheStamp stamp) {
            stamp.checked(status, locks, changes);
        }
        if (handle.access == 0 && status.type() == FileStatus.REGULAR && isTracked(handle.node)) {
            return versions.isUnchanged(handle.node, handle.file(), status);
        }
        versions.forget(handle.node);
        return false;
    }
}
