package io.queztl.devices.virtio.fs;

import io.queztl.devices.share.RangeLock;
import io.queztl.devices.virtio.HeldChain;
import io.queztl.devices.virtio.VirtioDeviceState;
import io.queztl.machine.state.Bytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A {@link VirtioFs} at rest; of the files, only deleted ones are part of it.
 *
 * @param common what all VirtIO devices have
 * @param filling whether the guest is in the mount that fills the folder, or before its first
 *     mount: a warm start may have to fill a folder where the saved VM did not
 * @param nodes the files that the guest knows
 * @param files those that it has open
 * @param locks its {@code fcntl} locks
 * @param waiting its requests that wait for a lock, oldest first
 * @param folder the identity of the shared folder; null in the state of an earlier version
 * @param deleted the files that it has open, and that have no name any more
 * @param leased whether it may use cached names and attributes without asking
 * @param flags those of the reply to INIT; 0 in the state of an earlier version
 * @param agent its agent's request that waits for outdated files, or null
 * @param withheld its requests whose replies wait for that agent, oldest first
 * @param delegations null in the state of an earlier version
 * @param unlocks its requests that give up a lock and wait for that agent, oldest first; or null
 */
public record VirtioFsState(
        VirtioDeviceState common,
        boolean filling,
        List<Node> nodes,
        List<File> files,
        List<RangeLock> locks,
        List<Waiter> waiting,
        @Nullable Folder folder,
        @Nullable List<Deleted> deleted,
        boolean leased,
        int flags,
        @Nullable Held agent,
        @Nullable List<Held> withheld,
        @Nullable List<Delegation> delegations,
        @Nullable List<Unlock> unlocks) {
    /**
     * A request that is yet to be served.
     *
     * @param queue the index of its queue among the request queues
     * @param unique the guest's number of the request
     * @param arguments what follows its header, a byte in each character
     */
    public record Unlock(HeldChain chain, int queue, long unique, int opcode, String arguments) {}

    /**
     * A name that the guest may use without asking, with the node IDs of its file and its
     * directory.
     */
    public record Delegation(int node, int directory, String name) {}

    /**
     * A request whose chain is not given back yet.
     *
     * @param queue the index of its queue among the request queues
     * @param unique the guest's number of the request, if it has no reply yet
     * @param written the bytes of its reply, if it has one
     */
    public record Held(HeldChain chain, int queue, long unique, long written) {}

    /** The {@link io.queztl.devices.share.FileId} of the shared folder; a copy has another. */
    public record Folder(long inode, int birth) {}

    /**
     * A file that exists only because the guest has it open.
     *
     * @param node the ID of its node
     * @param mode its permissions as the guest sees them
     * @param modified the time in seconds
     */
    public record Deleted(
            int node,
            int mode,
            int user,
            int group,
            long modified,
            int modifiedNanos,
            Bytes data) {}

    /**
     * A file that the guest knows.
     *
     * @param path beneath the folder, a byte in each character; null if it was removed
     * @param type the host's S_IFMT bits
     * @param lookups how often the guest was given its ID
     * @param inode with {@code birth}, its {@link io.queztl.devices.share.FileId}; 0 if unknown
     */
    public record Node(
            int id, @Nullable String path, int type, int lookups, long inode, int birth) {}

    /**
     * An open file or directory.
     *
     * @param node the ID of its node; 0 if it cannot be opened again
     * @param access the access mode of {@code open(2)}
     * @param flock F_RDLCK, F_WRLCK or F_UNLCK, for its {@code flock} lock
     * @param size the length of a regular file
     * @param mapping 1 if it has a shared mapping, and 2 if that is writable; else 0
     */
    public record File(long handle, int node, int access, int flock, long size, int mapping) {}

    /**
     * A request that waits for a lock.
     *
     * @param unique the guest's number of the request
     * @param flock whether it is for a {@code flock} lock, whose range and owner do not matter
     * @param queue the index of its queue among the request queues
     */
    public record Waiter(HeldChain chain, long unique, boolean flock, RangeLock lock, int queue) {}
}
