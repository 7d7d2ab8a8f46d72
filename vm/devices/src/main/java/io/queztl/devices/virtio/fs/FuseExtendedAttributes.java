package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.ENODATA;
import static io.queztl.devices.share.Errno.EOPNOTSUPP;
import static io.queztl.devices.share.Errno.ERANGE;
import static io.queztl.devices.virtio.fs.FuseLayout.ACL_KILL_SET_GROUP_ID;
import static io.queztl.devices.virtio.fs.FuseLayout.POSIX_ACL;
import static io.queztl.devices.virtio.fs.FuseLayout.SETXATTR_EXT;

import io.queztl.devices.share.GuestAcls;
import io.queztl.devices.share.GuestAttributes;
import io.queztl.devices.share.RangeLocks;
import io.queztl.devices.share.ShareException;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.Inotify;
import org.jspecify.annotations.Nullable;

/** The requests about {@link GuestAttributes} and {@link GuestAcls}. */
final class FuseExtendedAttributes {
    private FuseExtendedAttributes() {}

    /** A mount from a snapshot of an earlier version would not enforce ACLs, so it has none. */
    private static boolean isAcl(FuseSession s, String name) {
        if (GuestAcls.isName(name) && !s.negotiated(POSIX_ACL)) {
            throw new ShareException(EOPNOTSUPP);
        }
        return GuestAcls.isName(name);
    }

    static void get(FuseSession s, FuseRequest r) {
        int room = r.u32();
        r.skip(4);
        int node = s.nodes.node(r.node);
        // Linux asks for capabilities and ACLs all the time, so an absent one takes no exception.
        if (value(s, node, r.string()) instanceof String value) {
            reply(s, value, room);
        } else {
            s.reply.error(ENODATA);
        }
    }

    private static @Nullable String value(FuseSession s, int node, String name) {
        boolean acl = isAcl(s, name);
        if (s.nodes.type(node) == FileStatus.REGULAR
                && s.handles.of(node) instanceof RangeLocks.Target open
                && !GuestAttributes.has(s.share, open.file(), name)) {
            return null;
        }
        try (Entry file = s.find(node)) {
            return acl
                    ? GuestAcls.get(s.share, file, name)
                    : GuestAttributes.get(s.share, file, name);
        }
    }

    static void list(FuseSession s, FuseRequest r) {
        int room = r.u32();
        StringBuilder names = new StringBuilder();
        try (Entry file = s.find(s.nodes.node(r.node))) {
            for (String name : GuestAttributes.list(s.share, file)) {
                if (s.negotiated(POSIX_ACL) || !GuestAcls.isName(name)) {
                    names.append(name).append('\0');
                }
            }
        }
        reply(s, names.toString(), room);
    }

    /** A request without room asks for the size. */
    private static void reply(FuseSession s, String bytes, int room) {
        if (room == 0) {
            s.reply.u32(bytes.length()).u32(0);
        } else if (bytes.length() <= room) {
            s.reply.text(bytes);
        } else {
            throw new ShareException(ERANGE);
        }
    }

    static void set(FuseSession s, FuseRequest r) {
        int node = s.nodes.node(r.node);
        int size = r.u32();
        int flags = r.u32();
        boolean killsSetGroupId =
                s.negotiated(SETXATTR_EXT) && (r.u64() & ACL_KILL_SET_GROUP_ID) != 0;
        String name = r.string();
        try (Entry file = s.find(node)) {
            s.expect(node, Inotify.ATTRIB);
            if (isAcl(s, name)) {
                GuestAcls.set(s.share, file, name, r.bytes(size), killsSetGroupId);
            } else {
                s.attributesSet++;
                GuestAttributes.set(s.share, file, name, r.bytes(size), flags);
            }
        }
        s.unsynced.add(node);
    }

    static void remove(FuseSession s, FuseRequest r) {
        int node = s.nodes.node(r.node);
        String name = r.string();
        boolean mayBeAbsent = isAcl(s, name);
        try (Entry file = s.find(node)) {
            s.expect(node, Inotify.ATTRIB);
            if (!GuestAttributes.remove(s.share, file, name) && !mayBeAbsent) {
                throw new ShareException(ENODATA);
            }
        }
        s.unsynced.add(node);
    }
}
