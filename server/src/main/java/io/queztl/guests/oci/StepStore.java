package io.queztl.guests.oci;

import io.queztl.base.files.CacheFolder;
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
 * What the steps of builds have left, so that nobody has to do them again: disks that lie over each
 * other, in the folder {@code images/steps} of the user's cache ({@code
 * docs/formats/image-store.md}).
 *
 * <p>Such a disk never changes, and its name is never another's. So a build has links to those that
 * it needs ({@link BuildDisks}), and goes on whoever deletes them here meanwhile. A step is there
 * once its record is.
 */
public final class StepStore {
    private static final String LOCK = "steps";
    private static final String RECORD = ".json";
    private static final Duration KEPT = Duration.ofDays(30);
    private static final long MOST_BYTES = 16L << 30;

    /** Of the room that there is, steps take one part in so many at most. */
    private static final int PARTS = 4;

    private final CacheFolder cache;
    private final long mostBytes;

    /**
     * One step, or several of which the last has left a disk.
     *
     * @param id of its record
     * @param used when a build has needed it last
     */
    public record Step(String id, Result result, Instant used) {
        /** What the last of its steps is known by. */
        public String key() {
            return result.keys().getLast();
        }

        /** When one of its steps was done. */
        public Instant time(String key) {
            return result.times().get(result.keys().indexOf(key));
        }

        /** Whether the disk is what a step has left, too, not only the ones behind it. */
        public boolean hasDiskOf(String key) {
            return result.keys().indexOf(key) >= result.first();
        }
    }

    /**
     * What is kept of it.
     *
     * @param keys what the steps are known by, in their order
     * @param times when each was done
     * @param first which of them has changed the disk last
     * @param files the disk, and those that it lies over
     */
    public record Result(List<String> keys, List<Instant> times, int first, List<String> files) {
        /** Checks what a file says. */
        public Result {
            keys = List.copyOf(keys);
            times = List.copyOf(times);
            files = List.copyOf(files);
            if (times.size() != keys.size()
                    || first < 0
                    || first >= keys.size()
                    || files.isEmpty()
                    || files.stream().anyMatch(file -> !file.matches("[\\w-]+(\\.base)?\\.\\w+"))) {
                throw new IllegalArgumentException("it is no step");
            }
        }
    }

    /** The one of a cache. */
    public StepStore(CacheFolder cache) {
        this(cache, MOST_BYTES);
    }

    StepStore(CacheFolder cache, long mostBytes) {
        this.cache = cache;
        this.mostBytes = mostBytes;
    }

    Path folder() {
        return cache.folder("images/steps");
    }

    /** All of them, those first that were used last. */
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
        // Of those of one build, what lies over the others can be deleted first.
        all.sort(
                Comparator.comparing(Step::used)
                        .thenComparing(step -> -step.result().files().size())
                        .reversed());
        return all;
    }

    private static boolean isDisk(Path file) {
        return Files.isRegularFile(file) && file.toFile().length() > 0;
    }

    /** A build has needed some. */
    public void used(Iterable<Step> steps) throws IOException {
        FileTime now = FileTime.from(Instant.now());
        for (Step step : steps) {
            try {
                Path _ = Files.setLastModifiedTime(folder().resolve(step.id() + RECORD), now);
            } catch (NoSuchFileException e) {
                // Somebody has deleted it.
            }
        }
    }

    /**
     * Keeps a disk of a build, in place of what the same steps have left before.
     *
     * @param disks where its files are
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
     * Deletes all of them.
     *
     * @return the bytes that the host has more now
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
                    return before - bytes();
                });
    }

    /** Deletes what nobody has used for long, and more of it if there is little room. */
    private void trim() throws IOException {
        List<Step> kept = new ArrayList<>(list());
        Instant old = Instant.now().minus(KEPT);
        long room = folder().toFile().getUsableSpace();
        long most = Math.min(mostBytes, (room + bytes()) / PARTS);
        while (!kept.isEmpty() && (kept.getLast().used().isBefore(old) || bytes() > most)) {
            Files.deleteIfExists(folder().resolve(kept.removeLast().id() + RECORD));
            sweep(kept);
        }
        sweep(kept);
    }

    /** Deletes the disks that no record has, and what processes that were killed have left. */
    private void sweep(List<Step> kept) throws IOException {
        Set<String> used = new HashSet<>();
        for (Step each : kept) {
            used.add(each.id() + RECORD);
            used.addAll(each.result().files());
        }
        try (var files = Files.list(folder())) {
            for (Path file : files.toList()) {
                String name = file.getFileName().toString();
                // Other files with a dot are those of builds at work.
                if (!used.contains(name) && name.matches("[^.].*|\\.part.*")) {
                    CacheFolder.delete(file);
                }
            }
        }
    }

    /** What all of them take: a disk that an image of the store has, too, takes nothing here. */
    public long bytes() throws IOException {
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

    /** What a step takes beside those that it lies over; 0 if it has just been deleted. */
    public long bytes(Step step) throws IOException {
        try {
            return bytes(folder().resolve(step.result().files().getFirst()), 1);
        } catch (NoSuchFileException e) {
            return 0;
        }
    }

    /** Without its holes; 0 for an image's disk, which has more names than those here. */
    private static long bytes(Path path, int names) throws IOException {
        int links = Objects.requireNonNull((Integer) Files.getAttribute(path, "unix:nlink"));
        if (links > names && path.toString().endsWith(".raw")) {
            return 0;
        }
        try (HostFile file = HostFile.open(path.toString(), true)) {
            long bytes = 0;
            long end = 0;
            for (long at = file.nextData(0); at >= end; at = file.nextData(end)) {
                end = file.nextHole(at);
                if (end <= at) {
                    return file.length(); // nobody can tell
                }
                bytes += end - at;
            }
            return bytes;
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
