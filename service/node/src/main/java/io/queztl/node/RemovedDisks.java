package io.queztl.node;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.guests.oci.DiskCopy;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Moves the data of a removed disk out of its VM's folder, where no list would show it, and where
 * the VM's next migration or its deletion would delete it. A VM has such a disk after a migration,
 * or if it comes from a snapshot or backup.
 */
record RemovedDisks(Home home, StoredVm vm) {
    /**
     * @param after the VM without the device
     */
    void rescue(DevicePlan.Remove removal, VmSpec after) throws IOException {
        if (!(removal.device() instanceof DiskConfig disk)
                || after.devices(DiskConfig.class).stream()
                        .anyMatch(other -> other.location().equals(disk.location()))) {
            return;
        }
        if (RestoredState.of(vm.folder()).pinnedOverlay(disk) instanceof Path overlay) {
            if (!disk.readOnly() && Files.exists(overlay)) {
                rescueOverlay(overlay, disk, removal.mount());
            }
        } else if (!disk.format().remote()) {
            Path file = vm.metadata().folder().resolve(disk.location());
            if (file.startsWith(vm.folder().resolve("attached")) && Files.exists(file)) {
                Images.place(file, detached(disk, String.valueOf(file.getFileName())));
            }
        }
    }

    /** The private copy of a volume becomes a volume, and any other a raw image. */
    private void rescueOverlay(Path overlay, DiskConfig disk, @Nullable String mount)
            throws IOException {
        try (DiskImage source =
                Images.open(overlay, ImageFormat.QCOW2, new ImageOptions(true, true))) {
            if (mount == null) {
                Path work = VmStore.of(home).workFolder();
                try {
                    copy(source, work.resolve(VolumePaths.DISK));
                    Images.place(work.resolve(VolumePaths.DISK), detached(disk, VolumePaths.DISK));
                } finally {
                    FileTrees.deleteQuietly(work);
                }
            } else {
                createVolume(source, mount);
            }
        } catch (IOException e) {
            throw new IOException(
                    "the disk is removed, but its data stays in %s: %s"
                            .formatted(overlay, Reasons.of(e)),
                    e);
        }
        DurableFiles.delete(overlay);
    }

    private void createVolume(DiskImage source, String mount) throws IOException {
        VolumeStore volumes = VolumeStore.of(home);
        String stem = "%.56s".formatted(vm.title() + mount.replaceAll("[^\\w.]+", "-"));
        String name = stem;
        for (int number = 2; volumes.find(name) != null; number++) {
            name = stem + "-" + number;
        }
        VolumeInfo.Disk size = new VolumeInfo.Disk(VolumePaths.DISK, source.size());
        try (VolumeStore.Draft draft =
                volumes.draft(
                        new VolumeInfo(
                                name,
                                volumes.folder(name),
                                Instant.now(),
                                Map.of(),
                                null,
                                size,
                                false,
                                null))) {
            Path data = Files.createDirectory(draft.data());
            copy(source, data.resolve(VolumePaths.DISK));
            DurableFiles.syncFolder(data);
            draft.publish();
        }
    }

    private static void copy(DiskImage source, Path file) throws IOException {
        Images.createRaw(file, source.size());
        try (DiskImage target = Images.open(file, ImageFormat.RAW, ImageOptions.WRITABLE)) {
            DiskCopy.copy(source, target, _ -> {});
            target.flush();
        }
    }

    /** Returns a free path in the folder {@code detached}. */
    private Path detached(DiskConfig disk, String fallback) throws IOException {
        Path folder =
                DurableFiles.createFolders(
                        DataFolder.of(home).resolve("detached").resolve(vm.title()));
        String name = disk.serial().matches("\\w[\\w.-]*") ? disk.serial() : fallback;
        Path target = folder.resolve(name);
        for (int number = 2; Files.exists(target); number++) {
            target = folder.resolve(number + "-" + name);
        }
        return target;
    }
}
