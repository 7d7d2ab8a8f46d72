package io.queztl.store.volume;

import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.LockFile;
import io.queztl.vmm.config.ShareConfig;
import java.util.ArrayList;
import java.util.List;

/** The shared locks by which a running VM protects its volumes from deletion. */
public final class VolumeLocks implements AutoCloseable {
    private final List<LockFile> held = new ArrayList<>();

    private VolumeLocks() {}

    /**
     * Locks the volumes of a VM until the result is closed.
     *
     * @throws CommandException if one of them has been deleted
     */
    public static VolumeLocks acquire(VmSpec spec) {
        VolumeLocks locks = new VolumeLocks();
        try {
            for (ShareConfig share : spec.devices(ShareConfig.class)) {
                LockFile lock = VolumeStore.use(share.folder());
                if (lock != null) {
                    locks.held.add(lock);
                }
            }
            return locks;
        } catch (CommandException e) {
            locks.close();
            throw e;
        }
    }

    @Override
    public void close() {
        for (LockFile lock : held) {
            lock.close();
        }
    }
}
