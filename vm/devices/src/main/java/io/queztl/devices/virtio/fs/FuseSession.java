package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.*;

import io.queztl.devices.share.GuestAcls.Inheritance;
import io.queztl.devices.share.InputGate;
import io.queztl.devices.share.Notes;
import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.RangeLocks;
import io.queztl.devices.share.Share;
import io.queztl.devices.virtio.fs.VirtioFsState.Delegation;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.Inode;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.Inotify;
import io.queztl.linux.LinuxException;
import io.queztl.machine.memory.GuestMemory;
import org.jspecify.annotations.Nullable;

/** The guest's state for one mount. */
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
    final GuestCache cache;
    final OpenFiles openFiles;
    final Mappings mappings;
    final Appends appends;
    final Delegations delegations;
    final FuseRecall recall = new FuseRecall();

    /** The flags of the reply to INIT; 0 in the state of an earlier version. */
    int flags;

    /** Counts the extended attributes that the guest has set. */
    long attributesSet;

    FuseSession(
            Share share,
            GuestMemory memory,
            FuseReply reply,
            Leases leases,
            FolderWatch watch,
            OutdatedFiles outdated,
            InputGate gate) {
        this.share = share;
        this.reply = reply;
        ranges = new RangeLocks(share);
        locator = new Locator(share, nodes, handles);
        cache = new GuestCache(share, nodes, handles, locator, leases, watch);
        delegations = new Delegations(watch, outdated, gate);
        openFiles = new OpenFiles(share, nodes, watch, outdated);
        mappings = new Mappings(share, memory, nodes, watch);
        appends = new Appends(share, watch::expectWrite);
    }

    /** Whether guest and device have agreed on a flag of INIT. */
    boolean negotiated(int flag) {
        return (flags & flag) != 0;
    }

    /** Whether the guest has mapped the file of a node ID for writing. */
    boolean isMappedForWriting(long id) {
        return nodes.has(id) && mappings.isWritten(nodes.node(id));
    }

    /** The request is about to cause these kinds of inotify events for a name in a directory. */
    void expect(int directory, String name, int kinds) {
        cache.watch.expect(nodes.id(directory), name, kinds);
    }

    /** The request is about to cause these kinds of inotify events for a node. */
    void expect(int node, int kinds) {
        expect(node, "", kinds);
        if (!tree.isRemoved(node)) {
            expect(tree.parent(node), tree.name(node), kinds);
        } else if (!tree.name(node).isEmpty()) {
            cache.watch.expect(OwnChange.ANYWHERE, tree.name(node), kinds);
        }
    }

    /**
     * The request is about to change a file's data. It announces each system call that does so with
     * {@link FolderWatch#expectWrite}.
     */
    void expectWrites(int node) {
        expect(node, Inotify.MODIFY);
        cache.countWrites(node);
    }

    /** The request may change the owners that a directory has of its symbolic links. */
    void expectLinkOwners(int directory) {
        expect(directory, Inotify.ATTRIB);
        unsynced.add(directory);
    }

    /** See {@link Locator#find}. */
    Entry find(int node) {
        if (nodes.type(node) == FileStatus.DIRECTORY) {
            cache.track(node);
        }
        return locator.find(node, cache.isTracked(node));
    }

    /** A directory that is about to change. */
    Entry toChange(int directory) {
        share.checkWritable();
        nodes.checkRoom();
        unsynced.add(directory);
        return find(directory);
    }

    /** A directory that is about to get a name. */
    Entry toCreate(int directory, String name) {
        expect(directory, name, Inotify.CREATE | Inotify.ATTRIB);
        return toChange(directory);
    }

    /**
     * Gives a new file its permissions, owner and ACLs.
     *
     * @param mode the bits that only its {@link Notes note} has
     */
    void made(
            FuseRequest by,
            Entry directory,
            Inode file,
            Inheritance inherited,
            int mode,
            long device) {
        FileStatus status = file.status();
        int permissions = inherited.mode() & PERMISSIONS;
        if ((permissions & ~status.mode()) != 0) {
            undoUmask(file, status.mode() & 07777 | permissions);
            status = file.status();
        }
        own(by, directory, file, status, mode, device);
        if (inherited.hasAcl()) {
            try (Entry entry =
                    switch (file) {
                        case Entry found -> found.duplicate();
                        case OpenFile open -> open.entry();
                    }) {
                inherited.apply(share, entry);
            }
        }
    }

    /** Gives a new file its owner; a set-group-ID directory passes its group on. */
    void own(
            FuseRequest by, Entry directory, Inode file, FileStatus status, int mode, long device) {
        FileStatus above = directory.status();
        Notes.Note parent = share.notes().of(directory, above);
        boolean inherits = (parent.modeOf(above) & SET_GROUP_ID) != 0;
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

    /** Replies to the lookup of a name, which has a file or none. */
    void replyFound(int directory, String name, Locator.@Nullable Found found) {
        int known = idOf(directory, name);
        Delegation before = new Delegation(known, nodes.id(directory), name);
        if (found == null) {
            delegations.lookedUp(before, false);
            replyAbsent(directory);
            return;
        }
        nodes.checkRoom();
        Entry file = found.file();
        FileStatus status = found.status();
        int node = replyEntry(locator.place(directory, name, status), file, status);
        delegations.lookedUp(before, nodes.id(node) == known);
        if (cache.mayDelegate(node, status)) {
            delegations.offer(
                    new Delegation(nodes.id(node), nodes.id(directory), name), file, status, reply);
        }
    }

    /** The ID by which the guest knows a name; 0 if it has none. */
    int idOf(int directory, String name) {
        int node = tree.find(directory, name);
        return node < 0 ? 0 : nodes.id(node);
    }

    /** Like {@link #replyEntry(int, String, Inode)}, for a file that the guest has just created. */
    int replyNew(int directory, String name, Inode file, FileStatus status) {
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
        reply.u64(nodes.lookedUp(node, status.type())).zeros(24);
        FileStatus current = cache.found(node, file, status);
        boolean leased = cache.leaseAttributes(node, current);
        reply.u32((leased || !directory) && cache.leaseName(node) ? Leases.NANOS : 0);
        // One tick of the guest covers the permission check that follows a directory's lookup.
        reply.u32(leased ? Leases.NANOS : directory ? 1 : 0);
        replyStatus(node, file, current, false);
        if (file instanceof Entry entry) {
            locator.pin(node, entry, status);
        }

        return node;
    }

    /** Replies that a directory has no such name. */
    private void replyAbsent(int directory) {
        if (cache.leaseAbsence(directory)) {
            reply.zeros(32).u32(Leases.NANOS).zeros(92);
        } else {
            reply.error(ENOENT);
        }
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
        delegations.lookedUp(
                new Delegation(idOf(directory, name), nodes.id(directory), name), false);
        tree.removed(directory, name);
    }

    /** Takes lookups of a node ID back. */
    void forget(long id, long lookups) {
        nodes.forget(
                id,
                lookups,
                node -> {
                    locator.forget(node);
                    cache.forgotten(node, (int) id);
                    delegations.end((int) id);
                });
    }

    /**
     * Replies with {@code fuse_attr_out}.
     *
     * @param beforeRead whether the guest asks in order to check its cache
     */
    void replyAttributes(int node, Inode file, boolean beforeRead) {
        FileStatus status = file.status();
        boolean leased = cache.leaseAttributes(node, status);
        reply.u64(0).u32(leased ? Leases.NANOS : 0).u32(0);
        if ((leased || !beforeRead) && cache.mayDelegate(node, status)) {
            delegations.offerAttributes(nodes.id(node));
        }
        replyStatus(node, file, status, beforeRead && !leased);
    }

    /** Replies with {@code fuse_attr}. */
    void replyStatus(int node, Inode file, FileStatus s, boolean beforeRead) {
        int modifiedNanos = cache.modifiedNanos(node, s, beforeRead);
        Notes.Note seen = share.notes().of(file, s);
        openFiles.reported(node, s.size());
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
        appends.flush();
        ranges.reset();
        cache.watch.removeAll();
        openFiles.close();
        locator.close();
        handles.all().forEach(handles::makeStale);
    }
}
