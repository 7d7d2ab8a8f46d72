package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.ESTALE;
import static io.queztl.devices.virtio.fs.FuseLayout.GETATTR;
import static io.queztl.devices.virtio.fs.FuseLayout.GETXATTR;

import io.queztl.devices.share.ShareException;
import io.queztl.devices.virtio.fs.VirtioFsState.Delegation;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.LinuxException;
import org.jspecify.annotations.Nullable;

/**
 * The requests by which the agent ends one of the {@link Delegations}. A reserved group ID marks
 * them.
 *
 * <p>The agent reads the file's directory and name as an extended attribute, and asks for that
 * file's status. The reply ESTALE makes Linux look the name up again, and the lookup finds the same
 * node, valid for no time. None of this takes the directory's lock, which a withheld reply may
 * hold.
 */
final class FuseRecall {
    static final int GROUP = FuseRefresh.GROUP + 1;

    /**
     * Errors of the agent's wait: it is to recall a file, or to drop all names that are not in use.
     */
    static final int RECALL = 78, DROP_UNUSED = 75;

    /** The one error of a lookup after which Linux keeps the name as it is. */
    private static final int ENOMEM = 12;

    private @Nullable Delegation current;

    /** The node ID that the guest has for the current name; 0 if it has none that is valid. */
    private long cached;

    /** Begins the recall of a node ID; false if it has no delegation any more. */
    boolean begin(FuseSession s, int id) {
        current = s.delegations.get(id);
        cached = 0;
        return current != null;
    }

    /** The agent has returned. */
    void finish(FuseSession s) {
        if (current != null) {
            s.delegations.recalled(current.node(), cached != 0);
            current = null;
        }
    }

    void serve(FuseSession s, FuseRequest r) {
        switch (r.opcode) {
            case GETXATTR -> {
                if (r.node != FuseRefresh.DIRECTORY_ID) {
                    FuseExtendedAttributes.get(s, r);
                } else if (current != null) {
                    s.reply.u32(current.directory()).text(current.name()).zeros(1);
                }
            }
            case GETATTR -> {
                int node = s.nodes.node(r.node);
                if (s.nodes.type(node) != FileStatus.DIRECTORY) {
                    cached = r.node;
                    throw new ShareException(ESTALE);
                }
                FuseAttributes.get(s, node);
            }
            default -> lookUp(s);
        }
    }

    private void lookUp(FuseSession s) {
        if (cached == 0) {
            throw new ShareException(ENOMEM);
        }
        int node = s.nodes.node(cached);
        s.tree.keep(node);
        s.reply.u64(s.nodes.lookedUp(node, s.nodes.type(node))).zeros(32);
        try (Entry file = s.find(node)) {
            s.replyStatus(node, file, file.status(), false);
        } catch (ShareException | LinuxException e) {
            byte[] last = s.delegations.attributes((int) cached);
            if (last.length > 0) {
                s.reply.bytes(last);
            } else {
                s.reply.zeros(60).u32(s.nodes.type(node)).u32(1).zeros(20);
            }
        }
    }
}
