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

/** Disks that end with the run. */
final class EphemeralDisks {
    private EphemeralDisks() {}

    /**
     * The same devices with an overlay in place of each disk that is not to be written, and with
     * the disk for cloud-init behind the last one.
     *
     * @param seed null for no such disk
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
                    "the files of this run cannot be written: %s.".formatted(e.getMessage()),
                    e);
        }
        return all;
    }

    private static DiskConfig overlay(DiskConfig disk, Path file) {
        if (disk.format() == ImageFormat.NBD) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "the disk %s is an nbd export, which 'snapshot' is not for."
                            .formatted(disk.location()));
        }
        // An overlay follows what its base names; a base that names anything is refused first,
        // unless that was asked for.
        try {
            Images.open(disk.location(), disk.format(), new ImageOptions(true, disk.overlay()))
                    .close();
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    FileFailure.sentence(
                            "the disk %s cannot be opened".formatted(disk.location()), e),
                    e);
        }
        return disk.overlaid(RootDisk.overlay(Path.of(disk.location()), disk.format(), file));
    }
}
