package io.queztl.store.snapshot;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.process.Privileges;
import io.queztl.linux.AccessRules;
import io.queztl.linux.DurableFiles;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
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
 * The cached machines that later runs start from, in the folder {@code warm} of the user's cache.
 * The key of each is a text that lists all its inputs. Any entry can be rebuilt, so damaged ones
 * are deleted, and so are the least recently used ones when the cache is full.
 */
public final class WarmStore {
    private static final String NEW = ".new-";
    private static final String TEXT = "made-of";
    private static final String MACHINE = "machine";
    private static final String NEEDS = "needs ";

    /** Part of the name of a saved disk's backing file. */
    private static final String BASE = ".base.";

    /** The size limit of the cache. One booted distribution can take a quarter of it. */
    private static final long MOST_BYTES = 4L << 30;

    /** The free space that adding an entry requires. */
    private static final long FREE_BYTES = 1L << 30;

    private final CacheFolder cache;

    /** Opens the store in a cache folder. */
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
     * Lets a confined runner evict entries.
     *
     * @param key of the entry that it may add, or null
     */
    public void allow(AccessRules rules, @Nullable String key) {
        Path root = cache.root().resolve("warm");
        WorkFolder.allowNew(rules, root, NEW);
        rules.allow(AccessRules.DELETE, root, "*")
                .allow(AccessRules.WRITE, root, NEW + "*.lock")
                .allow(AccessRules.READ, root, "*/" + TEXT);

        if (key != null) {
            rules.allow(AccessRules.PUBLISH, root.resolve(name(key)));
        }
    }

    /**
     * Looks for a machine.
     *
     * @param text its key
     * @return its folder, which may be deleted at any time; or null
     */
    public @Nullable Path find(String text) {
        Path found = root().resolve(name(text));
        try {
            Path made = found.resolve(TEXT);
            if (!Files.readString(made).equals(text)) {
                return null;
            }
            try {
                Files.setLastModifiedTime(made, FileTime.from(Instant.now()));
            } catch (AccessDeniedException e) {
                // A confined runner only checks that the entry exists.
            }
            return found.resolve(MACHINE);
        } catch (IOException e) {
            return null;
        }
    }

    /**
     * Caches a machine, unless another process does it first.
     *
     * @param text as for {@link #find}
     * @param work writes it
     */
    public <E extends Exception> void keep(String text, SnapshotStore.Work<E> work)
            throws E, IOException, InterruptedException {
        Path root = root();
        Path folder = WorkFolder.make(root, NEW);

        try {
            if (root.toFile().getUsableSpace() < FREE_BYTES) {
                throw new IOException("not enough free space in " + root);
            }
            Path part = Files.createDirectory(folder.resolve(MACHINE));
            work.fill(part.resolve(MACHINE));
            Files.writeString(part.resolve(TEXT), text);
            Path target = root.resolve(name(text));
            if (find(text) == null) {
                FileTrees.deleteQuietly(target);
                DurableFiles.publish(part, target);
            }
        } finally {

            FileTrees.deleteQuietly(folder);
        }
        shrink(MOST_BYTES);
    }

    /** Adds an entry without a machine, for {@link #find}. A crash of the host may lose it. */
    public void note(String text) throws IOException {
        Path entry = root().resolve(name(text));
        Files.createDirectories(entry.resolve(MACHINE));
        Files.writeString(entry.resolve(TEXT), text);
    }

    /**
     * Keeps a confined runner from adding an entry later, when its guest may have taken it over.
     */
    public void renounce(String text) {
        Privileges.renounce(cache.root().resolve("warm").resolve(name(text)));
    }

    /** Deletes a machine, if it is there. */
    public void discard(String text) {
        FileTrees.deleteQuietly(root().resolve(name(text)));
    }

    /** Returns the first line of a key whose entry is deleted once a file is gone. */
    public static String needing(Path file) {
        return NEEDS + file.toAbsolutePath() + "\n";
    }

    private static boolean lacksFile(Path made) {
        try {
            String line = Files.readString(made).lines().findFirst().orElse("");
            return line.startsWith(NEEDS) && !new File(line.substring(NEEDS.length())).exists();
        } catch (IOException e) {
            return false; // it is never used again, and so ages out
        }
    }

    /** Deletes all entries. */
    public void clear() throws IOException {
        shrink(-1);
    }

    /** Deletes the entries whose image has been deleted, and those over the size limit. */
    public void shrink() throws IOException {
        shrink(MOST_BYTES);
    }

    /**
     * Returns the bytes that only this machine uses. Its disk's backing file is a hard link to the
     * image, and without the image no run can find the machine.
     *
     * @return -1 if the image has been deleted
     */
    private static long own(Path machine) {
        long bytes = 0;
        for (Map.Entry<String, Long> file : SnapshotStore.sizes(machine).entrySet()) {
            boolean unshared = isUnshared(machine.resolve(file.getKey()));
            if (unshared && file.getKey().contains(BASE)) {
                return -1;
            }
            bytes += unshared ? file.getValue() : 0;
        }
        return bytes;
    }

    static boolean isUnshared(Path file) {
        try {
            return Integer.valueOf(1).equals(Files.getAttribute(file, "unix:nlink"));
        } catch (IOException | UnsupportedOperationException e) {
            return false;
        }
    }

    /** Deletes the least recently used entries until the rest fit in {@code bytes}. */
    void shrink(long bytes) throws IOException {
        record Entry(Path folder, Instant used, long bytes) {}
        List<Entry> all = new ArrayList<>();
        try (DirectoryStream<Path> folders = Files.newDirectoryStream(root(), "[0-9a-f]*")) {
            for (Path folder : folders) {
                Path made = folder.resolve(TEXT);
                // 1970 if it is missing, or has just been deleted.
                Instant used = Instant.ofEpochMilli(made.toFile().lastModified());
                all.add(
                        new Entry(
                                folder, used, lacksFile(made) ? -1 : own(folder.resolve(MACHINE))));
            }
        }
        all.sort(Comparator.comparing(Entry::used).reversed());
        long left = bytes;
        for (Entry entry : all) {
            left -= Math.max(0, entry.bytes);
            if (left < 0 || entry.bytes < 0) {
                FileTrees.deleteQuietly(entry.folder);
            }
        }
    }
}
