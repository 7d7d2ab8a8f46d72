package io.queztl.node;

import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.linux.Log;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import io.queztl.vmm.config.DiskConfig;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Names the VM that keeps another from opening a disk volume. A runner knows only the file. */
public final class VolumeHolders {
    private VolumeHolders() {}

    /**
     * Returns the error for a VM that has failed to open its disks: one that names the holder of a
     * volume if there is one, and else the failure.
     *
     * @param id null for a transient VM
     */
    public static RuntimeException explain(
            Home home, @Nullable String id, List<DiskConfig> disks, RuntimeException failure) {
        return conflict(home, id, disks) instanceof String message
                ? new CommandException(ErrorCode.CONFLICT, message, failure)
                : failure;
    }

    /** Refuses a disk volume that another VM holds now. */
    static void requireFree(Home home, String id, DiskConfig disk) {
        if (conflict(home, id, List.of(disk)) instanceof String message) {
            throw new CommandException(ErrorCode.CONFLICT, message);
        }
    }

    private static @Nullable String conflict(
            Home home, @Nullable String id, List<DiskConfig> disks) {
        try {
            for (DiskConfig disk : disks) {
                if (DiskVolumes.localName(disk, home) instanceof String volume
                        && holder(home, id, volume, disk) instanceof String vm) {
                    return "disk volume '%s' is in use by VM '%s'; stop that VM, or remove the volume from it."
                            .formatted(volume, vm);
                }
            }
        } catch (CommandException e) {
            Log.debug(VolumeHolders.class, "the search for a volume's holder", e);
        }
        return null;
    }

    private static @Nullable String holder(
            Home home, @Nullable String id, String volume, DiskConfig wanted) {
        for (StoredVm other :
                new VolumeUsers(home, VmStore.of(home), VolumeStore.of(home)).of(volume)) {
            if (!other.id().equals(id) && other.running()) {
                VmSpec spec = VmSpecJson.read(other.description(), home);
                for (DiskConfig held : spec.devices(DiskConfig.class)) {
                    if (held.location().equals(wanted.location())
                            && !(held.readOnly() && wanted.readOnly())) {
                        return other.title();
                    }
                }
            }
        }
        return null;
    }
}
