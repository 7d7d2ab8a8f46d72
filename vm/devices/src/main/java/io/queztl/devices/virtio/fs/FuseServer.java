package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.*;
import static io.queztl.devices.virtio.fs.FuseLayout.*;
import static io.queztl.devices.virtio.fs.FuseLayout.HANDLE_KILLPRIV_V2;

import io.queztl.devices.share.InputGate;
import io.queztl.devices.share.Share;
import io.queztl.devices.share.ShareException;
import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.MalformedRingException;
import io.queztl.devices.virtio.fs.VirtioFsState.Unlock;
import io.queztl.images.disk.ScatterList;
import io.queztl.linux.LinuxException;
import io.queztl.machine.memory.GuestMemory;
import org.jspecify.annotations.Nullable;

/**
 * A FUSE server for one guest and one {@link Share}; one thread at a time. The guest's kernel
 * checks permissions. Requests that are not here get ENOSYS, after which Linux does without them.
 */
final class FuseServer {
    /** What has become of a request, and what its reply must wait for. */
    enum Served {
        /** It is not served, since it is likely to take long. */
        NOT_YET,
        /** It waits to take or give up a lock, so its chain is not to be given back yet. */
        AWAITS_LOCK,
        /** It is the agent's, and waits for outdated files. */
        AWAITS_CHANGE,
        /** It is the agent's, a close or grants a delegation, and its reply waits for nothing. */
        URGENT,
        /** A refresh may need its reply, which waits only for leases. */
        DATA,
        /** Its reply may announce a change of the host, so it also waits for a refresh. */
        NEWS
    }

    private static final int FLAGS =
            ASYNC_READ
                    | POSIX_LOCKS
                    | BIG_WRITES
                    | DONT_MASK
                    | POSIX_ACL
                    | SETXATTR_EXT
                    | FLOCK_LOCKS
                    | AUTO_INVAL_DATA
                    | DO_READDIRPLUS
                    | READDIRPLUS_AUTO
                    | PARALLEL_DIROPS
                    | HAS_MAX_PAGES
                    | HANDLE_KILLPRIV_V2;

    /** Requests that the guest may have under way without waiting for them, such as read-ahead. */
    private static final int BACKGROUND = 64;

    final FuseReply reply = new FuseReply();
    final FuseLocks locks = new FuseLocks();
    final DeferredUnlocks unlocks;
    final OutdatedFiles outdated;
    final FuseRefresh refresh;
    final FolderWatch watch;
    volatile FuseSession session;

    /** Whether the guest has ever mounted the folder. */
    boolean mounted;

    private final Share share;
    private final GuestMemory memory;
    private final Leases leases;
    private final InputGate gate;
    private final FuseRequest request = new FuseRequest();

    /** The thread that has read the host's changes after its request, and now passes the gate. */
    private volatile @Nullable Thread polledBy;

    /** Whether the present request has ended by reading them. */
    private boolean polled;

    /**
     * @param wakeAgent runs when the agent's wait is to end; it must not wait itself
     */
    FuseServer(Share share, GuestMemory memory, InputGate gate, Runnable wakeAgent) {
        this.share = share;
        this.memory = memory;
        this.gate = gate;
        leases = new Leases(gate);
        unlocks = new DeferredUnlocks(gate);
        outdated = new OutdatedFiles(gate, wakeAgent);
        refresh = new FuseRefresh(outdated);
        watch = new FolderWatch(leases, outdated);
        session = new FuseSession(share, memory, reply, leases, watch, outdated, gate);
        gate.addCheck(() -> {
            if (polledBy != Thread.currentThread() && (leases.areInUse() || watch.hasFiles())) {
                watch.poll();
            }
        });
        gate.addRefresh(outdated);
        gate.addStores(
                () -> session.mappings.requestWriteBack(), () -> session.mappings.hasStores());
    }

    /**
     * Serves a request.
     *
     * @param queue the index of its queue among the request queues
     * @param list over guest RAM, for data
     * @throws MalformedRingException if the chain has no header, or no room for one
     */
    Served serve(int queue, DescriptorChain chain, ScatterList list) {
        begin(queue, chain);
        return finish(chain, list);
    }

    /** As {@link #serve}, but not for a request that is likely to wait. */
    Served serveShort(int queue, DescriptorChain chain, ScatterList list) {
        begin(queue, chain);
        return switch (request.opcode) {
            case INIT, DESTROY, FSYNC, FSYNCDIR, SYNCFS, FALLOCATE, SETLKW -> Served.NOT_YET;
            default -> finish(chain, list);
        };
    }

    /** Serves one of the {@link #unlocks}, which becomes {@code chain}. */
    Served resume(Unlock unlock, DescriptorChain chain, ScatterList list) {
        request.resume(unlock);
        unlock.chain().resume(chain, OUT_HEADER);
        return finish(chain, list);
    }

    /** The reply to the last request has passed the gate. */
    void gatePassed() {
        polledBy = null;
    }

    private void begin(int queue, DescriptorChain chain) {
        request.queue = queue;
        if (!request.begin(chain)) {
            throw new MalformedRingException("a request without a header");
        }
    }

    private Served finish(DescriptorChain chain, ScatterList list) {
        if (request.opcode == FORGET
                || request.opcode == BATCH_FORGET
                || request.opcode == INTERRUPT) {
            forget(chain);
            return Served.DATA;
        }
        if (chain.writable() < OUT_HEADER) {
            throw new MalformedRingException("a request without room for its reply");
        }
        reply.begin(request.unique);

        session.mappings.setAnnounced((request.unique & VirtioFs.PATCHED) != 0, session.handles);
        boolean agents = FuseRefresh.isAgents(request);
        boolean passed = false;
        polled = false;
        try {
            if (agents) {
                if (!refresh.serve(session, request, chain)) {
                    return Served.AWAITS_CHANGE;
                }
            } else if (unlocks.defer(session, request, chain)) {
                return Served.AWAITS_LOCK;
            } else if (request.opcode != SETLK && request.opcode != SETLKW) {
                passed = perform(session, request, chain, list);
            } else if (!locks.set(session, request, chain)) {
                return Served.AWAITS_LOCK;
            }
        } catch (ShareException e) {
            reply.error(e.errno());
            if (e.errno() == ESTALE && !agents) {
                session.delegations.suspend();
            }
        } catch (LinuxException e) {
            reply.error(e.errno());
        }
        reply.writeTo(chain);

        if (agents || passed) {
            return Served.URGENT;
        }
        if (polled) {
            polledBy = Thread.currentThread();
        }
        return switch (request.opcode) {
            case READ, WRITE, IOCTL, FLUSH, RELEASE, RELEASEDIR -> Served.DATA;
            // Their senders may hold the inode's lock, which the agent takes to write pages back.
            case SETATTR, GETXATTR, SETXATTR, REMOVEXATTR, FSYNC, FALLOCATE, LSEEK ->
                    session.isMappedForWriting(request.node) ? Served.DATA : Served.NEWS;
            default -> Served.NEWS;
        };
    }

    /** Serves the requests that have no reply. */
    private void forget(DescriptorChain chain) {
        if (request.opcode == BATCH_FORGET) {
            for (int i = 0; i < MAX_DATA / 16 && chain.readable() >= 16; i++) {
                session.forget(chain.read64(), chain.read64());
            }
        } else if (request.opcode == FORGET) {
            try {
                session.forget(request.node, request.u64());
            } catch (ShareException e) {
                throw new MalformedRingException("a FORGET without a count");
            }
        }
    }

    /** Returns whether the reply has passed the gate already, or need not. */
    private boolean perform(FuseSession s, FuseRequest r, DescriptorChain chain, ScatterList list) {
        if (locks.closeUnnoticed(s, r)) {
            return true;
        }
        if (!s.cache.beginRequest() && r.opcode == OPEN) {
            throw new ShareException(ESTALE); // Linux looks the whole path up again.
        }
        if (FuseReplay.serve(s, r)) {
            return false;
        }
        s.delegations.begin();
        boolean succeeded = false;
        share.notes().setWatched(s.nodes.has(r.node) && s.cache.isTracked(s.nodes.node(r.node)));
        try {
            dispatch(s, r, chain, list);
            succeeded = true;
        } finally {
            share.notes().setWatched(false);
            polled = watch.endRequest(succeeded);
        }
        return s.delegations.commit(reply);
    }

    private void dispatch(FuseSession s, FuseRequest r, DescriptorChain chain, ScatterList list) {
        switch (r.opcode) {
            case INIT -> init(r);
            case DESTROY -> {
                reset();
                share.unmounted();
            }
            case LOOKUP -> FuseNames.lookUp(s, s.nodes.node(r.node), r.name());
            case SYMLINK -> FuseNames.symbolicLink(s, r);
            case MKNOD -> FuseNames.makeNode(s, r);
            case MKDIR -> FuseNames.makeDirectory(s, r);
            case LINK -> FuseNames.link(s, r);
            case UNLINK, RMDIR -> FuseNames.remove(s, r, r.opcode == RMDIR);
            case RENAME, RENAME2 -> FuseNames.rename(s, r, r.opcode == RENAME2);
            case GETATTR -> FuseAttributes.get(s, r);
            case SETATTR -> FuseAttributes.set(s, r);
            case READLINK -> FuseAttributes.readLink(s, r);
            case GETXATTR -> FuseExtendedAttributes.get(s, r);
            case LISTXATTR -> FuseExtendedAttributes.list(s, r);
            case SETXATTR -> FuseExtendedAttributes.set(s, r);
            case REMOVEXATTR -> FuseExtendedAttributes.remove(s, r);
            case STATFS -> FuseAttributes.fileSystem(s, r);
            case OPEN, OPENDIR -> FuseFiles.open(s, r);
            case CREATE, TMPFILE -> FuseFiles.create(s, r, r.opcode == CREATE);
            case READ -> FuseFiles.read(s, r, chain, list);
            case WRITE -> FuseFiles.write(s, r, chain, list);
            case READDIR, READDIRPLUS -> FuseFiles.readDirectory(s, r, r.opcode == READDIRPLUS);
            case FSYNC, FSYNCDIR -> FuseFiles.sync(s, r);
            case FALLOCATE -> FuseFiles.allocate(s, r);
            case LSEEK -> FuseFiles.seek(s, r);
            case IOCTL -> FuseFiles.control(s, r);
            case SYNCFS -> s.unsynced.sync(s);
            case GETLK -> FuseLocks.test(s, r);
            case RELEASE, RELEASEDIR -> locks.release(s, r);
            default -> throw new ShareException(ENOSYS);
        }
    }

    private void init(FuseRequest r) {
        if (r.u32() != MAJOR || r.u32() < OLDEST_MINOR) {
            throw new ShareException(EPROTO);
        }
        int readAhead = r.u32();
        int offered = r.u32();
        boolean mapsDirect = (offered & INIT_EXT) != 0 && (r.u32() & DIRECT_IO_ALLOW_MMAP) != 0;
        mounted = true;
        reset();
        // A local folder is served by the vCPU that asks, so reading ahead would overlap nothing.
        session.flags = offered & (share.isLocal() ? FLAGS & ~ASYNC_READ : FLAGS);
        session.flags |= mapsDirect ? INIT_EXT : 0;
        if (watch.hasListener()) {
            session.cache.watchKnown();
        }
        reply.u32(MAJOR).u32(MINOR).u32(readAhead).u32(session.flags);
        reply.u16(BACKGROUND).u16(BACKGROUND * 3 / 4).u32(MAX_DATA);
        reply.u32(1); // times are exact to the nanosecond
        reply.u16(MAX_PAGES).u16(0).u32(mapsDirect ? DIRECT_IO_ALLOW_MMAP : 0).zeros(28);
    }

    /** Forgets the guest's nodes, and closes its files. Its waiters find their handles gone. */
    void reset() {
        session.close();
        session = new FuseSession(share, memory, reply, leases, watch, outdated, gate);
    }
}
