package io.queztl.vmm.migration;

import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.MigratableImage;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A disk as the source announces it. The component names are part of the stream's format.
 *
 * @param size in bytes
 * @param format of the source's image
 * @param overlay whether the source's image has a backing file
 * @param allocationUnit see {@link DiskImage#allocationUnit}
 * @param discards see {@link DiskImage#discards}
 */
public record OfferedDisk(
        DiskTransfer transfer,
        long size,
        ImageFormat format,
        boolean readOnly,
        boolean overlay,
        int allocationUnit,
        boolean discards) {
    /** Checks what may come from the network. */
    public OfferedDisk {
        Objects.requireNonNull(transfer, "transfer");
        Objects.requireNonNull(format, "format");
        if (size < 0 || transfer.baseline() != null && size > MigratableImage.MAX_BYTES) {
            throw new IllegalArgumentException(
                    "a disk of %d bytes cannot be copied; the limit is %d TiB"
                            .formatted(size, MigratableImage.MAX_BYTES >> 40));
        }
    }

    /**
     * Creates the empty image that the disk is copied into; the file must not exist.
     *
     * @param fileFormat of the new file; an overlay is always qcow2
     * @param base what the new file is an overlay of; null for none
     */
    public void create(
            Path file,
            ImageFormat fileFormat,
            @Nullable Path base,
            @Nullable ImageFormat baseFormat)
            throws IOException {
        if (base == null) {
            Images.create(file, fileFormat, size, MigratableImage.UNIT, 3);
        } else {
            Images.createOverlay(file, base, Objects.requireNonNull(baseFormat));
        }
    }

    MigratableImage.Geometry geometry() {
        return new MigratableImage.Geometry(size, format, readOnly, allocationUnit, discards);
    }
}
