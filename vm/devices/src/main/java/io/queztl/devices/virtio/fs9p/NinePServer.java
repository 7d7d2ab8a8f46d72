package io.queztl.devices.virtio.fs9p;

import static io.queztl.devices.share.Errno.*;
import static io.queztl.devices.virtio.fs9p.NinePLayout.*;

import io.queztl.devices.share.LinkOwners;
import io.queztl.devices.share.Notes;
import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.RangeLock;
import io.queztl.devices.share.Share;
import io.queztl.devices.share.ShareException;
import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.fs9p.Fids.Fid;
import io.queztl.images.disk.ScatterList;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.LinuxException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A server of 9P2000.L for one client and one folder. A fid is a path beneath the folder, looked up
 * at each request by {@link HostFolder}, or once it is open, the open file.
 *
 * <p>On the host all that the guest makes belongs to the user who runs the VM, and is a regular
 * file, directory or symbolic link; what the guest has it for is in {@link Notes}. The guest has no
 * extended attributes.
 *
 * <p>One thread at a time.
 */
final class NinePServer {
    /** The largest message, in bytes. */
    static final int MAX_MESSAGE = 1 << 19;

    private static final int MIN_MESSAGE = 4096;

    private final NinePSession session;
    private final Fids fids;
    private final NinePReply reply;
    private final NinePFiles files;
    private final NinePAttributes attributes;
    private final NinePNames names;
    private final NinePLocks locks;

    NinePServer(Share share) {
        session = new NinePSession(share);
        fids = session.fids;
        reply = session.reply;
        files = new NinePFiles(session);
        attributes = new NinePAttributes(session);
        names = new NinePNames(session);
        locks = new NinePLocks(session);
    }

    /**
     * Answers a request.
     *
     * @param list over guest RAM, for data
     * @return false if the driver left no room for an answer
     */
    boolean serve(DescriptorChain chain, ScatterList list) {
        NinePRequest request = new NinePRequest(chain);
        int type = 0;
        int tag = 0xffff;
        int data = -1;
        try {
            long size = request.begin();
            type = request.u8();
            tag = request.u16();
            reply.begin(type, tag);
            if (size > (type == T_VERSION ? MAX_MESSAGE : session.messageSize)) {
                throw new ShareException(session.messageSize == 0 ? EPROTO : EMSGSIZE);
            }
            if (type != T_WALK && type != T_GETATTR && type != T_CLUNK) {
                session.lastFound.forget();
            }
            if (type == T_READ) {
                data = files.read(request, chain, list);
            } else if (type == T_WRITE) {
                files.write(request, chain, list);
            } else {
                dispatch(type, request);
            }
        } catch (ShareException e) {
            reply.begin(type, tag);
            reply.error(e.errno());
        } catch (LinuxException e) {
            reply.begin(type, tag);
            reply.error(e.errno());
        }
        if (data < 0) {
            if (reply.length() > chain.writable()) {
                reply.begin(type, tag);
                reply.error(EMSGSIZE);
            }
            return reply.writeTo(chain);
        }
        reply.patchInto(chain, data);
        return true;
    }

    private void dispatch(int type, NinePRequest r) {
        switch (type) {
            case T_VERSION -> version(r);
            case T_ATTACH -> attach(r);
            case T_FLUSH -> {} // requests are done one after another: that one is done
            case T_WALK -> walk(r);
            case T_CLUNK -> clunk(r.u32());
            case T_OPEN -> files.open(r);
            case T_CREATE -> files.create(r);
            case T_GETATTR -> attributes.getAttributes(r);
            case T_SETATTR -> attributes.setAttributes(r);
            case T_READDIR -> files.readDirectory(r);
            case T_READLINK -> attributes.readLink(r);
            case T_STATFS -> attributes.fileSystem(r);
            case T_FSYNC -> files.sync(r);
            case T_SYMLINK -> names.symbolicLink(r);
            case T_MKNOD -> names.makeNode(r);
            case T_MKDIR -> names.makeDirectory(r);
            case T_LINK -> names.link(r);
            case T_RENAME -> names.rename(r);
            case T_RENAMEAT -> names.renameAt(r);
            case T_UNLINKAT -> names.unlinkAt(r);
            case T_REMOVE -> names.remove(r);
            case T_LOCK -> locks.lock(r);
            case T_GETLOCK -> locks.test(r);
            default -> throw new ShareException(EOPNOTSUPP);
        }
    }

    private void clunk(int number) {
        if (session.lastFound.entry(fids.get(number).node) != null) {
            session.lastFound.forget(); // the number of its path may soon be another's
        }
        fids.clunk(number);
        if (fids.isEmpty()) {
            session.share.unmounted();
        }
    }

    private void version(NinePRequest r) {
        long wanted = Integer.toUnsignedLong(r.u32());
        boolean known = r.string().equals(VERSION);
        session.reset();
        int size = (int) Math.min(wanted, MAX_MESSAGE);
        if (size < MIN_MESSAGE) {
            throw new ShareException(EMSGSIZE);
        }
        session.messageSize = known ? size : 0;
        reply.u32(size).string(known ? VERSION : "unknown");
    }

    private void attach(NinePRequest r) {
        int number = r.u32();
        if (r.u32() != NO_FID) {
            throw new ShareException(EINVAL); // there is no authentication service
        }
        String ignoredName = r.string();
        String ignoredTree = r.string();
        int user = r.left() >= 4 ? r.u32() : NO_FID;
        fids.checkFree(number);
        try (Entry root = fids.folder.find("")) {
            reply.qid(root.status(), session.share.home());
        }
        fids.tree().keep(PathTree.ROOT);
        fids.put(number, PathTree.ROOT, user);
    }

    private void walk(NinePRequest r) {
        Fid from = fids.get(r.u32());
        int number = r.u32();
        int count = r.u16();
        if (count > MAX_WALK || from.flags >= 0 && count > 0) {
            throw new ShareException(EINVAL);
        }
        boolean same = number == from.number;
        if (!same) {
            fids.checkFree(number);
        }
        PathTree tree = fids.tree();
        int node = from.node;
        tree.keep(node);
        reply.u16(0);
        int done = 0;
        Entry entry = null;
        FileStatus status = null;
        try {
            for (; done < count; done++) {
                String name = r.string();
                if (name.equals(LinkOwners.FOLDER)) {
                    throw new ShareException(EINVAL);
                } else if (name.equals("..")) {
                    int parent = tree.parent(node);
                    tree.keep(parent);
                    tree.release(node);
                    node = parent;
                    close(entry);
                    entry = fids.find(node);
                } else {
                    entry = entry == null ? fids.find(node, name) : step(entry, name);
                    int child = tree.child(node, name);
                    tree.release(node);
                    node = child;
                }
                status = entry.status();
                reply.qid(status, session.share.home());
            }
            if (entry != null && status != null && !session.share.isOnOtherMount(status)) {
                session.lastFound.keep(node, entry, status);
                entry = null;
            }
        } catch (LinuxException | ShareException e) {
            // 9P: with some names found, the answer is how many; only the first is an error.
            if (done == 0) {
                tree.release(node);
                throw e;
            }
        } finally {
            close(entry);
        }
        if (done < count) {
            tree.release(node);
        } else {
            if (same) {
                tree.release(from.node);
            }
            fids.put(number, node, from.user);
        }
        reply.patch16(HEADER, done);
    }

    private static Entry step(Entry start, String name) {
        try {
            return start.find(name);
        } finally {
            start.close();
        }
    }

    private static void close(@Nullable Entry entry) {
        if (entry != null) {
            entry.close();
        }
    }

    // ---- snapshot

    int messageSize() {
        return session.messageSize;
    }

    /** What the client has. */
    List<FidState> state() {
        return fids.state();
    }

    List<RangeLock> locks() {
        return fids.ranges.all();
    }

    /** Forgets the client. */
    void reset() {
        session.reset();
    }

    /** Replaces what the client has; files that cannot be opened any more are stale. */
    void restore(int messageSize, List<FidState> states, List<RangeLock> held) {
        fids.restore(states);
        locks.restore(held);
        session.messageSize = messageSize;
    }
}
