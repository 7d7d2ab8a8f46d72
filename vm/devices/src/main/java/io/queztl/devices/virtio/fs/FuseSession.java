package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.*;

import io.queztl.devices.share.Notes;
import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.RangeLocks;
import io.queztl.devices.share.Share;
import io.queztl.devices.share.ShareException;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.Inode;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import org.jspecify.annotations.Nullable;

/**
 * The guest's state for one mount, and the mapping from its nodes to host files.
 *
 * <p>A node is a path, resolved beneath the folder for each request, except that a regular file
 * keeps its identity while the guest has it open. If the path no longer exists or names another
 * type of file, the reply is ESTALE, which makes Linux look the path up again.
 *
 * <p>The guest may cache no attributes, and no names except those of directories. It requests the
 * attributes of each directory on a path, so it notices immediately when one is gone.
 */
final class FuseSession {
    private static final int DIRECTORY_NAME_SECONDS = 1;
    private static final int SET_GROUP_ID = 02000;

    final Share share;
    final FuseReply reply;
    final Nodes nodes = new Nodes();
    final PathTree tree = nodes.tree;
    final Handles handles = new Handles(tree);
    final Unsynced unsynced = new Unsynced(tree);
    final RangeLocks ranges;

    /** How many locks the guest was granted. */
    long locksTaken;

    /** Null unless the host's changes are watched. */
    @Nullable HostChanges changes;

    FuseSession(Share share, FuseReply reply) {
        this.share = share;
        this.reply = reply;
        ranges = new RangeLocks(share);
    }

    /** The open file of a node that is a regular file; else what is at its path. */
    Entry find(int node) {
        RangeLocks.Target open = handles.of(node);
        if (open != null && nodes.type(node) == FileStatus.REGULAR) {
            return open.file().entry();
        }
        if (!tree.alive(node)) {
            // A rename may have replaced the file since the guest looked it up.
            throw new ShareException(nodes.type(node) == FileStatus.REGULAR ? ESTALE : ENOENT);
        }
        try {
            return share.folder().find(tree.path(node));
        } catch (LinuxException e) {
            boolean gone = e.errno() == ENOENT || e.errno() == ENOTDIR || e.errno() == ELOOP;
            throw gone ? new ShareException(ESTALE) : e;
        }
    }

    /** The status of what {@link #find} gave; ESTALE if it has become another type of file. */
    FileStatus status(int node, Inode found) {
        FileStatus status = found.status();
        if (status.type() != nodes.type(node)) {
            throw new ShareException(ESTALE);
        }
        return status;
    }

    /** A directory that is about to change. */
    Entry toChange(int directory) {
        share.checkWritable();
        nodes.checkRoom();
        unsynced.add(directory);
        return find(directory);
    }

    /** Notes owner and mode of a new file; a set-group-ID directory passes its group on. */
    void made(FuseRequest by, Entry directory, Inode file, int mode, long device) {
        FileStatus above = directory.status();
        Notes.Note parent = share.notes().of(directory, above);
        boolean inherits = (parent.modeOf(above) & SET_GROUP_ID) != 0;
        FileStatus status = file.status();
        int noted = inherits && status.type() == FileStatus.DIRECTORY ? mode | SET_GROUP_ID : mode;
        share.notes()
                .made(file, status, by.user, inherits ? parent.group() : by.group, noted, device);
    }

    /** Replies with the file that has a name in a directory, and returns its node. */
    int replyEntry(int directory, String name, Inode file) {
        nodes.checkRoom();
        FileStatus status = file.status();
        int node = tree.child(directory, name);
        if (nodes.id(node) != 0 && replaced(node, status)) {
            tree.removed(directory, name);
            tree.release(node);
            node = tree.child(directory, name);
        }
        replyEntry(node, file, status);
        return node;
    }

    /** Whether the guest must not take a file for the one that it knows as this node. */
    private boolean replaced(int node, FileStatus status) {
        RangeLocks.Target open = handles.of(node);
        return status.type() != nodes.type(node)
                || status.type() == FileStatus.REGULAR
                        && open != null
                        && open.inode() != share.number(status);
    }

    /** Replies with {@code fuse_entry_out}, and takes over the caller's use of the node. */
    void replyEntry(int node, Inode file, FileStatus status) {
        int seconds = status.type() == FileStatus.DIRECTORY ? DIRECTORY_NAME_SECONDS : 0;
        reply.u64(nodes.lookedUp(node, status.type())).u64(0).u64(seconds).u64(0).u64(0);
        replyAttributes(node, file, status, false);
        if (changes != null && status.type() == FileStatus.DIRECTORY) {
            changes.watch(nodes.id(node), file);
        }
    }

    /** Takes lookups of a node ID back. */
    void forget(long id, long lookups) {
        nodes.forget(id, lookups);
        if (changes != null && !nodes.has(id)) {
            changes.forgotten((int) id);
        }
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
        handles.all().forEach(handles::makeStale);
    }
}
