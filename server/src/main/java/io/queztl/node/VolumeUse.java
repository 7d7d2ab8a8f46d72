package io.queztl.node;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.runner.ExitStatus;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;

/**
 * Which VMs use which volumes. A persistent VM uses those that its description names; every running
 * VM also holds a shared lock on each of its volumes.
 */
public final class VolumeUse {
    private static final String RUNNING = "a running VM";

    private final VolumeStore volumes;
    private final VmStore vms;

    /** The locks of one VM. */
    public record Locks(List<LockFile> held) implements AutoCloseable {
        @Override
        public void close() {
            for (LockFile lock : held) {
                lock.close();
            }
        }
    }

    private VolumeUse(VolumeStore volumes, VmStore vms) {
        this.volumes = volumes;
        this.vms = vms;
    }

    /** Those of the user of this environment. */
    public static VolumeUse of(Home home) {
        return new VolumeUse(VolumeStore.of(home), VmStore.of(home));
    }

    /**
     * Keeps the volumes of a VM from being deleted until the result is closed.
     *
     * @throws CommandException if one has been deleted
     */
    public static Locks lock(VmSpec spec) {
        Locks locks = new Locks(new ArrayList<>());
        try {
            for (ShareConfig share : spec.devices(ShareConfig.class)) {
                LockFile lock = VolumeStore.use(share.folder());
                if (lock != null) {
                    locks.held().add(lock);
                }
            }
            return locks;
        } catch (CommandException e) {
            locks.close();
            throw e;
        }
    }

    /** The names of the persistent VMs that use a volume, else a phrase for any other VM. */
    public List<String> by(VolumeInfo volume) {
        List<String> names = persistent(volume);
        return names.isEmpty() && volumes.isLocked(volume) ? List.of(RUNNING) : names;
    }

    private List<String> persistent(VolumeInfo volume) {
        List<String> names = new ArrayList<>();
        for (StoredVm vm : vms.unsorted()) {
            if (uses(vm, volume.name())) {
                names.add(vm.title());
            }
        }
        return names;
    }

    private static boolean uses(StoredVm vm, String volume) {
        String text;
        try {
            text = Files.readString(vm.description(), StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            return false; // deleted meanwhile, or damaged so that it can never start
        }
        if (!text.contains(volume)) {
            return false;
        }
        try {
            return VmSpecJson.read(vm.description()).devices(ShareConfig.class).stream()
                    .anyMatch(share -> volume.equals(VolumeStore.nameAround(share.folder())));
        } catch (CommandException e) {
            // A description that is cut off, or of a newer version, still protects what it names.
            return text.contains("/" + volume + "/_data");
        }
    }

    /**
     * Deletes a volume.
     *
     * @throws CommandException with {@link ExitStatus#REFUSED} if a VM uses it
     */
    public void remove(VolumeInfo volume) {
        List<String> names = persistent(volume);
        if (!names.isEmpty()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the volume '%s' is in use by %s; delete the VM first."
                            .formatted(volume.name(), String.join(", ", names)));
        }
        volumes.remove(volume);
    }
}
