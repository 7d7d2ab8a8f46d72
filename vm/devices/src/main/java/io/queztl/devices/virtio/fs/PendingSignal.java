package io.queztl.devices.virtio.fs;

import static io.queztl.devices.virtio.fs.FuseLayout.IN_HEADER;

import io.queztl.devices.virtio.HeldChain;
import io.queztl.machine.memory.GuestMemory;

/**
 * Finds out whether the guest's process that waits for a lock has received a signal.
 *
 * <p>Linux's virtio-fs driver sends no INTERRUPT request, and waits for the reply even after
 * SIGKILL. The reply EINTR ends the wait, but is only right if a signal is pending. The driver
 * notes that in the flags of its {@code struct fuse_req} ({@code fs/fuse/fuse_i.h}), and gives the
 * device the two headers in place, right behind those flags:
 *
 * <pre>
 *   ... flags[8] request header[40] reply header[16] ...
 * </pre>
 *
 * With any other layout or flags, nothing is found, and the wait ends only with the lock.
 */
final class PendingSignal {
    private static final long IS_REPLY = 1, WAITING = 1 << 3, INTERRUPTED = 1 << 5, SENT = 1 << 8;

    /** The flags up to FR_FINISHED, which have kept their places since Linux 4.2. */
    private static final long KNOWN = (1 << 10) - 1;

    private PendingSignal() {}

    static boolean isNoted(GuestMemory memory, HeldChain chain) {
        long address = chain.request() - Long.BYTES;
        if (chain.reply() != chain.request() + IN_HEADER || !memory.isRam(address, Long.BYTES)) {
            return false;
        }
        long flags = memory.read64(address);
        return (flags & KNOWN) == (IS_REPLY | WAITING | INTERRUPTED | SENT);
    }
}
