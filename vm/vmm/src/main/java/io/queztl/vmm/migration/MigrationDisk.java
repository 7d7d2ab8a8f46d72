package io.queztl.vmm.migration;

import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.MigratableImage;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.DiskConfig;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A disk of a running VM, for choosing its {@link DiskTransfer}.
 *
 * @param backingFiles the nearest first; they may have been deleted since they were opened
 * @param backingFormat of the nearest one; null if there is none
 */
public record MigrationDisk(
        DiskConfig config,
        long size,
        List<Path> backingFiles,
        @Nullable ImageFormat backingFormat) {
    /** Lists the disks of a VM, in the order of its configuration. */
    public static List<MigrationDisk> of(VirtualMachine machine) {
        List<DiskConfig> configs = machine.migration().config().devices(DiskConfig.class);
        List<MigrationDisk> disks = new ArrayList<>();
        for (MigratableImage image : machine.migration().disks()) {
            disks.add(
                    new MigrationDisk(
                            configs.get(disks.size()),
                            image.size(),
                            image.backingFiles(),
                            image.backingFormat()));
        }
        return List.copyOf(disks);
    }

    /** The transfer to another host, if the caller chooses none. */
    public DiskTransfer usualTransfer() {
        if (config.readOnly()) {
            return DiskTransfer.NONE;
        }
        if (config.format().remote()) {
            return DiskTransfer.HAND_OVER;
        }
        return backingFiles.isEmpty() ? DiskTransfer.WHOLE : DiskTransfer.OVER_BASE;
    }
}
