package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.*;

import io.queztl.devices.share.Notes;
import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.RangeLocks;
import io.queztl.devices.share.Share;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.Inode;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import org.jspecify.annotations.Nullable;

/**
 * The guest's state for one mount.
 *
 * <p>The guest may cache no names and no attributes, since the device cannot revoke them. The one
 * exception saves a request for each directory on a path: the attributes that come with its lookup
 * are valid until the guest's next tick, which covers the permission check that follows.
 */
final class FuseSession {
    private static final int PERMISSIONS = 0777;
    private static final int SET_GROUP_ID = 02000;

    final Share share;
    final FuseReply reply;
    final Nodes nodes = new Nodes();
    final PathTree tree = nodes.tree;
    final Handles handles = new Handles(tree);
    final Unsynced unsynced = new Unsynced(tree);
    final RangeLocks ranges;
    final Locator locator;

    /** How many locks the guest was granted. */
    long locksTaken;

    /** Null unless the host's changes are watched. */
    @Nullable HostChanges changes;

    FuseSession(Share share, FuseReply reply) {
        this.share = share;
        this.reply = reply;
        ranges = new RangeLocks(share);
        locator = new Locator(share, nodes, handles);
    }

    /** See {@link Locator#find}. */
    Entry find(int node) {
        return locator.find(node);
    }

    /** A directory that is about to change. */
    Entry toChange(int directory) {
        share.checkWritable();
        nodes.checkRoom();
        unsynced.add(directory);
        return find(directory);
    }

    /** Gives a new file its owner and mode; a set-group-ID directory passes its group on. */
    void made(FuseRequest by, Entry directory, Inode file, int permissions, int mode, long device) {
        FileStatus above = directory.status();
        Notes.Note parent = share.notes().of(directory, above);
        boolean inherits = (parent.modeOf(above) & SET_GROUP_ID) != 0;
        FileStatus status = file.status();
        if ((permissions & PERMISSIONS & ~status.mode()) != 0) {
            undoUmask(file, status.mode() & 07777 | permissions & PERMISSIONS);
        }
        int noted = inherits && status.type() == FileStatus.DIRECTORY ? mode | SET_GROUP_ID : mode;
        share.notes()
                .made(file, status, by.user, inherits ? parent.group() : by.group, noted, device);
    }

    private static void undoUmask(Inode file, int mode) {
        try {
            file.mode(mode);
        } catch (LinuxException e) {
            // The host's file system has fixed modes.
        }
    }

    /** Replies with the file that has a name in a directory, and returns its node. */
    int replyEntry(int directory, String name, Inode file) {
        nodes.checkRoom();
        FileStatus status = file.status();
        return replyEntry(locator.place(directory, name, status), file, status);
    }

    /** Like {@link #replyEntry(int, String, Inode)}, for a file that the guest has just created. */
    int replyNew(int directory, String name, Inode file) {
        FileStatus status = file.status();
        int deleted = nodes.identities.node(share.identity(status));
        if (deleted != 0) {
            locator.forget(deleted);
        }
        return replyEntry(locator.placeNew(directory, name), file, status);
    }

    /**
     * Replies with {@code fuse_entry_out}, takes over the caller's use of the node, and returns it.
     */
    int replyEntry(int node, Inode file, FileStatus status) {
        boolean directory = status.type() == FileStatus.DIRECTORY;
        if (nodes.id(node) == 0) {
            nodes.identities.put(node, share.identity(status));
        }
        reply.u64(nodes.lookedUp(node, status.type())).zeros(28).u32(directory ? 1 : 0);
        replyAttributes(node, file, status, false);
        if (file instanceof Entry entry) {
            locator.pin(node, entry, status);
        }
        if (changes != null && directory) {
            changes.watch(nodes.id(node), file);
        }
        return node;
    }

    /**
     * The guest has removed a name, or renamed another file to it; {@code status} is from before.
     */
    void unlinked(int directory, String name, FileStatus status) {
        if (status.type() == FileStatus.DIRECTORY || status.links() == 1) {
            int node = nodes.identities.node(share.identity(status));
            if (node != 0) {
                unsynced.remove(node);
                locator.deleted(node, status);
            }
            share.notes().deleted(status);
        }
        tree.removed(directory, name);
    }

    /** Takes lookups of a node ID back. */
    void forget(long id, long lookups) {
        nodes.forget(
                id,
                lookups,
                node -> {
                    locator.forget(node);
                    if (changes != null) {
                        changes.forgotten((int) id);
                    }
                });
    }

    /**
     * Replies with {@code fuse_attr}.
     *
     * @param beforeRead whether the guest asks in order to check its cache
     */
    void replyAttributes(int node, Inode file, FileStatus s, boolean beforeRead) {
        int modifiedNanos = s.modifiedNanos();
        CacheStamp stamp = handles.stamp(node);
        if (stamp != null && beforeRead) {
            modifiedNanos = stamp.beforeRead(s, locksTaken);
        } else if (stamp != null) {
            stamp.toldTruth();
        }
        Notes.Note seen = share.notes().of(file, s);
        reply.u64(share.number(s)).u64(s.size()).u64(s.blocks());
        reply.u64(s.accessed()).u64(s.modified()).u64(s.changed());
        reply.u32(s.accessedNanos()).u32(modifiedNanos).u32(s.changedNanos());
        reply.u32(seen.modeOf(s)).u32(s.links()).u32(seen.user()).u32(seen.group());
        reply.u32((int) seen.deviceOf(s)).u32(s.blockSize()).u32(0);
    }

    /** An open file with what its locks go by. */
    RangeLocks.Target target(int node, OpenFile file, FileStatus status) {
        return new RangeLocks.Target(file, share.number(status), tree.name(node));
    }

    /** Closes all files, which ends all locks. */
    void close() {
        ranges.reset();
        locator.close();
        handles.all().forEach(handles::makeStale);
    }
}
