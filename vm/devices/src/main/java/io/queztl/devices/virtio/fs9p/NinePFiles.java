package io.queztl.devices.virtio.fs9p;

import static io.queztl.devices.share.Errno.*;
import static io.queztl.devices.virtio.fs9p.NinePLayout.*;

import io.queztl.devices.share.DirectoryEntry;
import io.queztl.devices.share.Notes;
import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.ShareException;
import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.fs9p.Fids.Fid;
import io.queztl.images.disk.ScatterList;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;

/** The requests that open, read and write files and directories. */
final class NinePFiles {
    private static final int PERMISSIONS = 0777;
    private static final int HOST_SYNC = 04010000;

    /** What one entry of a directory takes beside its name. */
    private static final int ENTRY = QID + 8 + 1 + 2;

    private static final int LONGEST_ENTRY = ENTRY + 255;
    private static final int MAX_ENTRIES = 1 << 15;

    private final NinePSession session;
    private final Fids fids;
    private final NinePReply reply;

    NinePFiles(NinePSession session) {
        this.session = session;
        fids = session.fids;
        reply = session.reply;
    }

    /** The flags of an open as the host has them: those that a client may choose. */
    private int hostFlags(int flags) {
        int access = flags & O_ACCESS;
        if (access == O_ACCESS) {
            throw new ShareException(EINVAL);
        }
        if (access != 0 || (flags & O_TRUNC) != 0) {
            session.share.checkWritable();
        }
        int host = access | flags & (O_TRUNC | O_APPEND | O_DSYNC);
        return (flags & O_SYNC) != 0 ? host | HOST_SYNC : host;
    }

    void open(NinePRequest r) {
        Fid fid = fids.get(r.u32());
        int flags = hostFlags(r.u32());
        fids.checkOpen(fid);
        try (Entry entry = fids.find(fid)) {
            FileStatus status = entry.status();
            reply.qid(status, session.share.home()).u32(0);
            OpenFile file = session.share.entitled(entry, () -> entry.open(flags & ~O_APPEND));
            fids.setOpen(fid, file, flags);
            fid.end = (flags & O_TRUNC) != 0 ? 0 : status.size();
        }
    }

    void create(NinePRequest r) {
        Fid fid = fids.get(r.u32());
        String name = r.name();
        int wanted = r.u32();
        int mode = r.u32();
        int group = r.u32();
        session.share.checkWritable();
        int flags = hostFlags(wanted);
        fids.checkOpen(fid);
        try (Entry directory = fids.find(fid)) {
            // Before the file is there: afterwards nothing may fail.
            int child = fids.tree().child(fid.node, name);
            OpenFile file;
            boolean made = true;
            try {
                try {
                    file =
                            session.share.entitled(
                                    directory,
                                    () ->
                                            directory.create(
                                                    name, flags & ~O_APPEND, mode & PERMISSIONS));
                } catch (LinuxException e) {
                    if (e.errno() != EEXIST || (wanted & O_EXCL) != 0) {
                        throw e;
                    }
                    file = existing(directory, name, flags & ~O_APPEND);
                    made = false;
                }
            } catch (LinuxException | ShareException e) {
                fids.tree().release(child);
                throw e;
            }
            fids.tree().release(fid.node);
            fid.node = child;
            fids.put(fid.number, child, fid.user);
            fids.setOpen(fid, file, flags);
            FileStatus status = file.status();
            fid.end = status.size();
            if (made) {
                session.share.notes().made(file, status, fid.user, group, mode & Notes.SET_ID, 0);
            }
            reply.qid(status, session.share.home()).u32(0);
        }
    }

    private OpenFile existing(Entry directory, String name, int flags) {
        try (Entry there = directory.find(name)) {
            if (there.status().type() != FileStatus.REGULAR) {
                throw new ShareException(EEXIST);
            }
            return session.share.entitled(there, () -> there.open(flags));
        }
    }

    int read(NinePRequest r, DescriptorChain chain, ScatterList list) {
        OpenFile file = Fids.opened(fids.get(r.u32()));
        long offset = r.u64();
        long count = Integer.toUnsignedLong(r.u32());
        long room = Math.min(chain.writable(), session.messageSize) - READ_HEADER;
        if (room < 0) {
            throw new ShareException(EMSGSIZE);
        }
        long wanted = Math.min(count, room);
        reply.u32(0);
        list.clear();
        int n = 0;
        if (wanted > 0) {
            chain.skipWritable(READ_HEADER);
            chain.scatter(wanted, list);
            try {
                n =
                        (int)
                                file.data()
                                        .read(
                                                offset,
                                                list.memory(),
                                                list.offsets(),
                                                list.lengths(),
                                                list.count());
            } catch (LinuxException e) {
                // As long as the header that it replaces.
                reply.error(e.errno());
                return 0;
            }
            chain.wrote(n);
        } else {
            chain.skipWritable(READ_HEADER);
        }
        reply.patch32(HEADER, n);
        return n;
    }

    void write(NinePRequest r, DescriptorChain chain, ScatterList list) {
        Fid fid = fids.get(r.u32());
        long offset = r.u64();
        long count = Integer.toUnsignedLong(r.u32());
        session.share.checkWritable();
        OpenFile file = Fids.opened(fid);
        // Before 4.19 Linux does not count data in the size if they are in buffers of their own.
        if (count > r.left() && (r.left() != 0 || count > chain.readable())) {
            throw new ShareException(EPROTO);
        }
        boolean append = (fid.flags & O_APPEND) != 0;
        if (append) {
            // At the end it is more of a log, wherever that ends by now; before it, what a cache
            // writes back, which has its place.
            file.appending(offset >= fid.end);
        }
        list.clear();
        chain.gather(count, list);
        long n =
                list.count() == 0
                        ? 0
                        : file.data()
                                .write(
                                        offset,
                                        list.memory(),
                                        list.offsets(),
                                        list.lengths(),
                                        list.count());
        if (append) {
            fid.end = Math.max(fid.end, offset + n);
        }
        reply.u32((int) n);
    }

    void readDirectory(NinePRequest r) {
        Fid fid = fids.get(r.u32());
        long offset = r.u64();
        long count = Integer.toUnsignedLong(r.u32());
        OpenFile directory = Fids.opened(fid);
        int room = (int) Math.min(Math.min(count, session.messageSize - READ_HEADER), MAX_ENTRIES);
        if (room < LONGEST_ENTRY) {
            throw new ShareException(EINVAL);
        }
        reply.u32(0);
        boolean root = fid.node == PathTree.ROOT;
        for (DirectoryEntry e : DirectoryEntry.read(session.share, directory, root, offset, room)) {
            if (reply.length() + ENTRY + e.name().length() > READ_HEADER + room) {
                break;
            }
            int qidType = e.type() == 4 ? QID_DIRECTORY : e.type() == 10 ? QID_SYMBOLIC_LINK : 0;
            reply.qid(qidType, 0, e.inode()).u64(e.next()).u8(e.type()).string(e.name());
        }
        reply.patch32(HEADER, reply.length() - READ_HEADER);
    }

    void sync(NinePRequest r) {
        Fid fid = fids.get(r.u32());
        boolean dataOnly = r.left() >= 4 && r.u32() != 0;
        Fids.opened(fid).sync(dataOnly);
    }
}
