package io.queztl.devices.virtio.fs;

import io.queztl.devices.share.RangeLock;
import io.queztl.devices.virtio.HeldChain;
import io.queztl.devices.virtio.VirtioDeviceState;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A {@link VirtioFs} at rest; the files are not part of it.
 *
 * @param common what all VirtIO devices have
 * @param filling whether the guest is in the mount that fills the folder, or before its first
 *     mount: a warm start may have to fill a folder where the saved VM did not
 * @param nodes the files that the guest knows
 * @param files those that it has open
 * @param locks its {@code fcntl} locks
 * @param waiting its requests that wait for a lock, oldest first
 */
public record VirtioFsState(
        VirtioDeviceState common,
        boolean filling,
        List<Node> nodes,
        List<File> files,
        List<RangeLock> locks,
        List<Waiter> waiting) {
    /**
     * A file that the guest knows.
     *
     * @param path beneath the folder, a byte in each character; null if it was removed
     * @param type the host's S_IFMT bits
     * @param lookups how often the guest was given its ID
     */
    public record Node(int id, @Nullable String path, int type, int lookups) {}

    /**
     * An open file or directory.
     *
     * @param node the ID of its node; 0 if it cannot be opened again
     * @param access the access mode of {@code open(2)}
     * @param flock F_RDLCK, F_WRLCK or F_UNLCK, for its {@code flock} lock
     */
    public record File(long handle, int node, int access, int flock) {}

    /**
     * A request that waits for a lock.
     *
     * @param unique the guest's number of the request
     * @param flock whether it is for a {@code flock} lock, whose range and owner do not matter
     */
    public record Waiter(HeldChain chain, long unique, boolean flock, RangeLock lock) {}
}
