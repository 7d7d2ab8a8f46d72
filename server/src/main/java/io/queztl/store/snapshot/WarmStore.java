package io.queztl.store.snapshot;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.WorkFolder;
import io.queztl.linux.DurableFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Machines that later runs begin with, in the folder {@code warm} of the user's cache. Each is
 * found by a text with all that went into it. Nobody misses one: what is damaged, or has not been
 * used for longest when there is too much, is deleted.
 */
public final class WarmStore {
    private static final String NEW = ".new-";
    private static final String TEXT = "made-of";
    private static final String MACHINE = "machine";

    /** In the name of a file that a saved disk lies over. */
    private static final String BASE = ".base.";

    /** What all of them may take, and what the host's disk must have left for one. */
    private static final long MOST_BYTES = 1L << 30;

    private final CacheFolder cache;

    /** The one in a cache folder. */
    public WarmStore(CacheFolder cache) {
        this.cache = cache;
    }

    private Path root() {
        return cache.folder("warm");
    }

    private static String name(String text) {
        CRC32C sum = new CRC32C();
        sum.update(text.getBytes(StandardCharsets.UTF_8));
        return Long.toHexString(sum.getValue());
    }

    /**
     * Looks for a machine.
     *
     * @param text all that went into it
     * @return its folder, which may be deleted at any time; or null
     */
    public @Nullable Path find(String text) {
        Path found = root().resolve(name(text));
        try {
            Path made = found.resolve(TEXT);
            if (!Files.readString(made).equals(text)) {
                return null;
            }
            Files.setLastModifiedTime(made, FileTime.from(Instant.now()));
            return found.resolve(MACHINE);
        } catch (IOException e) {
            return null;
        }
    }

    /**
     * Keeps a machine, unless another process does it first.
     *
     * @param text as for {@link #find}
     * @param work writes it
     */
    public <E extends Exception> void keep(String text, SnapshotStore.Work<E> work)
            throws E, IOException, InterruptedException {
        Path root = root();
        Path folder = WorkFolder.make(root, NEW);
        try {
            if (root.toFile().getUsableSpace() < MOST_BYTES) {
                throw new IOException("there is little room left in " + root);
            }
            Path part = Files.createDirectory(folder.resolve(MACHINE));
            work.fill(part.resolve(MACHINE));
            Files.writeString(part.resolve(TEXT), text);
            Path target = root.resolve(name(text));
            if (find(text) == null) {
                CacheFolder.delete(target);
                DurableFiles.publish(part, target);
            }
        } finally {
            CacheFolder.delete(folder);
        }
        shrink(MOST_BYTES);
    }

    /** Deletes a machine, if it is there. */
    public void discard(String text) {
        CacheFolder.delete(root().resolve(name(text)));
    }

    /** Deletes those whose image has been deleted, and what is too much. */
    public void shrink() throws IOException {
        shrink(MOST_BYTES);
    }

    /**
     * Bytes that a machine alone takes. Its disk lies over a file that is the image's, too; without
     * the image nobody finds the machine.
     *
     * @return -1 if that is so
     */
    private static long own(Path machine) {
        long bytes = 0;
        for (Map.Entry<String, Long> file : SnapshotStore.sizes(machine).entrySet()) {
            boolean alone = isAlone(machine.resolve(file.getKey()));
            if (alone && file.getKey().contains(BASE)) {
                return -1;
            }
            bytes += alone ? file.getValue() : 0;
        }
        return bytes;
    }

    private static boolean isAlone(Path file) {
        try {
            return Integer.valueOf(1).equals(Files.getAttribute(file, "unix:nlink"));
        } catch (IOException | UnsupportedOperationException e) {
            return false;
        }
    }

    /** Deletes those that were not used for longest, until the others take no more than that. */
    void shrink(long bytes) throws IOException {
        record Kept(Path folder, Instant used, long bytes) {}
        List<Kept> all = new ArrayList<>();
        try (DirectoryStream<Path> folders = Files.newDirectoryStream(root(), "[0-9a-f]*")) {
            for (Path folder : folders) {
                Path made = folder.resolve(TEXT);
                // 1970 if it is missing, or has just been deleted.
                Instant used = Instant.ofEpochMilli(made.toFile().lastModified());
                all.add(new Kept(folder, used, own(folder.resolve(MACHINE))));
            }
        }
        all.sort(Comparator.comparing(Kept::used).reversed());
        long left = bytes;
        for (Kept kept : all) {
            left -= Math.max(0, kept.bytes);
            if (left < 0 || kept.bytes < 0) {
                CacheFolder.delete(kept.folder);
            }
        }
    }
}
