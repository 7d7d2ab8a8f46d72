package io.queztl.guests.oci;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.linux.DataMap;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;

/**
 * The build cache: the results of build steps as chains of overlay disks, in the cache folder
 * {@code images/steps} ({@code docs/formats/image-store.md}).
 *
 * <p>These disks are immutable, and their names are never reused. A build hard-links those that it
 * needs ({@link BuildDisks}), so it continues even if they are deleted here. A step exists once its
 * record does.
 */
public final class StepStore {
    private static final String LOCK = "steps";
    private static final String RECORD = ".json";
    static final Duration MAX_AGE = Duration.ofDays(30);
    private static final long MAX_BYTES = 16L << 30;

    /** Steps use at most one part in this many of the available space. */
    static final int PARTS = 4;

    private final CacheFolder cache;
    private final long maxBytes;

    /**
     * One step, or several consecutive steps that share a resulting disk.
     *
     * @param id of its record
     * @param used when a build last used it
     */
    public record Step(String id, Result result, Instant used) {
        /** Returns the cache key of its last step. */
        public String key() {
            return result.keys().getLast();
        }

        /** Returns when one of its steps ran. */
        public Instant time(String key) {
            return result.times().get(result.keys().indexOf(key));
        }

        /** Whether the disk is also the result of this step, not only of later ones. */
        public boolean hasDiskOf(String key) {
            return result.keys().indexOf(key) >= result.first();
        }
    }

    /**
     * The stored record.
     *
     * @param keys the steps' cache keys, in order
     * @param times when each step ran
     * @param first the index of the last step that changed the disk
     * @param files the disk, followed by its backing files
     */
    public record Result(List<String> keys, List<Instant> times, int first, List<String> files) {
        /** Validates a record read from a file. */
        public Result {
            keys = List.copyOf(keys);
            times = List.copyOf(times);
            files = List.copyOf(files);
            if (times.size() != keys.size()
                    || first < 0
                    || first >= keys.size()
                    || files.isEmpty()
                    || files.stream().anyMatch(file -> !file.matches("[\\w-]+(\\.base)?\\.\\w+"))) {
                throw new IllegalArgumentException("invalid step record");
            }
        }
    }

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

    /** Returns all steps, most recently used first. */
    public List<Step> list() throws IOException {
        List<Step> all = new ArrayList<>();
        try (var files = Files.list(folder())) {
            for (Path file : files.toList()) {
                String name = file.getFileName().toString();
                if (!name.endsWith(RECORD)) {
                    continue;
                }
                try {
                    Step step =
                            new Step(
                                    name.substring(0, name.length() - RECORD.length()),
                                    VmFile.read(file, Result.class),
                                    Files.getLastModifiedTime(file).toInstant());
                    if (step.result().files().stream()
                            .allMatch(disk -> isDisk(file.resolveSibling(disk)))) {
                        all.add(step);
                    }
                } catch (IOException e) {
                    // It is being deleted, or is damaged: the next build does the step again.
                }
            }
        }
        // Within one build, the topmost overlay can be deleted first.
        all.sort(
                Comparator.comparing(Step::used)
                        .thenComparing(step -> -step.result().files().size())
                        .reversed());
        return all;
    }

    private static boolean isDisk(Path file) {
        return Files.isRegularFile(file) && file.toFile().length() > 0;
    }

    /** Marks steps as used. */
    public void used(Iterable<Step> steps) throws IOException {
        FileTime now = FileTime.from(Instant.now());
        for (Step step : steps) {
            try {
                Path _ = Files.setLastModifiedTime(folder().resolve(step.id() + RECORD), now);
            } catch (NoSuchFileException e) {
                // Another process has deleted it.
            }
        }
    }

    /**
     * Caches a disk of a build, replacing any earlier result of the same steps.
     *
     * @param disks holds its files
     */
    public void keep(BuildDisks disks, Result steps) throws IOException {
        cache.locked(
                LOCK,
                () -> {
                    for (Step each : list()) {
                        if (each.key().equals(steps.keys().getLast())) {
                            Files.deleteIfExists(folder().resolve(each.id() + RECORD));
                        }
                    }
                    for (String file : steps.files()) {
                        if (Files.notExists(folder().resolve(file))) {
                            BuildDisks.link(disks.folder().resolve(file), folder().resolve(file));
                            DurableFiles.sync(folder().resolve(file));
                        }
                    }
                    DurableFiles.syncFolder(folder());
                    VmFile.write(folder().resolve(UUID.randomUUID() + RECORD), steps);
                    trim();
                    return true;
                });
    }

    /**
     * Deletes all steps and cache mounts.
     *
     * @return the bytes freed
     */
    public long clear() throws IOException {
        BuildDisks.clean(this);
        return cache.locked(
                LOCK,
                () -> {
                    long before = bytes();
                    for (Step each : list()) {
                        Files.deleteIfExists(folder().resolve(each.id() + RECORD));
                    }
                    sweep(List.of());
                    mounts().clear();
                    return before - bytes();
                });
    }

    /** Deletes steps that have long been unused, and more if space is short. */
    private void trim() throws IOException {
        List<Step> kept = new ArrayList<>(list());
        Instant old = Instant.now().minus(MAX_AGE);
        long room = folder().toFile().getUsableSpace();
        long most = Math.min(maxBytes, (room + stepBytes()) / PARTS);
        while (!kept.isEmpty() && (kept.getLast().used().isBefore(old) || stepBytes() > most)) {
            Files.deleteIfExists(folder().resolve(kept.removeLast().id() + RECORD));
            sweep(kept);
        }
        sweep(kept);
    }

    /** Deletes unreferenced disks and the leftovers of killed processes. */
    private void sweep(List<Step> kept) throws IOException {
        Set<String> used = new HashSet<>();
        for (Step each : kept) {
            used.add(each.id() + RECORD);
            used.addAll(each.result().files());
        }
        try (var files = Files.list(folder())) {
            for (Path file : files.toList()) {
                String name = file.getFileName().toString();
                // Other dot files belong to builds in progress.
                if (!used.contains(name) && name.matches("[^.].*|\\.part.*")) {
                    FileTrees.deleteQuietly(DataMap.beside(file));
                    FileTrees.deleteQuietly(file);
                }
            }
        }
    }

    /**
     * Returns the space that the build cache uses, not counting disks shared with stored images.
     */
    public long bytes() throws IOException {
        return stepBytes() + mounts().bytes();
    }

    private long stepBytes() throws IOException {
        Map<Object, List<Path>> names = new HashMap<>();
        try (var files = Files.list(folder())) {
            for (Path file : files.toList()) {
                if (file.toString().matches(".*\\.(raw|qcow2)") && isDisk(file)) {
                    names.computeIfAbsent(
                                    Files.getAttribute(file, "unix:ino"), _ -> new ArrayList<>())
                            .add(file);
                }
            }
        }
        long bytes = 0;
        for (List<Path> each : names.values()) {
            bytes += bytes(each.getFirst(), each.size());
        }
        return bytes;
    }

    /**
     * Returns the space that a step uses without its backing files; 0 if it has just been deleted.
     */
    public long bytes(Step step) throws IOException {
        try {
            return bytes(folder().resolve(step.result().files().getFirst()), 1);
        } catch (NoSuchFileException e) {
            return 0;
        }
    }

    /**
     * Returns a file's allocated size; 0 for an image's disk, which has links outside this folder.
     */
    static long bytes(Path path, int names) throws IOException {
        int links = Objects.requireNonNull((Integer) Files.getAttribute(path, "unix:nlink"));
        if (links > names && path.toString().endsWith(".raw")) {
            return 0;
        }
        try (HostFile file = HostFile.open(path.toString(), true)) {
            return file.dataBytes();
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
