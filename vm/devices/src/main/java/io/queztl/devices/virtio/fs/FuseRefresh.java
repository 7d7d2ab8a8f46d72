package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.EBUSY;
import static io.queztl.devices.share.Errno.ENOENT;
import static io.queztl.devices.virtio.fs.FuseLayout.*;

import io.queztl.devices.share.ShareException;
import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.HeldChain;
import io.queztl.devices.virtio.fs.VirtioFsState.Held;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import io.queztl.machine.memory.GuestMemory;
import org.jspecify.annotations.Nullable;

/**
 * The requests by which the agent refreshes {@link OutdatedFiles} ({@code
 * docs/inside/share-cache.md}). A reserved group ID marks them.
 *
 * <p>The agent opens a name in a directory that only it can see, again and again. The lookup finds
 * the next outdated file, which gives the guest's inode its length, and the open drops its pages.
 * If there is none, the lookup waits. It then ends with ENOENT, since Linux ignores attributes that
 * it has requested before the inode's last change.
 */
final class FuseRefresh {
    static final int GROUP = FuseReplay.BEFORE_RMDIR + 1;

    /** The ID of the agent's directory; those of {@link Nodes} have 31 bits. */
    static final long DIRECTORY_ID = 1L << 32;

    /** The handle of the agent's files; those of {@link Handles} begin with 1. */
    private static final long HANDLE = 0;

    /** The name for which an agent waits if it knows {@link FuseRecall}. */
    static final String RECALLING_NAME = "next-or-recall";

    private static final long FOREVER_SECONDS = Integer.MAX_VALUE;

    /** A wait ends after this time, in case it has a signal that {@link PendingSignal} misses. */
    private static final long LONGEST_WAIT_NANOS = 30_000_000_000L;

    private final OutdatedFiles outdated;
    private volatile @Nullable Held waiter;
    private long waitingSince;

    FuseRefresh(OutdatedFiles outdated) {
        this.outdated = outdated;
    }

    /** Whether a request is the agent's. RELEASE has no credentials. */
    static boolean isAgents(FuseRequest r) {
        return switch (r.opcode) {
            case LOOKUP, GETATTR, GETXATTR -> r.group == GROUP || r.group == FuseRecall.GROUP;
            case OPEN -> r.group == GROUP;
            case FLUSH, RELEASE -> r.beginsWith(HANDLE);
            default -> false;
        };
    }

    /** Serves a request of the agent; returns false if it waits. */
    boolean serve(FuseSession s, FuseRequest r, DescriptorChain chain) {
        if (r.group == FuseRecall.GROUP) {
            s.recall.serve(s, r);
            return true;
        }
        switch (r.opcode) {
            case LOOKUP -> {
                if (r.node == DIRECTORY_ID) {
                    return next(s, r, chain);
                }
                outdated.setAgent(true);
                s.reply.u64(DIRECTORY_ID).zeros(16).u64(FOREVER_SECONDS).zeros(8);
                replyDirectory(s.reply);
            }
            case GETATTR -> {
                if (r.node == DIRECTORY_ID) {
                    replyDirectory(s.reply.u64(FOREVER_SECONDS).zeros(8));
                } else {
                    FuseAttributes.get(s, s.nodes.node(r.node));
                }
            }
            case GETXATTR -> FuseExtendedAttributes.get(s, r);
            case OPEN -> {
                // Only a close with FLUSH waits for the pages that are being written back.
                s.reply.u64(HANDLE).u32(s.mappings.takeRequest((int) r.node) ? 0 : NO_FLUSH).u32(0);
            }
            default -> {}
        }
        return true;
    }

    /** Replies with a {@code fuse_attr} that has only a number, a mode and one link. */
    private static void replyDirectory(FuseReply reply) {
        reply.u64(-1).zeros(52).u32(FileStatus.DIRECTORY | 0700).u32(1).zeros(20);
    }

    private boolean next(FuseSession s, FuseRequest r, DescriptorChain chain) {
        if (waiter != null) {
            throw new ShareException(EBUSY); // There is another agent.
        }
        s.delegations.setRecallable(r.name().equals(RECALLING_NAME));
        s.recall.finish(s);
        if (outdated.takeManyRecalls()) {
            throw new ShareException(FuseRecall.DROP_UNUSED);
        }
        int id = outdated.next();
        if (id < 0) {
            throw new ShareException(s.recall.begin(s, -id) ? FuseRecall.RECALL : ENOENT);
        }
        if (id == 0) {
            waiter = new Held(HeldChain.aside(chain, OUT_HEADER), r.queue, r.unique, 0);
            waitingSince = System.nanoTime();
            return false;
        }
        try {
            int node = s.nodes.node(id);
            OpenFile file = s.openFiles.toRefresh(id);
            FileStatus status = file.status();
            s.tree.keep(node);
            s.reply.u64(s.nodes.lookedUp(node, status.type())).zeros(32);
            s.replyStatus(node, file, status, false);
            return true;
        } catch (ShareException | LinuxException e) {
            throw new ShareException(ENOENT); // The agent goes on with the next.
        }
    }

    /** The lookup that waits, or null. Any thread may call. */
    @Nullable Held waiter() {
        return waiter;
    }

    /** Ends the wait of a lookup in a queue if that is due, and returns it; else null. */
    @Nullable Held takeDue(int queue, GuestMemory memory) {
        Held held = waiter;
        if (held == null || held.queue() != queue) {
            return null;
        }
        if (PendingSignal.isNoted(memory, held.chain())) {
            outdated.setAgent(false);
        } else if (!outdated.isRequested()
                && System.nanoTime() - waitingSince < LONGEST_WAIT_NANOS) {
            return null;
        }
        waiter = null;
        return held;
    }

    /** Replaces the lookup that waits, at a reset or a restore. */
    void setWaiter(@Nullable Held held) {
        waiter = held;
        waitingSince = System.nanoTime();
        outdated.setAgent(held != null);
    }
}
