package io.queztl.store.checkpoint;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.DiskUnits;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.UnlockedImage;
import io.queztl.linux.DataMap;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.BitSet;

/** Turns the stored units of a checkpoint or backup into a file again. */
public final class PartFile {
    private PartFile() {}

    /**
     * Creates a file that only its owner can read. Its folder and backing file must exist.
     *
     * @return what was written, for the caller to store if the file is raw and never changed
     */
    public static DataMap write(Checkpoint.Target target, DiskUnits units, Path file)
            throws IOException {
        if (target.backing() instanceof UnlockedImage.Backing backing) {
            Images.createOverlay(file, file.resolveSibling(backing.name()), backing.format());
            Images.rebase(file, backing.name());
        } else {
            Images.create(file, target.format(), units.size(), DiskUnits.UNIT, 3);
        }
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        if (target.kind() != Checkpoint.Kind.FILE) {
            Images.record(file, target.format());
        }
        try (DiskImage image = open(target, file)) {
            if (image.size() != units.size()) {
                image.resize(units.size());
            }
            return copy(units, image);
        }
    }

    /** Opens a file that {@link #write} has created, to change it. */
    public static DiskImage open(Checkpoint.Target target, Path file) throws IOException {
        return Images.open(
                file, target.format(), new ImageOptions(false, target.backing() != null));
    }

    private static DataMap copy(DiskUnits from, DiskImage to) throws IOException {
        DataMap written = new DataMap();
        byte[] buffer = new byte[DiskUnits.UNIT];
        BitSet units = from.units();
        for (int unit = units.nextSetBit(0); unit >= 0; unit = units.nextSetBit(unit + 1)) {
            long offset = (long) unit * DiskUnits.UNIT;
            long length = Math.min(DiskUnits.UNIT, from.size() - offset);
            if (from.read(unit, buffer)) {
                to.write(offset, MemorySegment.ofArray(buffer).asSlice(0, length));
                written.add(offset, length);
            } else {
                to.writeZeroes(offset, length, true);
            }
        }
        return written;
    }
}
