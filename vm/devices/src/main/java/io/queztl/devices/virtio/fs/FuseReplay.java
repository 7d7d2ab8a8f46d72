package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.EEXIST;
import static io.queztl.devices.share.Errno.EINVAL;
import static io.queztl.devices.share.Errno.ENOENT;
import static io.queztl.devices.virtio.fs.FuseLayout.LOOKUP;
import static io.queztl.devices.virtio.fs.FuseLayout.MKDIR;
import static io.queztl.devices.virtio.fs.FuseLayout.MKNOD;
import static io.queztl.devices.virtio.fs.FuseLayout.OPEN;
import static io.queztl.devices.virtio.fs.FuseLayout.RENAME;
import static io.queztl.devices.virtio.fs.FuseLayout.RMDIR;
import static io.queztl.devices.virtio.fs.FuseLayout.SETATTR;
import static io.queztl.devices.virtio.fs.FuseLayout.SYMLINK;
import static io.queztl.devices.virtio.fs.FuseLayout.UNLINK;

import io.queztl.devices.share.ShareException;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.LinuxException;

/**
 * The requests by which the agent repeats a change of the host, so that the guest's kernel raises
 * its inotify events ({@code docs/inside/file-events.md}). They succeed without changing anything.
 * A reserved group ID marks them, and says what a lookup is to find.
 */
final class FuseReplay {
    /** Lookups find what is there. */
    static final int AS_IT_IS = 0xffff_ff00;

    /** Lookups do not find a name that is new to the guest. */
    static final int BEFORE_CREATION = AS_IT_IS + 1;

    /** Lookups find a file, or a directory, where the host has none any more. */
    static final int BEFORE_UNLINK = AS_IT_IS + 2, BEFORE_RMDIR = AS_IT_IS + 3;

    private FuseReplay() {}

    /** Serves a request if it is a replay; returns false if it is to be served as usual. */
    static boolean serve(FuseSession s, FuseRequest r) {
        if (r.group < AS_IT_IS || r.group > BEFORE_RMDIR) {
            return false;
        }
        switch (r.opcode) {
            case LOOKUP -> lookUp(s, s.nodes.node(r.node), r.name(), r.group);
            case MKNOD -> create(s, r, 16, FileStatus.REGULAR);
            case MKDIR -> create(s, r, 8, FileStatus.DIRECTORY);
            case SYMLINK -> create(s, r, 0, FileStatus.SYMBOLIC_LINK);
            case UNLINK, RMDIR -> {
                int parent = s.nodes.node(r.node);
                String name = gone(s, parent, r.name());
                int node = s.tree.find(parent, name);
                if (r.opcode == RMDIR && node >= 0) {
                    s.locator.forget(
                            node); // Linux never uses the inode of a removed directory again.
                }
                s.tree.removed(parent, name);
            }
            case RENAME -> rename(s, r);
            case SETATTR -> FuseAttributes.get(s, s.nodes.node(r.node));
            case OPEN -> FuseFiles.openUnchanged(s, s.nodes.node(r.node));
            default -> {
                return false;
            }
        }
        return true;
    }

    private static void lookUp(FuseSession s, int parent, String name, int view) {
        // If a known name vanished, Linux would detach the mounts on it and beneath it.
        if (view == BEFORE_CREATION && knownType(s, parent, name) == 0) {
            throw new ShareException(ENOENT);
        }
        if (view < BEFORE_UNLINK || exists(s, parent, name)) {
            FuseNames.lookUp(s, parent, name);
            return;
        }
        int type = knownType(s, parent, name);
        if (type == 0) {
            type = view == BEFORE_RMDIR ? FileStatus.DIRECTORY : FileStatus.REGULAR;
        }
        if (type == FileStatus.DIRECTORY && s.locator.isLinked(s.tree.find(parent, name))) {
            // It has only moved, and processes may be in it, so the guest removes a stand-in.
            s.locator.displace(parent, name);
        }
        s.nodes.checkRoom();
        // A fuse_entry_out that is valid for no time, with only a mode and one link.
        s.reply.u64(s.nodes.lookedUp(s.tree.child(parent, name), type)).zeros(92);
        s.reply.u32(type).u32(1).zeros(20);
    }

    /** The file type by which the guest knows a name; 0 if it does not know the name. */
    private static int knownType(FuseSession s, int parent, String name) {
        int node = s.tree.find(parent, name);
        return node < 0 || s.nodes.id(node) == 0 ? 0 : s.nodes.type(node);
    }

    private static void create(FuseSession s, FuseRequest r, int argumentBytes, int type) {
        int parent = s.nodes.node(r.node);
        r.skip(argumentBytes);
        String name = r.name();
        try (Entry directory = s.find(parent);
                Entry made = s.locator.child(directory, name)) {
            if (made.status().type() != type) {
                throw new ShareException(EINVAL);
            }
            s.replyEntry(parent, name, made);
        }
    }

    private static void rename(FuseSession s, FuseRequest r) {
        int from = s.nodes.node(r.node);
        int to = s.nodes.node(r.u64());
        String name = gone(s, from, r.name());
        // The host checks nothing here, and a node that moved beneath itself would be a cycle.
        int moved = s.tree.find(from, name);
        if (moved >= 0 && s.tree.isWithin(to, moved)) {
            throw new ShareException(EINVAL);
        }
        s.tree.renamed(from, name, to, r.name());
    }

    /** Returns a name; EEXIST if the host has it again, since the guest may be using it. */
    private static String gone(FuseSession s, int parent, String name) {
        if (exists(s, parent, name)) {
            throw new ShareException(EEXIST);
        }
        return name;
    }

    private static boolean exists(FuseSession s, int parent, String name) {
        try (Entry directory = s.find(parent);
                Entry _ = s.locator.child(directory, name)) {
            return true;
        } catch (LinuxException e) {
            if (e.errno() != ENOENT) {
                throw e;
            }
            return false;
        }
    }
}
