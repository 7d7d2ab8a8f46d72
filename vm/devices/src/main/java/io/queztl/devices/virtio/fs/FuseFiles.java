package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.*;
import static io.queztl.devices.virtio.fs.FuseLayout.*;
import static io.queztl.devices.virtio.fs.FuseLayout.WRITE_KILL_SET_ID;

import io.queztl.devices.share.DirectoryEntry;
import io.queztl.devices.share.GuestAcls;
import io.queztl.devices.share.GuestAcls.Inheritance;
import io.queztl.devices.share.GuestAttributes;
import io.queztl.devices.share.Notes;
import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.ShareException;
import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.images.disk.ScatterList;
import io.queztl.linux.FileStatus;
import io.queztl.linux.FolderCalls;
import io.queztl.linux.HostFile;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.Inotify;
import io.queztl.linux.LinuxException;

/**
 * The requests that open, read and write files and directories. The guest writes through its page
 * cache at once, drops that when it opens a file that may have changed, and sends FSYNC itself for
 * O_SYNC.
 */
final class FuseFiles {
    private static final int PERMISSIONS = 0777;

    /** Before the name in {@code fuse_dirent}. */
    private static final int ENTRY = 24;

    private static final int DT_REG = 8;

    private static final String CAPABILITIES = "security.capability";

    private FuseFiles() {}

    private static int access(FuseSession s, int flags) {
        int access = flags & O_ACCESS;
        if (access == O_ACCESS) {
            throw new ShareException(EINVAL);
        }
        if (access != 0) {
            s.share.checkWritable();
        }
        s.handles.checkRoom();
        return access;
    }

    static void open(FuseSession s, FuseRequest r) {
        int node = s.nodes.node(r.node);
        int flags = r.u32();
        int access = access(s, flags);
        s.delegations.beforeOpen(s.nodes.id(node));
        try (Entry entry = s.find(node)) {
            FileStatus status = entry.status();
            OpenFile file = s.share.entitled(entry, () -> entry.open(access));
            s.openFiles.opened(replyOpen(s, node, flags, file, status), status);
        }
    }

    /** Opens a file for reading, in a way that the host's watchers do not take for a change. */
    static void openUnchanged(FuseSession s, int node) {
        s.handles.checkRoom();
        try (Entry entry = s.find(node)) {
            FileStatus status = entry.status();
            replyOpen(s, node, 0, entry.open(0), status);
        }
    }

    private static Handle replyOpen(
            FuseSession s, int node, int flags, OpenFile file, FileStatus status) {
        Handle handle = s.handles.add(node, flags & O_ACCESS, s.target(node, file, status));
        s.mappings.opened(handle);
        int cache = s.cache.opened(handle, status) ? KEEP_CACHE : 0;
        s.reply.u64(handle.number).u32(appendsDirectly(s, flags, file, status) ? DIRECT_IO : cache);
        s.reply.u32(0);
        return handle;
    }

    /**
     * Linux splits a write through its page cache at a page's end, and others could append between
     * the parts. But only there does it notice at once that a write has cleared set-ID bits.
     */
    private static boolean appendsDirectly(
            FuseSession s, int flags, OpenFile file, FileStatus status) {
        int access = flags & O_ACCESS;
        return (flags & O_APPEND) != 0
                && (access == O_WRONLY || access != 0 && s.negotiated(INIT_EXT))
                && (s.share.notes().of(file, status).modeOf(status) & Notes.SET_ID) == 0;
    }

    /** CREATE, or TMPFILE for a file without a name. */
    static void create(FuseSession s, FuseRequest r, boolean named) {
        int parent = s.nodes.node(r.node);
        int flags = r.u32();
        int mode = r.u32();
        int umask = r.u32();
        r.skip(4);
        String name = named ? r.name() : "";
        int access = access(s, flags);
        try (Entry directory = named ? s.toCreate(parent, name) : s.toChange(parent)) {
            Inheritance inherited = GuestAcls.inherit(s.share, directory, mode, umask);
            int permissions = inherited.mode() & PERMISSIONS;
            OpenFile file;
            boolean made = true;
            try {
                file =
                        s.share.entitled(
                                directory,
                                () ->
                                        named
                                                ? directory.create(name, access, permissions)
                                                : FolderCalls.createUnnamed(
                                                        directory, access, permissions));
            } catch (LinuxException e) {
                if (e.errno() != EEXIST || (flags & O_EXCL) != 0) {
                    throw e;
                }
                s.expect(parent, name, (flags & O_TRUNC) != 0 ? Inotify.MODIFY : 0);
                file = existing(s, directory, name, access | flags & O_TRUNC);
                made = false;
            }
            try {
                if (made) {
                    s.made(r, directory, file, inherited, mode & Notes.SET_ID, 0);
                }
                FileStatus status = file.status();
                int node =
                        !named
                                ? s.replyEntry(s.nodes.unnamed(), file, status)
                                : made
                                        ? s.replyNew(parent, name, file, status)
                                        : s.replyEntry(parent, name, file);
                s.openFiles.opened(replyOpen(s, node, flags, file, status), status);
            } catch (ShareException | LinuxException e) {
                file.close();
                throw e;
            }
        }
    }

    /** Opens what the host or another VM has made since the guest looked. */
    private static OpenFile existing(FuseSession s, Entry directory, String name, int flags) {
        try (Entry there = s.locator.child(directory, name)) {
            if (there.status().type() != FileStatus.REGULAR) {
                throw new ShareException(ESTALE);
            }
            return s.share.entitled(there, () -> there.open(flags));
        }
    }

    static void read(FuseSession s, FuseRequest r, DescriptorChain chain, ScatterList list) {
        Handle handle = s.handles.get(r.u64());
        HostFile file = handle.file().data();
        long offset = r.u64();
        long count = Math.min(Integer.toUnsignedLong(r.u32()), MAX_DATA);
        s.delegations.read((int) r.node);
        chain.skipWritable(OUT_HEADER);
        list.clear();
        if (chain.scatter(count, list) > 0) {
            long read =
                    file.read(offset, list.memory(), list.offsets(), list.lengths(), list.count());
            if (s.mappings.isWritten(handle.node) && (r.u32() & HAS_LOCK_OWNER) == 0) {
                s.mappings.twins.cached(handle.node, offset, list, read);
            }
            chain.wrote(read);
        }
    }

    static void write(FuseSession s, FuseRequest r, DescriptorChain chain, ScatterList list) {
        Handle handle = s.handles.get(r.u64());
        long offset = r.u64();
        long count = Integer.toUnsignedLong(r.u32());
        int flags = r.u32();
        boolean mapped = (flags & WRITE_CACHE) != 0;
        r.skip(8);
        boolean announced = !mapped && s.appends.has(handle, r.thread);
        boolean append = announced || !mapped && (r.u32() & O_APPEND) != 0;
        s.share.checkWritable();
        if (count > Math.min(chain.readable(), MAX_DATA)) {
            throw new ShareException(EINVAL);
        }
        OpenFile file = handle.file();
        s.expectWrites(handle.node);
        if ((flags & WRITE_KILL_SET_ID) != 0) {
            s.expect(handle.node, Inotify.ATTRIB);
            s.share.notes().clearSetId(file);
        }
        boolean direct = (flags & HAS_LOCK_OWNER) != 0;
        if (direct) {
            removeCapabilities(s, handle);
        }
        // The end may not be where the guest has seen it last.
        file.appending(append);
        s.unsynced.add(handle.node);
        list.clear();
        long written = chain.gather(count, list);
        if (!mapped && !direct) {
            // Before the write, so that the twin has no store that the host lacks.
            s.mappings.twins.cached(handle.node, offset, list, written);
        }
        boolean complete = true;
        if (mapped) {
            s.openFiles.wroteBack(handle);
            s.mappings.writeBack(handle, offset, list);
        } else if (announced) {
            complete = s.appends.add(handle, r.thread, list);
        } else if (written > 0) {
            s.cache.watch.expectWrite();
            written =
                    file.data()
                            .write(
                                    offset,
                                    list.memory(),
                                    list.offsets(),
                                    list.lengths(),
                                    list.count());
        }
        if (complete) {
            s.openFiles.written(handle, offset + written, append);
        }
        s.reply.u32((int) written).u32(0);
    }

    /** Serves IOCTL, by which the patched kernel tells what FUSE has no request for. */
    static void control(FuseSession s, FuseRequest r) {
        long number = r.u64();
        r.skip(4);
        int command = r.u32();
        long argument = r.u64();
        int result =
                switch (command) {
                    case VirtioFs.MAPPED ->
                            s.mappings.announce(s.handles.get(number), argument) ? 1 : 0;
                    case VirtioFs.APPENDING -> {
                        s.appends.begin(s.handles.get(number), r.thread, argument);
                        yield 0;
                    }
                    case VirtioFs.APPENDED ->
                            s.appends.end(s.handles.get(number), r.thread, (int) argument);
                    default -> throw new ShareException(ENOTTY);
                };
        s.reply.u32(result).zeros(12);
    }

    /** Linux itself does this only for a write through its page cache. */
    private static void removeCapabilities(FuseSession s, Handle handle) {
        long changes = s.cache.leases.changes() + s.attributesSet;
        if (handle.withoutCapabilitiesAt != changes
                && GuestAttributes.has(s.share, handle.file(), CAPABILITIES)) {
            s.expect(handle.node, Inotify.ATTRIB);
            try (Entry entry = handle.file().entry()) {
                GuestAttributes.remove(s.share, entry, CAPABILITIES);
            }
        }
        handle.withoutCapabilitiesAt = changes;
    }

    static void readDirectory(FuseSession s, FuseRequest r, boolean plus) {
        Handle handle = s.handles.get(r.u64());
        long offset = r.u64();
        int room = (int) Math.min(Integer.toUnsignedLong(r.u32()), FuseReply.MAX_RESULTS);
        boolean root = handle.node == PathTree.ROOT;
        for (DirectoryEntry e : DirectoryEntry.read(s.share, handle.file(), root, offset, room)) {
            int length = e.name().length();
            int padding = -length & 7;
            if (s.reply.length() + (plus ? ENTRY_OUT : 0) + ENTRY + length + padding > room) {
                break;
            }
            if (plus && !lookUpAhead(s, handle.node, e)) {
                s.reply.zeros(ENTRY_OUT);
            }
            s.reply.u64(e.inode()).u64(e.next()).u32(length).u32(e.type());
            s.reply.text(e.name()).zeros(padding);
        }
    }

    /** Replies with the lookup of a listed file, if the guest could keep that. */
    private static boolean lookUpAhead(FuseSession s, int parent, DirectoryEntry listed) {
        if (listed.type() != DT_REG
                || !s.cache.retainsFilesOf(parent)
                || s.delegations.isFresh(s.idOf(parent, listed.name()))) {
            return false;
        }
        try (Entry directory = s.find(parent);
                Entry file = directory.find(listed.name())) {
            FileStatus status = file.status();
            if (status.type() != FileStatus.REGULAR) {
                return false;
            }
            s.replyFound(parent, listed.name(), new Locator.Found(file, status));
            return true;
        } catch (ShareException | LinuxException e) {
            return false; // The guest's own lookup reports that.
        }
    }

    static void sync(FuseSession s, FuseRequest r) {
        OpenFile file = s.handles.get(r.u64()).file();
        file.sync((r.u32() & FSYNC_DATA_ONLY) != 0);
    }

    static void allocate(FuseSession s, FuseRequest r) {
        Handle handle = s.handles.get(r.u64());
        long offset = r.u64();
        long bytes = r.u64();
        s.share.checkWritable();
        s.expect(handle.node, Inotify.ATTRIB);
        s.expectWrites(handle.node);
        s.cache.watch.expectWrite();
        s.openFiles.resized(handle.node);
        int mode = r.u32();
        Runnable allocate = () -> FolderCalls.allocate(handle.file(), mode, offset, bytes);
        if ((mode & (HostFile.PUNCH_HOLE | HostFile.ZERO_RANGE)) != 0) {
            s.mappings.twins.zero(handle.node, offset, offset + bytes, allocate);
        } else {
            allocate.run();
        }
        s.unsynced.add(handle.node);
    }

    static void seek(FuseSession s, FuseRequest r) {
        s.reply.u64(FolderCalls.seek(s.handles.get(r.u64()).file(), r.u64(), r.u32()));
    }
}
