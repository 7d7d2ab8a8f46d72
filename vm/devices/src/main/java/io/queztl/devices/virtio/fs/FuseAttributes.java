package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.*;
import static io.queztl.devices.virtio.fs.FuseLayout.*;
import static io.queztl.devices.virtio.fs.FuseLayout.KILL_SET_ID;

import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.RangeLocks;
import io.queztl.devices.share.ShareException;
import io.queztl.linux.FileStatus;
import io.queztl.linux.FileSystemStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.Inotify;
import org.jspecify.annotations.Nullable;

/** The requests about attributes, of files and of the file system. */
final class FuseAttributes {
    private static final long UTIME_OMIT = 0x3fff_fffe;
    private static final long UTIME_NOW = 0x3fff_ffff;

    private FuseAttributes() {}

    static void get(FuseSession s, FuseRequest r) {
        int node = s.nodes.node(r.node);
        boolean byHandle = (r.u32() & GETATTR_BY_HANDLE) != 0;
        r.skip(4);
        if (byHandle) {
            s.replyAttributes(node, s.handles.get(r.u64()).file(), true);
        } else {
            get(s, node);
        }
    }

    static void get(FuseSession s, int node) {
        RangeLocks.Target open = s.handles.of(node);
        if (open != null) {
            s.replyAttributes(node, open.file(), false);
            return;
        }
        try (Entry entry = s.find(node)) {
            s.replyAttributes(node, entry, false);
        }
    }

    static void set(FuseSession s, FuseRequest r) {
        int node = s.nodes.node(r.node);
        int which = r.u32();
        r.skip(4);
        long handle = r.u64();
        long size = r.u64();
        r.skip(8);
        long[] times = {r.u64(), 0, r.u64(), 0};
        r.skip(8);
        times[1] = nanos(r.u32(), which, SET_ACCESSED, SET_ACCESSED_NOW);
        times[3] = nanos(r.u32(), which, SET_MODIFIED, SET_MODIFIED_NOW);
        r.skip(4);
        Integer mode = ifSet(r.u32(), which & SET_MODE);
        r.skip(4);
        Integer user = ifSet(r.u32(), which & SET_USER);
        Integer group = ifSet(r.u32(), which & SET_GROUP);
        s.share.checkWritable();
        try (Entry entry = s.find(node)) {
            // Linux reports a modification time that is set alone as a write.
            boolean timeAlone = (which & (SET_ACCESSED | SET_MODIFIED)) == SET_MODIFIED;
            s.expect(node, Inotify.ATTRIB);
            if ((which & SET_SIZE) != 0 || timeAlone) {
                s.expectWrites(node);
            }
            if (s.nodes.type(node) != FileStatus.SYMBOLIC_LINK) {
                s.unsynced.add(node);
            } else if (!s.tree.isRemoved(node)) {
                s.expectLinkOwners(s.tree.parent(node));
            }
            if ((which & KILL_SET_ID) != 0) {
                s.share.notes().clearSetId(entry);
            }
            if (mode != null || user != null || group != null) {
                s.share.notes().change(entry, user, group, mode);
            }
            if ((which & SET_SIZE) != 0) {
                Runnable resize =
                        (which & SET_BY_HANDLE) != 0
                                ? () -> s.handles.get(handle).file().size(size)
                                : () -> s.share.change(entry, () -> entry.size(size));
                s.cache.watch.expectWrite();
                s.mappings.twins.zero(node, size, Long.MAX_VALUE, resize);
            }
            if (timeAlone) {
                s.cache.watch.expectWrite();
            }
            if ((which & (SET_ACCESSED | SET_MODIFIED)) != 0) {
                entry.times(times);
            }
            s.replyAttributes(node, entry, false);
        }
    }

    private static @Nullable Integer ifSet(int value, int bit) {
        return bit == 0 ? null : value;
    }

    private static long nanos(int given, int which, int set, int now) {
        if ((which & set) == 0) {
            return UTIME_OMIT;
        }
        if ((which & now) != 0) {
            return UTIME_NOW;
        }
        if (given < 0 || given > 999_999_999) {
            throw new ShareException(EINVAL);
        }
        return given;
    }

    static void readLink(FuseSession s, FuseRequest r) {
        int node = s.nodes.node(r.node);
        try (Entry entry = s.find(node)) {
            if (s.nodes.type(node) != FileStatus.SYMBOLIC_LINK) {
                throw new ShareException(EINVAL);
            }
            s.reply.text(entry.target());
        }
    }

    static void fileSystem(FuseSession s, FuseRequest r) {
        int node = s.nodes.node(r.node);
        try (Entry entry = s.find(s.tree.alive(node) ? node : PathTree.ROOT)) {
            FileSystemStatus f = entry.fileSystem();
            s.reply.u64(f.blocks()).u64(f.free()).u64(f.available());
            s.reply.u64(f.files()).u64(f.freeFiles());
            s.reply.u32((int) f.blockSize()).u32((int) f.nameLength()).u32((int) f.blockSize());
            s.reply.zeros(28);
        }
    }
}
