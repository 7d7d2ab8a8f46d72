package io.queztl.node.space;

import io.queztl.store.transfer.ContentStore;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The disk space of items. Holes do not count. A file with several links counts once, for an image
 * if one has it, and is freed only with its last link.
 */
public final class Usage {
    private static final int BLOCK = 4096;

    /** Smaller files are assumed to have no holes, which saves several calls for each. */
    private static final int SPARSE = 64 << 10;

    /** The kinds whose files the others link to. */
    private static final Set<Category> ORIGINS =
            EnumSet.of(Category.OWN_IMAGES, Category.IMAGES, Category.DEBIAN);

    private final Map<Item, Footprint> footprints = new IdentityHashMap<>();
    private final Map<Object, SharedFile> shared = new HashMap<>();
    private final Set<Path> claimed = new HashSet<>();

    private record SharedFile(long bytes, int links) {}

    private static final class Footprint {
        /** Of the files that have one link. */
        long unshared;

        /** With the shared files that were found here first. */
        long bytes;

        /** How many links it has to each shared file. */
        final Map<Object, Integer> links = new HashMap<>();
    }

    /** Measures items. A path that lies within that of another item counts only for its own. */
    public Usage(List<Item> items) throws IOException {
        items.stream()
                .filter(item -> item.category() != Category.OTHER)
                .forEach(item -> claimed.addAll(item.paths()));
        List<Item> sorted = new ArrayList<>(items);
        sorted.sort(Comparator.comparing(item -> !ORIGINS.contains(item.category())));
        for (Item item : sorted) {
            Footprint footprint = new Footprint();
            for (Path path : item.paths()) {
                Files.walkFileTree(
                        path, new Walk(item.category() == Category.OTHER ? null : path, footprint));
            }
            footprints.put(item, footprint);
        }
    }

    /** Returns the space that some of the measured items take. */
    public long bytes(Collection<Item> items) {
        return items.stream().mapToLong(item -> footprint(item).bytes).sum();
    }

    /** Returns the space that deleting some of the measured items frees. */
    public long freedBy(Collection<Item> items) {
        long bytes = 0;
        Map<Object, Integer> links = new HashMap<>();
        for (Item item : items) {
            bytes += footprint(item).unshared;
            footprint(item).links.forEach((key, count) -> links.merge(key, count, Integer::sum));
        }
        // The warm starts of an image are deleted with it.
        if (items.stream().noneMatch(item -> item.category() == Category.WARM)
                && items.stream().anyMatch(item -> ORIGINS.contains(item.category()))) {
            footprints.forEach((item, footprint) -> {
                if (item.category() == Category.WARM) {
                    footprint.links.forEach(
                            (key, count) -> links.computeIfPresent(key, (_, own) -> own + count));
                }
            });
        }
        for (Map.Entry<Object, Integer> each : links.entrySet()) {
            SharedFile file = Objects.requireNonNull(shared.get(each.getKey()));
            bytes += each.getValue() >= file.links ? file.bytes : 0;
        }
        return bytes;
    }

    private Footprint footprint(Item item) {
        return Objects.requireNonNull(footprints.get(item));
    }

    /** Adds up a tree, which may change meanwhile. What cannot be read counts as empty. */
    private final class Walk extends SimpleFileVisitor<Path> {
        private final @Nullable Path own;
        private final Footprint footprint;

        Walk(@Nullable Path own, Footprint footprint) {
            this.own = own;
            this.footprint = footprint;
        }

        private boolean isForeign(Path path) {
            return claimed.contains(path) && !path.equals(own);
        }

        @Override
        public FileVisitResult preVisitDirectory(Path folder, BasicFileAttributes attributes) {
            return isForeign(folder) ? FileVisitResult.SKIP_SUBTREE : FileVisitResult.CONTINUE;
        }

        @Override
        public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
            if (attributes.isRegularFile() && !isForeign(file)) {
                try {
                    add(file, attributes);
                } catch (IOException e) {
                    // It has just been deleted.
                }
            }
            return FileVisitResult.CONTINUE;
        }

        private void add(Path file, BasicFileAttributes attributes) throws IOException {
            long bytes = allocated(file, attributes.size());
            Object key = attributes.fileKey();
            if (key != null
                    && Files.getAttribute(file, "unix:nlink") instanceof Integer links
                    && links > 1) {
                footprint.links.merge(key, 1, Integer::sum);
                footprint.bytes +=
                        shared.putIfAbsent(key, new SharedFile(bytes, links)) == null ? bytes : 0;
            } else {
                footprint.unshared += bytes;
                footprint.bytes += bytes;
            }
        }

        @Override
        public FileVisitResult visitFileFailed(Path file, IOException e) {
            return FileVisitResult.CONTINUE;
        }

        @Override
        public FileVisitResult postVisitDirectory(Path folder, @Nullable IOException e) {
            return FileVisitResult.CONTINUE;
        }
    }

    private static long allocated(Path file, long size) {
        try {
            return size < SPARSE
                    ? Math.ceilDiv(size, BLOCK) * BLOCK
                    : ContentStore.allocatedBytes(file);
        } catch (IOException e) {
            return size; // its name is not UTF-8
        }
    }
}
