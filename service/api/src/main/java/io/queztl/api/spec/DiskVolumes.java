package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.RbdName;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Disk volumes in a {@link VmSpec}. Each is a disk with a serial number of a reserved form. That
 * number is its key in {@link VmSpec#mounts}, and the guest finds the disk by it.
 */
public final class DiskVolumes {
    private static final String FILLED = "queztl-disk-";
    private static final String UNFILLED = "queztl-nocopy-";

    private static final String IMAGE = "queztl-volume-";

    private DiskVolumes() {}

    /** Returns the disk of a VM's volume with this index. */
    static DiskConfig device(Volume volume, String location, int index) {
        String serial = (volume.copy() ? FILLED : UNFILLED) + index;
        boolean shared = location.startsWith("rbd:");
        if (shared && !volume.writable()) {
            // Ceph cannot keep a writer away from an image that another VM only reads.
            throw CommandException.usage(
                    "--volume: a disk volume on RBD cannot be read-only; leave 'ro' out for %s."
                            .formatted(volume.path()));
        }
        return new DiskConfig(
                location,
                shared ? ImageFormat.RBD : ImageFormat.RAW,
                !volume.writable(),
                serial,
                false,
                false,
                false);
    }

    /**
     * Whether the guest mounts a disk as a volume. In a restored VM it is a private copy of one.
     */
    public static boolean isVolume(DiskConfig disk) {
        return disk.serial().startsWith(FILLED) || disk.serial().startsWith(UNFILLED);
    }

    /** Whether the guest copies its files at the mount point into the volume, if that is empty. */
    public static boolean isFilled(DiskConfig disk) {
        return !disk.readOnly() && disk.serial().startsWith(FILLED);
    }

    /** Returns the name of the volume whose file on this node a disk is; null if it is none. */
    public static @Nullable String localName(DiskConfig disk, Home home) {
        return localName(disk.location(), home);
    }

    /** Returns the name of the volume whose file on this node has a location, or null. */
    public static @Nullable String localName(String location, Home home) {
        return nameAround(location) instanceof String name
                        && VolumePaths.disk(home, name).toString().equals(location)
                ? name
                : null;
    }

    /** Returns the names of a VM's disk volumes that are files of this node. */
    public static List<String> localNames(VmSpec spec, Home home) {
        return spec.devices(DiskConfig.class).stream()
                .flatMap(disk -> Stream.ofNullable(localName(disk, home)))
                .toList();
    }

    /** Returns the name of the volume that a disk is; null if it is none. */
    public static @Nullable String name(DiskConfig disk, Home home) {
        if (disk.format() != ImageFormat.RBD) {
            return localName(disk, home);
        }
        String image = RbdName.parse(disk.location()).image();
        int end = image.lastIndexOf('-');
        return image.startsWith(IMAGE) && end > IMAGE.length()
                ? image.substring(IMAGE.length(), end)
                : null;
    }

    /**
     * Returns the name of a volume's RBD image.
     *
     * @param unique letters and digits that no earlier volume of this name had
     */
    public static String imageName(String volume, String unique) {
        return IMAGE + volume + "-" + unique;
    }

    /** Returns the name of the volume whose file, in any data folder, has a location; or null. */
    public static @Nullable String nameAround(String location) {
        if (!location.endsWith("/" + VolumePaths.DISK)) {
            return null;
        }
        try {
            return VolumePaths.nameAround(Path.of(location));
        } catch (InvalidPathException e) {
            return null; // opening the disk reports it
        }
    }

    /** Returns the names of a VM's folder and disk volumes, except those on RBD. */
    public static List<String> allLocalNames(VmSpec spec, Home home) {
        List<String> names = new ArrayList<>(localNames(spec, home));
        for (ShareConfig share : spec.devices(ShareConfig.class)) {
            if (VolumePaths.nameAround(share.folder()) instanceof String name
                    && VolumePaths.folder(home, name).equals(share.folder())) {
                names.add(name);
            }
        }
        return names;
    }
}
