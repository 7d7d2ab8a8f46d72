package io.queztl.guests.identity;

import io.queztl.api.spec.SharedRoot;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageFormat;
import io.queztl.store.snapshot.CloneSpec;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The disks that a persistent VM opens. Its description lacks a local root disk, and after a
 * rollback it names files that the VM no longer uses.
 */
public final class DisksInUse {
    private DisksInUse() {}

    /** Whether the runner adds a disk in a file before those of the description. */
    static boolean hasLocalRoot(VmSpec spec) {
        return CloneSpec.hasRootDisk(spec.guest()) && SharedRoot.of(spec) == null;
    }

    /**
     * Returns the disks in the machine's order, with absolute paths. A root disk exists only after
     * the first start.
     *
     * @param spec the VM's description
     */
    public static List<DiskConfig> of(Home home, StoredVm vm, VmSpec spec) throws IOException {
        RestoredState restored = RestoredState.of(vm.folder());
        List<DiskConfig> disks = new ArrayList<>();
        if (hasLocalRoot(spec)) {
            String persist = restored.exists() ? null : spec.guest().persistentDisk();
            Path root =
                    persist != null
                            ? RootDisk.persistentFile(persist, home)
                            : restored.exists()
                                    ? restored.rootDisk()
                                    : vm.folder().resolve("root.qcow2");
            disks.add(
                    new DiskConfig(
                            root.toString(),
                            ImageFormat.QCOW2,
                            false,
                            "",
                            false,
                            persist == null,
                            false));
        }
        Path base = vm.metadata().folder();
        for (DiskConfig disk : restored.withOverlays(spec).devices(DiskConfig.class)) {
            disks.add(
                    disk.format().remote()
                            ? disk
                            : disk.at(base.resolve(disk.location()).toString()));
        }
        return disks;
    }
}
