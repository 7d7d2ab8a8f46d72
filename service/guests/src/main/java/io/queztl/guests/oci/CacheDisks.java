package io.queztl.guests.oci;

import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The disks behind {@code RUN --mount=type=cache}, in the cache folder {@code images/mounts}
 * ({@code docs/formats/build-cache.md}).
 *
 * <p>A step moves a disk into its build's folder, and moves it back only if the guest has unmounted
 * it. So two VMs never have one disk, and no step gets files that a killed VM has left half
 * written. The steps of one process wait for each other; another process begins an empty cache.
 */
public final class CacheDisks {
    /** The folder on each disk that steps see. */
    public static final String CONTENT = "content";

    private static final String SUFFIX = ".v1.raw";

    // The superblock of ext4: s_magic, and INCOMPAT_RECOVER in s_feature_incompat.
    private static final int MAGIC_OFFSET = 1024 + 0x38;
    private static final int MAGIC_BYTES = 0x53ef;
    private static final int FEATURES_OFFSET = 1024 + 0x60;
    private static final int NEEDS_RECOVERY = 4;

    /** The disks that steps of this process use; guarded by itself. */
    private static final Set<Path> LEASED = new HashSet<>();

    private final CacheFolder cache;
    private final long maxBytes;

    /**
     * A disk that no step uses now.
     *
     * @param used when its last step ended
     */
    public record Entry(String key, long bytes, Instant used) {}

    CacheDisks(CacheFolder cache, long maxBytes) {
        this.cache = cache;
        this.maxBytes = maxBytes;
    }

    private Path folder() {
        return cache.folder("images/mounts");
    }

    private Path file(String key) {
        return folder().resolve(key + SUFFIX);
    }

    /** Whether {@link #lease} would wait. */
    public boolean isBusy(Set<String> keys) {
        synchronized (LEASED) {
            return keys.stream().map(this::file).anyMatch(LEASED::contains);
        }
    }

    /**
     * Waits until all of some caches are free, and reserves them.
     *
     * @param keys hexadecimal digests
     * @param build holds the disks meanwhile
     */
    public Lease lease(Set<String> keys, BuildDisks build) throws InterruptedException {
        List<Path> files = keys.stream().map(this::file).toList();
        synchronized (LEASED) {
            while (isBusy(keys)) {
                LEASED.wait();
            }
            LEASED.addAll(files);
        }
        return new Lease(files, build.folder());
    }

    /** The caches of one step. */
    public final class Lease implements AutoCloseable {
        private final List<Path> reserved;
        private final Path work;

        /** Where each disk is now, by its key. */
        private final Map<String, Path> taken = new HashMap<>();

        private Lease(List<Path> reserved, Path work) {
            this.reserved = reserved;
            this.work = work;
        }

        /** Takes the disk of a cache; null if there is none, or it is damaged. */
        public @Nullable Path take(String key) throws IOException {
            Path disk = work.resolve(key + SUFFIX);
            try {
                Files.move(file(key), disk, StandardCopyOption.ATOMIC_MOVE);
            } catch (NoSuchFileException e) {
                return null;
            }
            // After a power cut, the disk must not be back in the store with a part of the changes.
            DurableFiles.syncFolder(folder());
            return isUnmounted(disk) ? add(key, disk) : null;
        }

        /** Makes a new disk of the build that of a cache, and returns it. */
        public Path add(String key, Path disk) {
            taken.put(key, disk);
            return disk;
        }

        /** Stores the disks again; their VM must have ended. */
        @Override
        public void close() {
            try {
                for (Map.Entry<String, Path> each : taken.entrySet()) {
                    store(each.getKey(), each.getValue());
                }
                if (!taken.isEmpty()) {
                    trim();
                }
            } catch (IOException | CommandException e) {
                // The next step begins with an empty cache.
                Log.warn(
                        CacheDisks.class,
                        "cannot store a cache mount",
                        e,
                        "the next build step gets an empty one; check the free space"
                                + " with 'queztl df'");
            } finally {
                synchronized (LEASED) {
                    reserved.forEach(LEASED::remove);
                    LEASED.notifyAll();
                }
            }
        }
    }

    private void store(String key, Path disk) throws IOException {
        if (isUnmounted(disk)) {
            Files.setLastModifiedTime(disk, FileTime.from(Instant.now()));
            DurableFiles.sync(disk);
            Files.move(disk, file(key), StandardCopyOption.ATOMIC_MOVE);
        }
    }

    private static boolean isUnmounted(Path disk) throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(disk.toFile(), "r")) {
            if (file.length() <= FEATURES_OFFSET) {
                return false;
            }
            file.seek(MAGIC_OFFSET);
            int magic = file.readUnsignedShort();
            file.seek(FEATURES_OFFSET);
            return magic == MAGIC_BYTES && (file.read() & NEEDS_RECOVERY) == 0;
        }
    }

    /** Returns the stored disks, most recently used first. */
    public List<Entry> list() throws IOException {
        List<Entry> all = new ArrayList<>();
        try (var files = Files.list(folder())) {
            for (Path file : files.filter(each -> each.toString().endsWith(SUFFIX)).toList()) {
                try {
                    all.add(
                            new Entry(
                                    file.getFileName().toString().replace(SUFFIX, ""),
                                    StepStore.ownBytes(file),
                                    Files.getLastModifiedTime(file).toInstant()));
                } catch (IOException e) {
                    // A step has just taken it.
                }
            }
        }
        all.sort(Comparator.comparing(Entry::used).reversed());
        return all;
    }

    /** Returns the space that the stored disks use. */
    private long bytes() throws IOException {
        return list().stream().mapToLong(Entry::bytes).sum();
    }

    /** Deletes some of the stored disks. */
    public void delete(Collection<String> keys) throws IOException {
        for (String key : keys) {
            Files.deleteIfExists(file(key));
        }
    }

    /** Deletes disks by the same rules of age and space as the steps of builds have. */
    private void trim() throws IOException {
        long room = folder().toFile().getUsableSpace();
        long left = Math.min(maxBytes, (room + bytes()) / StepStore.PARTS);
        Instant old = Instant.now().minus(StepStore.MAX_AGE);
        for (Entry each : list()) {
            if (each.bytes() > left || each.used().isBefore(old)) {
                Files.deleteIfExists(file(each.key()));
            } else {
                left -= each.bytes();
            }
        }
    }
}
