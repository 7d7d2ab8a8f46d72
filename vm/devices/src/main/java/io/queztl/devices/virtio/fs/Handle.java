package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.ESTALE;

import io.queztl.devices.share.RangeLocks;
import io.queztl.devices.share.ShareException;
import io.queztl.linux.HostFolder.OpenFile;
import org.jspecify.annotations.Nullable;

/** A file or directory that the guest has open. */
final class Handle {
    final long number;
    final int node;

    /** The access mode of {@code open(2)}. */
    final int access;

    /** The type of its {@code flock} lock. */
    int flock = FuseLayout.F_UNLCK;

    /** The kind of its {@link Mappings mapping}. */
    int mapping = Mappings.NONE;

    /** How many changes the share had when the file was last seen to have no capabilities. */
    long withoutCapabilitiesAt = -1;

    /** Null if a restored VM could not open it again, or has lost a lock on it. */
    RangeLocks.@Nullable Target target;

    Handle(long number, int node, int access, RangeLocks.@Nullable Target target) {
        this.number = number;
        this.node = node;
        this.access = access;
        this.target = target;
    }

    /** The host's file with its number and name; ESTALE if there is none. */
    RangeLocks.Target target() {
        if (target == null) {
            throw new ShareException(ESTALE);
        }
        return target;
    }

    OpenFile file() {
        return target().file();
    }
}
