package io.queztl.guests.oci;

import io.queztl.linux.ForeignErrors;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Checks the host's free disk space before an image is stored, and diagnoses failed writes. */
public final class DiskSpace {
    /** The space that a pull leaves free for other programs. */
    private static final long RESERVED_BYTES = 512L << 20;

    private static final long FULL_BELOW_BYTES = 1 << 20;

    private DiskSpace() {}

    /** Only the reserved space is left. */
    static final class FullException extends IOException {
        private static final long serialVersionUID = 1L;

        private FullException(String message) {
            super(message);
        }
    }

    /**
     * Like {@link #require}, for the next bytes of a file in a work folder, whose end is unknown.
     */
    static void requireMore(Path file, long bytes) throws IOException {
        Path folder = file.resolveSibling("..").normalize();
        if (bytes > in(folder)) {
            throw new FullException(full(folder, 0));
        }
    }

    /** Creates a file whose writes fail when only the reserved space is left. */
    static OutputStream guarded(Path file) throws IOException {
        return new FilterOutputStream(Files.newOutputStream(file)) {
            @Override
            public void write(byte[] bytes, int start, int length) throws IOException {
                requireMore(file, length);
                out.write(bytes, start, length);
            }
        };
    }

    /** Avoids FileStore: in a chroot, the JVM cannot tell which file system a folder is on. */
    private static long free(Path folder) {
        return folder.toFile().getUsableSpace();
    }

    /** Returns how many bytes a pull may use in a folder; 0 if it is full. */
    static long in(Path folder) {
        return Math.max(0, free(folder) - RESERVED_BYTES);
    }

    /** Fails unless the folder has enough free space. */
    static void require(Path folder, long bytes) throws IOException {
        if (bytes > in(folder)) {
            throw new FullException(full(folder, bytes + RESERVED_BYTES));
        }
    }

    /**
     * Returns the error message for a full disk.
     *
     * @param needed the bytes required; 0 if unknown
     */
    public static String full(Path folder, long needed) {
        long free = free(folder) >> 20;
        String rest =
                needed > 0
                        ? "%d are needed".formatted((needed >> 20) + 1)
                        : "%d are reserved for other programs".formatted(RESERVED_BYTES >> 20);
        return "the host's disk is full: %s has %d MiB free, and %s; free some space, or set"
                        .formatted(folder, free, rest)
                + " XDG_CACHE_HOME to a folder on another disk";
    }

    /**
     * Whether a write failed for lack of space. Also checks the free space, because the system's
     * error text is localized.
     */
    public static boolean isBlamed(@Nullable Throwable failure, Path folder) {
        for (Throwable each = failure; each != null; each = each.getCause()) {
            if (each instanceof FullException || ForeignErrors.isFull(each)) {
                return true;
            }
        }
        return failure instanceof IOException && isFull(folder);
    }

    /** Whether even the reserved space of a folder's disk is used. */
    public static boolean isFull(Path folder) {
        return free(folder) < FULL_BELOW_BYTES;
    }
}
