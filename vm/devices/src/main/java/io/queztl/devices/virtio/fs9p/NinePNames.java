package io.queztl.devices.virtio.fs9p;

import static io.queztl.devices.share.Errno.*;
import static io.queztl.devices.virtio.fs9p.NinePLayout.*;

import io.queztl.devices.share.LinkOwners.Link;
import io.queztl.devices.share.Notes;
import io.queztl.devices.share.ShareException;
import io.queztl.devices.virtio.fs9p.Fids.Fid;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;

/** The requests that make, rename and remove what directories name. */
final class NinePNames {
    private static final int PERMISSIONS = 0777;
    private static final int STICKY = 01000;
    private static final int TYPE = 0170000;
    private static final int FIFO = 0010000;
    private static final int CHARACTER_DEVICE = 0020000;
    private static final int BLOCK_DEVICE = 0060000;
    private static final int SOCKET = 0140000;

    private final NinePSession session;
    private final Fids fids;
    private final NinePReply reply;

    NinePNames(NinePSession session) {
        this.session = session;
        fids = session.fids;
        reply = session.reply;
    }

    private void made(Entry directory, String name, Fid by, int group, int mode) {
        try (Entry made = directory.find(name)) {
            FileStatus status = made.status();
            session.share.notes().made(made, status, by.user, group, mode & Notes.SET_ID, 0);
            reply.qid(status, session.share.home());
        }
    }

    private void in(Entry directory, Runnable change) {
        session.share.change(directory, change);
    }

    void symbolicLink(NinePRequest r) {
        Fid fid = fids.get(r.u32());
        String name = r.name();
        String target = r.string();
        int group = r.u32();
        session.share.checkWritable();
        if (target.indexOf('\0') >= 0) {
            throw new ShareException(EINVAL);
        }
        try (Entry directory = fids.find(fid)) {
            in(directory, () -> directory.symlink(name, target));
            made(directory, name, fid, group, 0);
        }
    }

    void makeDirectory(NinePRequest r) {
        Fid fid = fids.get(r.u32());
        String name = r.name();
        int mode = r.u32();
        int group = r.u32();
        session.share.checkWritable();
        try (Entry directory = fids.find(fid)) {
            in(directory, () -> directory.mkdir(name, mode & (PERMISSIONS | STICKY)));
            made(directory, name, fid, group, mode);
        }
    }

    void makeNode(NinePRequest r) {
        Fid fid = fids.get(r.u32());
        String name = r.name();
        int mode = r.u32();
        long major = Integer.toUnsignedLong(r.u32());
        long minor = Integer.toUnsignedLong(r.u32());
        int group = r.u32();
        session.share.checkWritable();
        int type = mode & TYPE;
        int noted = mode & Notes.SET_ID;
        long device = 0;
        switch (type) {
            case FileStatus.REGULAR -> {}
            case FIFO, SOCKET -> noted |= type;
            case CHARACTER_DEVICE, BLOCK_DEVICE -> {
                noted |= type;
                device = minor & 0xff | (major & 0xfff) << 8 | (minor & 0xfff00) << 12;
            }
            default -> throw new ShareException(EINVAL);
        }
        try (Entry directory = fids.find(fid);
                OpenFile file =
                        session.share.entitled(
                                directory, () -> directory.create(name, 0, mode & PERMISSIONS))) {
            FileStatus status = file.status();
            session.share.notes().made(file, status, fid.user, group, noted, device);
            reply.qid(status, session.share.home());
        }
    }

    void link(NinePRequest r) {
        Fid to = fids.get(r.u32());
        Fid from = fids.get(r.u32());
        String name = r.name();
        session.share.checkWritable();
        fids.checkNotRoot(from.node);
        try (Entry directory = fids.find(fids.tree().parent(from.node));
                Entry target = fids.find(to)) {
            String old = fids.tree().name(from.node);
            in(target, () -> directory.link(old, target, name));
            session.share
                    .links()
                    .replaced(target, name, null, session.share.links().at(directory, old));
        }
    }

    void rename(NinePRequest r) {
        int node = fids.get(r.u32()).node;
        int to = fids.get(r.u32()).node;
        String name = r.name();
        fids.checkNotRoot(node);
        rename(fids.tree().parent(node), fids.tree().name(node), to, name);
    }

    void renameAt(NinePRequest r) {
        int from = fids.get(r.u32()).node;
        String name = r.name();
        int to = fids.get(r.u32()).node;
        String newName = r.name();
        rename(from, name, to, newName);
    }

    private void rename(int from, String name, int to, String newName) {
        session.share.checkWritable();
        try (Entry directory = fids.find(from);
                Entry target = fids.find(to)) {
            Runnable rename = () -> in(target, () -> directory.rename(name, target, newName));
            session.share
                    .links()
                    .rename(directory, name, target, newName, () -> in(directory, rename));
        }
        fids.tree().renamed(from, name, to, newName);
    }

    void unlinkAt(NinePRequest r) {
        int parent = fids.get(r.u32()).node;
        String name = r.name();
        int flags = r.u32();
        session.share.checkWritable();
        unlink(parent, name, (flags & REMOVE_DIRECTORY) != 0);
    }

    private void unlink(int parent, String name, boolean directory) {
        try (Entry entry = fids.find(parent)) {
            Link link = session.share.links().at(entry, name);
            Runnable unlink = () -> entry.unlink(name, directory);
            session.share.links().remove(entry, name, () -> in(entry, unlink));
            session.share.links().replaced(entry, name, link, null);
        }
        fids.tree().removed(parent, name);
    }

    void remove(NinePRequest r) {
        int number = r.u32();
        Fid fid = fids.get(number);
        try {
            session.share.checkWritable();
            fids.checkNotRoot(fid.node);
            int parent = fids.tree().parent(fid.node);
            boolean directory;
            try (Entry entry = fids.find(fid)) {
                directory = entry.status().type() == FileStatus.DIRECTORY;
            }
            unlink(parent, fids.tree().name(fid.node), directory);
        } finally {
            // Whatever happens, 9P says.
            fids.clunk(number);
        }
    }
}
