package io.queztl.guests.oci;

import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Room on the host's disk for images: asked for before, and blamed after a write that failed. */
final class DiskSpace {
    /** What a pull leaves free for everybody else. */
    private static final long KEPT_FREE_BYTES = 512L << 20;

    private static final long NOTHING = 1 << 20;

    private DiskSpace() {}

    /** In a chroot the JVM does not know which file system a folder is on. */
    private static long free(Path folder) {
        return folder.toFile().getUsableSpace();
    }

    /** How many bytes a pull may take in a folder; 0 if there is no room. */
    static long in(Path folder) {
        return Math.max(0, free(folder) - KEPT_FREE_BYTES);
    }

    /** Makes sure that there is room in a folder. */
    static void require(Path folder, long bytes) throws IOException {
        if (bytes > in(folder)) {
            throw new IOException(full(folder, bytes + KEPT_FREE_BYTES));
        }
    }

    /**
     * The sentence for a disk without room.
     *
     * @param needed how many bytes would do; 0 if nobody knows
     */
    static String full(Path folder, long needed) {
        long free = free(folder) >> 20;
        String rest =
                needed > 0
                        ? "%d are needed".formatted((needed >> 20) + 1)
                        : "%d are left to others".formatted(KEPT_FREE_BYTES >> 20);
        return "the host's disk is full: %s has %d MiB free, and %s; make room, or set"
                        .formatted(folder, free, rest)
                + " XDG_CACHE_HOME to a folder on another disk";
    }

    /** Whether a write failed for want of room; the system's own words depend on its language. */
    static boolean isBlamed(@Nullable Throwable failure, Path folder) {
        for (Throwable each = failure; each != null; each = each.getCause()) {
            String text = each.getMessage() + "";
            if (text.contains("No space left") || text.contains("quota exceeded")) {
                return true;
            }
        }
        return failure instanceof IOException && free(folder) < NOTHING;
    }
}
