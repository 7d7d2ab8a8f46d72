package io.queztl.images.disk;

import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads an image without locking it, so that a long read does not keep a VM from starting. What was
 * read is valid only if the caller finds afterwards that the file has not changed.
 */
public final class UnlockedImage implements DiskUnits {
    private final MigratableImage image;
    private final MigratableImage.Baseline baseline;

    /**
     * Opens a raw or qcow2 file.
     *
     * @param backing whether a backing file is followed
     * @param baseline the units that may differ from this are selected
     */
    public UnlockedImage(
            Path path, ImageFormat format, boolean backing, MigratableImage.Baseline baseline)
            throws IOException {
        this.baseline = baseline;
        ImageOptions options = new ImageOptions(true, backing);
        image =
                MigratableImage.open(() ->
                        format == ImageFormat.QCOW2
                                ? Qcow2Image.open(ImageFile.unlocked(path), options, 0)
                                : RawImage.open(ImageFile.unlocked(path), options));
    }

    /** Selects all data of an image that is open for reading, and closes it in the end. */
    public UnlockedImage(DiskImage opened) throws IOException {
        baseline = MigratableImage.Baseline.ZEROES;
        image = MigratableImage.open(() -> opened);
    }

    /** The backing file of an overlay, as its header names it. */
    public record Backing(String name, ImageFormat format) {}

    /** Returns the backing file of a qcow2 file, which may be in use; null if it has none. */
    public static @Nullable Backing backing(Path path) throws IOException {
        try (ImageFile file = ImageFile.unlocked(path)) {
            Qcow2Header header = Qcow2Header.read(file);
            return header.backing() instanceof String name
                    ? new Backing(
                            name,
                            Objects.requireNonNullElse(
                                    ImageFormat.ofBacking(header.backingFormat()),
                                    ImageFormat.QCOW2))
                    : null;
        }
    }

    @Override
    public long size() {
        return image.size();
    }

    @Override
    public BitSet units() throws IOException {
        return image.differingUnits(baseline);
    }

    @Override
    public boolean read(int unit, byte[] target) throws IOException {
        return DiskUnits.read(image, image.size(), unit, target);
    }

    @Override
    public void close() throws IOException {
        image.close();
    }
}
