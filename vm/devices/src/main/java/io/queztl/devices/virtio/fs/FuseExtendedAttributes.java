package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.ENODATA;
import static io.queztl.devices.share.Errno.ERANGE;

import io.queztl.devices.share.GuestAttributes;
import io.queztl.devices.share.ShareException;
import io.queztl.linux.HostFolder.Entry;

/** The requests about {@link GuestAttributes}. */
final class FuseExtendedAttributes {
    private FuseExtendedAttributes() {}

    static void get(FuseSession s, FuseRequest r) {
        int room = r.u32();
        r.skip(4);
        try (Entry file = s.find(s.nodes.node(r.node))) {
            String value = GuestAttributes.get(s.share, file, r.string());
            if (value == null) {
                throw new ShareException(ENODATA);
            }
            reply(s, value, room);
        }
    }

    static void list(FuseSession s, FuseRequest r) {
        int room = r.u32();
        StringBuilder names = new StringBuilder();
        try (Entry file = s.find(s.nodes.node(r.node))) {
            GuestAttributes.list(s.share, file).forEach(name -> names.append(name).append('\0'));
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
        String name = r.string();
        try (Entry file = s.find(node)) {
            GuestAttributes.set(s.share, file, name, r.bytes(size), flags);
        }
        s.unsynced.add(node);
    }

    static void remove(FuseSession s, FuseRequest r) {
        int node = s.nodes.node(r.node);
        try (Entry file = s.find(node)) {
            if (!GuestAttributes.remove(s.share, file, r.string())) {
                throw new ShareException(ENODATA);
            }
        }
        s.unsynced.add(node);
    }
}
