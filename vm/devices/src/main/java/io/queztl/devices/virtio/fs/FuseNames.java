package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.*;

import io.queztl.devices.share.GuestAcls;
import io.queztl.devices.share.GuestAcls.Inheritance;
import io.queztl.devices.share.LinkOwners.Link;
import io.queztl.devices.share.Notes;
import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.ShareException;
import io.queztl.linux.FileStatus;
import io.queztl.linux.FolderCalls;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.Inotify;
import io.queztl.linux.LinuxException;
import org.jspecify.annotations.Nullable;

/** The requests that look up, make, rename and remove the names in directories. */
final class FuseNames {
    private static final int PERMISSIONS = 0777;
    private static final int STICKY = 01000;
    private static final int TYPE = 0170000;
    private static final int FIFO = 0010000;
    private static final int CHARACTER_DEVICE = 0020000;
    private static final int BLOCK_DEVICE = 0060000;
    private static final int SOCKET = 0140000;

    private FuseNames() {}

    static void lookUp(FuseSession s, int parent, String name) {
        try (Entry directory = s.find(parent);
                Locator.Found found = s.locator.childIfAny(parent, directory, name)) {
            s.replyFound(parent, name, found);
        } catch (LinuxException e) {
            // The parent is not a directory.
            throw e.errno() == ELOOP || e.errno() == ENOTDIR ? new ShareException(ESTALE) : e;
        }
    }

    static void symbolicLink(FuseSession s, FuseRequest r) {
        int parent = s.nodes.node(r.node);
        String name = r.name();
        String target = r.string();
        try (Entry directory = s.toCreate(parent, name)) {
            s.expectLinkOwners(parent);
            s.share.change(directory, () -> directory.symlink(name, target));
            try (Entry made = s.locator.child(directory, name)) {
                s.own(r, directory, made, made.status(), 0, 0);
                s.replyNew(parent, name, made, made.status());
            }
        }
    }

    static void makeDirectory(FuseSession s, FuseRequest r) {
        int parent = s.nodes.node(r.node);
        int mode = r.u32();
        int umask = r.u32();
        String name = r.name();
        try (Entry directory = s.toCreate(parent, name)) {
            Inheritance inherited = GuestAcls.inherit(s.share, directory, mode, umask);
            int permissions = inherited.mode() & (PERMISSIONS | STICKY);
            s.share.change(directory, () -> directory.mkdir(name, permissions));
            try (Entry made = s.locator.child(directory, name)) {
                s.made(r, directory, made, inherited, mode & Notes.SET_ID, 0);
                s.replyNew(parent, name, made, made.status());
            }
        }
    }

    /** On the host it is an empty regular file, whatever the guest makes. */
    static void makeNode(FuseSession s, FuseRequest r) {
        int parent = s.nodes.node(r.node);
        int mode = r.u32();
        long device = Integer.toUnsignedLong(r.u32());
        int umask = r.u32();
        r.skip(4);
        String name = r.name();
        int noted =
                switch (mode & TYPE) {
                    case FileStatus.REGULAR -> mode & Notes.SET_ID;
                    case FIFO, SOCKET, CHARACTER_DEVICE, BLOCK_DEVICE ->
                            mode & (Notes.SET_ID | TYPE);
                    default -> throw new ShareException(EINVAL);
                };
        try (Entry directory = s.toCreate(parent, name)) {
            Inheritance inherited = GuestAcls.inherit(s.share, directory, mode, umask);
            int permissions = inherited.mode() & PERMISSIONS;
            try (OpenFile file =
                    s.share.entitled(directory, () -> directory.create(name, 0, permissions))) {
                s.made(r, directory, file, inherited, noted, device);
                s.replyNew(parent, name, file, file.status());
            }
        }
    }

    static void link(FuseSession s, FuseRequest r) {
        int parent = s.nodes.node(r.node);
        int node = s.nodes.node(r.u64());
        String name = r.name();
        if (node == PathTree.ROOT) {
            throw new ShareException(EPERM);
        }
        try (Entry directory = s.toCreate(parent, name);
                Entry file = s.find(node)) {
            Link link = isLink(file.status()) ? s.share.links().of(file) : null;
            s.share.change(
                    directory,
                    () -> s.share.change(file, () -> FolderCalls.link(file, directory, name)));
            if (link != null) {
                s.expectLinkOwners(parent);
                s.share.links().replaced(directory, name, null, link);
            }
            s.replyEntry(parent, name, file);
        }
    }

    static void rename(FuseSession s, FuseRequest r, boolean hasFlags) {
        int from = s.nodes.node(r.node);
        int to = s.nodes.node(r.u64());
        int flags = hasFlags ? (int) r.u64() : 0;
        String name = r.name();
        String newName = r.name();
        s.delegations.beforeRename(
                s.idOf(from, name), flags == FolderCalls.RENAME_EXCHANGE ? s.idOf(to, newName) : 0);
        FileStatus replaced;
        try (Entry source = s.toChange(from);
                Entry target = s.toChange(to);
                Entry moved = s.locator.child(source, name)) {
            FileStatus other = statusOf(s, target, newName);
            replaced = flags == 0 ? other : null;
            int both =
                    Inotify.ATTRIB
                            | (flags == FolderCalls.RENAME_EXCHANGE
                                    ? Inotify.MOVED_FROM | Inotify.MOVED_TO
                                    : 0);
            s.expect(from, name, both | Inotify.MOVED_FROM);
            s.expect(to, newName, both | Inotify.MOVED_TO);
            Runnable rename =
                    flags == 0
                            ? () -> source.rename(name, target, newName)
                            : () -> FolderCalls.rename(source, name, target, newName, flags);
            // A directory that moves must be writable itself, for its "..".
            Runnable entitled =
                    () ->
                            s.share.change(
                                    moved,
                                    () ->
                                            s.share.change(
                                                    source, () -> s.share.change(target, rename)));
            if (moved.type() == FileStatus.SYMBOLIC_LINK || isLink(other)) {
                s.expectLinkOwners(from);
                s.expectLinkOwners(to);
                s.share.links().rename(source, name, target, newName, entitled);
            } else {
                s.share.links().remove(target, newName, entitled);
            }
        }
        if (replaced != null && (from != to || !name.equals(newName))) {
            s.unlinked(to, newName, replaced);
        }
        s.cache.renamed(to, newName);
        if (flags != FolderCalls.RENAME_EXCHANGE) {
            s.tree.renamed(from, name, to, newName);
        } else if (from != to || !name.equals(newName)) {
            s.cache.renamed(from, name);
            s.tree.exchanged(from, name, to, newName);
        }
    }

    static void remove(FuseSession s, FuseRequest r, boolean isDirectory) {
        int parent = s.nodes.node(r.node);
        String name = r.name();
        try (Entry directory = s.toChange(parent)) {
            FileStatus status = statusOf(s, directory, name);
            s.expect(parent, name, Inotify.DELETE);
            Link link = isLink(status) ? s.share.links().at(directory, name) : null;
            Runnable unlink = () -> directory.unlink(name, isDirectory);
            s.share.links().remove(directory, name, () -> s.share.change(directory, unlink));
            if (link != null) {
                s.expectLinkOwners(parent);
                s.share.links().replaced(directory, name, link, null);
            }
            if (status != null) {
                s.unlinked(parent, name, status);
            }
        }
    }

    private static boolean isLink(@Nullable FileStatus status) {
        return status != null && status.type() == FileStatus.SYMBOLIC_LINK;
    }

    /** Null if there is no such name. */
    private static @Nullable FileStatus statusOf(FuseSession s, Entry directory, String name) {
        try (Entry file = s.locator.child(directory, name)) {
            return file.status();
        } catch (LinuxException e) {
            return null;
        }
    }
}
