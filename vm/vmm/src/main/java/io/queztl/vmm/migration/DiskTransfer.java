package io.queztl.vmm.migration;

import io.queztl.images.disk.MigratableImage;
import org.jspecify.annotations.Nullable;

/** How a disk reaches the target. The names are part of the stream's format. */
public enum DiskTransfer {
    /** It is copied into an empty image. */
    WHOLE,
    /** It is copied into an empty overlay of the lowest file of its chain. */
    OVER_BASE,
    /** It is copied into an empty overlay of its immediate backing file. */
    OVER_BACKING,
    /** It is read-only, and the target opens the same content by itself. */
    NONE,
    /**
     * The source gives up the file, NBD export or RBD image before GO, and the target takes it
     * after GO.
     */
    HAND_OVER;

    /** What the target's image reads as before the copy; null if the disk is not copied. */
    MigratableImage.@Nullable Baseline baseline() {
        return switch (this) {
            case WHOLE -> MigratableImage.Baseline.ZEROES;
            case OVER_BASE -> MigratableImage.Baseline.BASE;
            case OVER_BACKING -> MigratableImage.Baseline.BACKING;
            case NONE, HAND_OVER -> null;
        };
    }
}
