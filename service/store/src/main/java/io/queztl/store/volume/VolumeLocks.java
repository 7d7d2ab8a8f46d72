package io.queztl.store.volume;

import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.images.disk.ImageFormat;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The shared locks by which a running VM protects its volumes from deletion. */
public final class VolumeLocks implements AutoCloseable {
    private final Map<Path, LockFile> held = new HashMap<>();

    private VolumeLocks() {}

    /**
     * Locks the volumes of a VM until the result is closed.
     *
     * @param resumed whether the VM resumes a snapshot, and so has copies of its disk volumes
     * @throws CommandException if one of them has been deleted
     */
    public static VolumeLocks acquire(VmSpec spec, Home home, boolean resumed) {
        VolumeLocks locks = new VolumeLocks();
        try {
            for (ShareConfig share : spec.devices(ShareConfig.class)) {
                locks.use(share.folder());
            }
            for (DiskConfig disk :
                    resumed ? List.<DiskConfig>of() : spec.devices(DiskConfig.class)) {
                // A volume on RBD works without its entry on this node.
                if (DiskVolumes.name(disk, home) instanceof String name
                        && (disk.format() != ImageFormat.RBD
                                || VolumeStore.of(home).isMirrored(name))) {
                    locks.use(VolumePaths.folder(home, name));
                }
            }
            return locks;
        } catch (CommandException e) {
            locks.close();
            throw e;
        }
    }

    private void use(Path folder) {
        if (!held.containsKey(folder) && VolumeStore.use(folder) instanceof LockFile lock) {
            held.put(folder, lock);
        }
    }

    /** Unlocks the volume of a disk that has been detached. */
    public synchronized void release(DiskConfig disk, Home home) {
        if (DiskVolumes.name(disk, home) instanceof String name
                && held.remove(VolumePaths.folder(home, name)) instanceof LockFile lock) {
            lock.close();
        }
    }

    @Override
    public synchronized void close() {
        for (LockFile lock : held.values()) {
            lock.close();
        }
        held.clear();
    }
}
