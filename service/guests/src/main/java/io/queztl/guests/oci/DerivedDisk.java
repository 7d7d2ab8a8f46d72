package io.queztl.guests.oci;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.OverlayChanges;
import io.queztl.images.ext4.Ext4Growth;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.nio.file.Path;

/**
 * The disk of a large image that was built or committed: a small overlay, and beside it a link to
 * the disk of the image that it began as ({@code docs/formats/image-store.md}). A VM's disk begins
 * as a copy of the overlay.
 */
final class DerivedDisk {
    /** The overlay's name, also in the folder of a VM. */
    static final String OVERLAY = "changes.v1.qcow2";

    static final String BASE = "base";

    /** Each container copies the overlay, so more changes than this get a base of their own. */
    private static final long MOST_BYTES = 32 << 20;

    private DerivedDisk() {}

    /** Whether the disk of an image is such an overlay. */
    static boolean is(Path disk) {
        return disk.endsWith(OVERLAY);
    }

    /** Returns the raw file of any image's disk. */
    static Path base(Path disk) {
        return is(disk) ? disk.resolveSibling(BASE) : disk;
    }

    static DiskImage open(DiskConfig disk) throws IOException {
        return Images.open(disk.location(), disk.format(), new ImageOptions(true, disk.overlay()));
    }

    /** Stores the content of a disk as two new files in one folder. */
    static void write(DiskImage source, Path overlay, Path base) throws IOException {
        OverlayChanges changes = OverlayChanges.of(source, MOST_BYTES);
        if (changes == null) {
            DiskCopy.toRaw(source, base);
        } else {
            RootDisk.link(changes.base(), base);
        }
        Images.createOverlay(overlay, base, ImageFormat.RAW);
        if (changes != null) {
            try (DiskImage target =
                    Images.open(overlay, ImageFormat.QCOW2, new ImageOptions(false, true))) {
                changes.writeTo(target);
            }
        }
        Images.rebase(overlay, String.valueOf(base.getFileName()));
    }

    /**
     * Whether an image's disk has about this size, or can grow to it. A file system cannot shrink.
     */
    static boolean fits(ImageStore.Image image, long bytes) throws IOException {
        try (DiskImage disk = open(image.diskConfig())) {
            return Math.abs(disk.size() - bytes) <= bytes / 16
                    || disk.size() < bytes && Ext4Growth.isUnmounted(disk);
        }
    }
}
