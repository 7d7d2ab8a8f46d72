package io.queztl.runner.boot;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.guests.oci.RootDisk;
import io.queztl.guests.stock.CloudSeed;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.FileFailure;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Creates the disks that are deleted when the run ends. */
final class EphemeralDisks {
    private EphemeralDisks() {}

    /**
     * Returns the devices with an overlay in place of each disk that must stay unchanged, and with
     * the cloud-init disk after the last disk.
     *
     * @param seed null for no cloud-init disk
     */
    static List<DeviceConfig> complete(
            List<DeviceConfig> devices, @Nullable CloudSeed seed, TempFiles files) {
        List<DeviceConfig> all = new ArrayList<>();
        int last = -1;
        int overlays = 0;
        try {
            for (DeviceConfig device : devices) {
                if (device instanceof DiskConfig disk) {
                    last = all.size();
                    if (disk.snapshot()) {
                        Path file = files.folder().resolve("overlay" + overlays++ + ".qcow2");
                        all.add(overlay(disk, file));
                        continue;
                    }
                }
                all.add(device);
            }
            if (seed != null) {
                Path file = files.folder().resolve("seed.iso");
                seed.write(file);
                all.add(
                        last + 1,
                        new DiskConfig(
                                file.toString(), ImageFormat.RAW, true, "", false, false, false));
            }
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot write the temporary disks of this run: %s.".formatted(e.getMessage()),
                    e);
        }
        return all;
    }

    private static DiskConfig overlay(DiskConfig disk, Path file) {
        if (disk.format() == ImageFormat.NBD) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "cannot use 'snapshot' with disk %s, which is an NBD export; omit it."
                            .formatted(disk.location()));
        }
        // An overlay follows the backing files of its base, so a base that names any is refused
        // first, unless the user allowed that.
        try {
            Images.open(disk.location(), disk.format(), new ImageOptions(true, disk.overlay()))
                    .close();
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    FileFailure.message("cannot open disk %s".formatted(disk.location()), e),
                    e);
        }
        return disk.overlaid(RootDisk.overlay(Path.of(disk.location()), disk.format(), file));
    }
}
