package io.queztl.runner.migration;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.guests.distro.DistroSeed;
import io.queztl.guests.stock.CloudSeed;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Rewrites the paths in the spec of a migrating machine. */
final class TargetSpec {
    private TargetSpec() {}

    /** Returns what a machine has booted, also if it was restored or has migrated since. */
    static Guest booted(VmSpec spec) {
        return spec.guest() instanceof Guest.Saved saved ? saved.origin() : spec.guest();
    }

    /** Returns a guest's cloud-init disk, or null. */
    static @Nullable CloudSeed cloudSeed(Guest guest) {
        return switch (guest) {
            case Guest.Distro distro -> DistroSeed.of(distro);
            case Guest.Disk disk -> CloudSeed.of(disk.cloudInit());
            case Guest.Firmware firmware -> CloudSeed.of(firmware.cloudInit());
            default -> null;
        };
    }

    static boolean hasOwnRom(Guest.Firmware firmware) {
        return !List.of("seabios", "ovmf").contains(firmware.firmware());
    }

    /** Returns a disk in another file. */
    static DiskConfig at(DiskConfig disk, Path file) {
        return new DiskConfig(
                file.toString(),
                disk.format(),
                disk.readOnly(),
                disk.serial(),
                disk.writeThrough(),
                disk.overlay(),
                false,
                disk.cdrom());
    }

    /** Returns a spec with other disks, in order. */
    static VmSpec withDisks(VmSpec spec, List<DiskConfig> disks) {
        Iterator<DiskConfig> next = disks.iterator();
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        devices.replaceAll(device -> device instanceof DiskConfig ? next.next() : device);
        return spec.with(spec.name(), spec.guest(), devices);
    }

    /** Returns a spec in which each file and folder of the host is replaced. */
    static VmSpec mapped(VmSpec spec, UnaryOperator<Path> map) {
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        devices.replaceAll(device ->
                switch (device) {
                    case DiskConfig disk when !disk.format().remote() ->
                            at(disk, map.apply(Path.of(disk.location())));
                    case ShareConfig share -> share.at(map.apply(share.folder()));
                    default -> device;
                });
        return spec.with(spec.name(), mapped(spec.guest(), map), devices);
    }

    private static Guest mapped(Guest guest, UnaryOperator<Path> map) {
        return switch (guest) {
            case Guest.Saved saved ->
                    new Guest.Saved(
                            map.apply(saved.snapshot()),
                            mapped(saved.origin(), map),
                            saved.piped(),
                            null);
            case Guest.Kernel files ->
                    new Guest.Kernel(
                            mapped(files.kernel(), map),
                            mapped(files.initrd(), map),
                            files.exec(),
                            files.linux());
            case Guest.Firmware firmware ->
                    new Guest.Firmware(
                            hasOwnRom(firmware)
                                    ? map.apply(Path.of(firmware.firmware())).toString()
                                    : firmware.firmware(),
                            mapped(firmware.variables(), map),
                            firmware.debug(),
                            firmware.cloudInit());
            default -> guest;
        };
    }

    private static @Nullable Path mapped(@Nullable Path file, UnaryOperator<Path> map) {
        return file == null ? null : map.apply(file);
    }
}
