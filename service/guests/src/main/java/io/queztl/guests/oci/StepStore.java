package io.queztl.guests.oci;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.images.disk.LayeredImage;
import io.queztl.linux.DataMap;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.linux.SparseCopy;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The build cache: a record for each step, and links to their layers, in the cache folder {@code
 * images/steps} ({@code docs/formats/build-cache.md}).
 *
 * <p>A build and an image have links of their own, so they continue even if steps are deleted here.
 * A step exists once its record does.
 */
public final class StepStore {
    static final Duration MAX_AGE = Duration.ofDays(30);

    /** Steps use at most one part in this many of the available space. */
    static final int PARTS = 4;

    private static final String LOCK = "steps";
    private static final String RECORD = ".step";
    private static final String DISK = ".disk";
    private static final long MAX_BYTES = 16L << 30;

    private final CacheFolder cache;
    private final long maxBytes;

    /**
     * The stored record.
     *
     * @param layer null if the step has changed no file
     */
    public record Step(Instant created, @Nullable Layer layer) {
        private List<String> files() {
            return layer == null ? List.of() : layer.fileNames();
        }
    }

    /**
     * A step in a list.
     *
     * @param bytes what is freed by deleting it and the steps that were used earlier; so a layer
     *     that an image has counts as nothing
     * @param used when a build last used it
     */
    public record Entry(String key, Step step, long bytes, Instant used) {}

    /** Opens the store in a cache folder. */
    public StepStore(CacheFolder cache) {
        this(cache, MAX_BYTES);
    }

    StepStore(CacheFolder cache, long maxBytes) {
        this.cache = cache;
        this.maxBytes = maxBytes;
    }

    /** Returns the other part of the build cache. */
    public CacheDisks mounts() {
        return new CacheDisks(cache, maxBytes);
    }

    Path folder() {
        return cache.folder("images/steps");
    }

    private Path record(String key) {
        return folder().resolve(key + RECORD);
    }

    /**
     * Returns a step; null if there is none, or its record is damaged.
     *
     * @param key hexadecimal digits
     */
    public @Nullable Step find(String key) {
        try {
            return VmFile.read(record(key), Step.class);
        } catch (IOException e) {
            return null; // the build does the step again
        }
    }

    /**
     * Adds a step, or replaces it.
     *
     * @param work has its layer
     */
    public void keep(String key, Step step, ImageWork work) throws IOException {
        cache.locked(
                LOCK,
                () -> {
                    if (step.layer() instanceof Layer layer) {
                        work.keep(layer, folder());
                    }
                    VmFile.writeUnsynced(record(key), step);
                    return true;
                });
    }

    /**
     * Adds an entry with a disk of {@link ImageWork#disk}, but without its layers. Stacking them
     * again would take time for each of their files.
     */
    public void keepDisk(String key, Path disk, List<Layer> layers) throws IOException {
        Set<String> others = new HashSet<>();
        layers.forEach(layer -> others.addAll(layer.fileNames()));
        cache.locked(
                LOCK,
                () -> {
                    Path part = Files.createTempDirectory(folder(), DurableFiles.PART);
                    for (Path file : ImageFolder.entries(disk.resolveSibling("."))) {
                        String name = String.valueOf(file.getFileName());
                        if (name.startsWith(ImageDisk.NAME) && !others.contains(name)) {
                            SparseCopy.linkOrCopy(file, part.resolve(name));
                        }
                    }
                    DurableFiles.syncTree(part);
                    FileTrees.deleteQuietly(folder().resolve(key + DISK));
                    Files.move(part, folder().resolve(key + DISK), StandardCopyOption.ATOMIC_MOVE);
                    VmFile.writeUnsynced(record(key), new Step(Instant.now(), null));
                    return true;
                });
    }

    /** Gives a build the disk of such an entry; null if it is missing or damaged. */
    public @Nullable Path takeDisk(String key, List<Layer> layers, ImageWork work) {
        try {
            List<Path> files =
                    find(key) == null
                            ? List.of()
                            : ImageFolder.entries(folder().resolve(key + DISK));
            if (files.isEmpty()) {
                return null;
            }
            Path home = Files.createDirectory(work.newFile());
            for (Path file : files) {
                SparseCopy.linkOrCopy(file, home.resolve(file.getFileName()));
            }
            try (DurableFiles.Draft _ = DurableFiles.draft(home)) {
                for (Layer layer : layers) {
                    work.linkInto(layer, home);
                }
            }
            List<String> _ = LayeredImage.parts(home.resolve(ImageDisk.NAME));
            return home.resolve(ImageDisk.NAME);
        } catch (IOException e) {
            return null; // the build stacks the layers again
        }
    }

    /**
     * Marks the steps of a build as used. The earlier ones get the later times, so that they are
     * deleted last: without them, the others would not be found.
     */
    public void used(List<String> keys) throws IOException {
        Instant time = Instant.now();
        for (String key : keys) {
            try {
                Path _ = Files.setLastModifiedTime(record(key), FileTime.from(time));
                time = time.minus(1, ChronoUnit.MICROS);
            } catch (NoSuchFileException e) {
                // Another process has deleted it.
            }
        }
    }

    /** Returns all steps, most recently used first. */
    public List<Entry> list() throws IOException {
        List<Entry> all = new ArrayList<>();
        for (String name : names()) {
            String key = name.substring(0, Math.max(0, name.length() - RECORD.length()));
            try {
                if (name.endsWith(RECORD) && find(key) instanceof Step step) {
                    all.add(
                            new Entry(
                                    key,
                                    step,
                                    0,
                                    Files.getLastModifiedTime(record(key)).toInstant()));
                }
            } catch (NoSuchFileException e) {
                // It has just been deleted.
            }
        }
        all.sort(Comparator.comparing(Entry::used).reversed());
        Set<String> counted = new HashSet<>();
        List<Entry> measured = new ArrayList<>();
        for (Entry each : all) {
            long bytes = 0;
            for (String file : each.step.files()) {
                bytes += counted.add(file) ? ownBytes(folder().resolve(file)) : 0;
            }
            if (Files.isDirectory(folder().resolve(each.key + DISK))) {
                for (Path file : ImageFolder.entries(folder().resolve(each.key + DISK))) {
                    bytes += ownBytes(file);
                }
            }
            measured.add(new Entry(each.key, each.step, bytes, each.used));
        }
        return measured;
    }

    private List<String> names() throws IOException {
        try (Stream<Path> files = Files.list(folder())) {
            return files.map(file -> file.getFileName().toString()).toList();
        }
    }

    /** Deletes some steps, and the layers that only they have. */
    public void delete(Collection<String> keys) throws IOException {
        BuildDisks.clean(this);
        cache.locked(
                LOCK,
                () -> {
                    for (String key : keys) {
                        Files.deleteIfExists(record(key));
                    }
                    sweep();
                    return true;
                });
    }

    /** Deletes all steps and cache mounts. */
    public void clear() throws IOException {
        delete(list().stream().map(Entry::key).toList());
        mounts().delete(mounts().list().stream().map(CacheDisks.Entry::key).toList());
    }

    /** Deletes steps that have long been unused, and more if space is short. */
    public void trim() throws IOException {
        List<Entry> all = list();
        long bytes = all.stream().mapToLong(Entry::bytes).sum();
        long left = Math.min(maxBytes, (folder().toFile().getUsableSpace() + bytes) / PARTS);
        Instant old = Instant.now().minus(MAX_AGE);
        List<String> surplus = new ArrayList<>();
        for (Entry each : all) {
            left -= each.bytes;
            if (left < 0 || each.used.isBefore(old)) {
                surplus.add(each.key);
            }
        }
        delete(surplus);
    }

    /** Deletes the files that no record names, such as those of killed processes. */
    private void sweep() throws IOException {
        Set<String> used = new HashSet<>();
        for (Entry each : list()) {
            used.add(each.key + RECORD);
            used.add(each.key + DISK);
            used.addAll(each.step.files());
        }
        for (String name : names()) {
            // The other dot files belong to builds in progress.
            if (!used.contains(name) && name.matches("[^.].*|\\.part.*")) {
                FileTrees.deleteQuietly(DataMap.beside(folder().resolve(name)));
                FileTrees.deleteQuietly(folder().resolve(name));
            }
        }
    }

    /** Returns a file's allocated size; 0 if it has another link, or does not exist. */
    static long ownBytes(Path path) throws IOException {
        try {
            if (!Integer.valueOf(1).equals(Files.getAttribute(path, "unix:nlink"))) {
                return 0;
            }
        } catch (NoSuchFileException e) {
            return 0;
        }
        try (HostFile file = HostFile.open(path.toString(), true)) {
            return file.dataBytes();
        } catch (LinuxException e) {
            if (Files.notExists(path)) {
                return 0;
            }
            throw new IOException(e.getMessage(), e);
        }
    }
}
