package io.queztl.api.spec;

import io.queztl.images.disk.ImageFormat;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A root disk on RBD in a {@link VmSpec}: the first device, with a reserved serial number. The
 * guest of an image or of Debian boots from it instead of from an overlay in the VM's folder.
 */
public final class SharedRoot {
    private static final String SERIAL = "queztl-root";

    private SharedRoot() {}

    /** Returns a VM's root disk on RBD; null if it has none. */
    public static @Nullable DiskConfig of(VmSpec spec) {
        return (spec.guest() instanceof Guest.Image
                                || spec.guest() instanceof Guest.Debian
                                || spec.guest() instanceof Guest.Distro)
                        && !spec.devices().isEmpty()
                        && spec.devices().getFirst() instanceof DiskConfig disk
                        && is(disk)
                ? disk
                : null;
    }

    /** Whether a disk is such a root disk. */
    public static boolean is(DiskConfig disk) {
        return disk.format() == ImageFormat.RBD && disk.serial().equals(SERIAL);
    }

    /** Returns a spec with another root disk; null for a local one. */
    public static VmSpec with(VmSpec spec, @Nullable String location) {
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        if (of(spec) != null) {
            devices.removeFirst();
        }
        if (location != null) {
            devices.addFirst(
                    new DiskConfig(location, ImageFormat.RBD, false, SERIAL, false, false, false));
        }
        return spec.with(spec.name(), spec.guest(), devices);
    }
}
