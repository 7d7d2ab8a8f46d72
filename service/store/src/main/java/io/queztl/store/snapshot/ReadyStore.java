package io.queztl.store.snapshot;

import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The ready snapshots of a node, each named by the digest of its inputs. Any of them can be made
 * again. They are in the data folder, so that containers can link their files.
 */
public final class ReadyStore {
    private static final String USED = "used";
    private static final long MOST_BYTES = 8L << 30;
    private static final Duration MOST_UNUSED = Duration.ofDays(14);

    private final Path root;
    private final SnapshotStore snapshots;

    /**
     * A ready snapshot.
     *
     * @param bytes its disk space, without the disk of an image that still exists
     */
    public record Entry(String key, Path folder, long bytes, Instant created, Instant used) {}

    /** Opens the store of a node. */
    public ReadyStore(Home home) {
        root = DataFolder.of(home).resolve("ready");
        snapshots = SnapshotStore.at(root);
    }

    /** Returns the folder of a snapshot, and records its use; null if there is none. */
    public @Nullable Path find(String key) {
        Path folder = root.resolve(key);
        // Not the folder's own time, which is part of a snapshot's identity.
        boolean _ = folder.resolve(USED).toFile().setLastModified(System.currentTimeMillis());
        return snapshots.has(key) ? folder : null;
    }

    /**
     * Adds a snapshot, and evicts the least recently used. The work may also use its folder's
     * parent.
     */
    public <E extends Exception> void add(String key, SnapshotStore.Work<E> work)
            throws E, IOException, InterruptedException {
        DataFolder.createPrivate(root);
        snapshots.<E>make(
                key,
                folder -> {
                    work.fill(folder);
                    Files.createFile(folder.resolve(USED));
                });
        long left = MOST_BYTES;
        for (Entry entry : list()) {
            left -= entry.bytes;
            if (!entry.key.equals(key)
                    && (left < 0 || entry.used.isBefore(Instant.now().minus(MOST_UNUSED)))) {
                remove(entry.key);
            }
        }
    }

    /** Runs work on a folder that does not exist yet, and is deleted afterwards. */
    public <E extends Exception> void withTemporary(SnapshotStore.Work<E> work)
            throws E, IOException, InterruptedException {
        snapshots.withTemporary("work", work);
    }

    /** Lists the snapshots, the most recently used first. */
    public List<Entry> list() {
        List<Entry> all = new ArrayList<>();
        for (String key : snapshots.names()) {
            Path folder = root.resolve(key);
            long bytes = 0;
            for (Map.Entry<String, Long> file : snapshots.sizes(key).entrySet()) {
                if (!file.getKey().contains(".base.")
                        || WarmStore.isUnshared(folder.resolve(file.getKey()))) {
                    bytes += file.getValue();
                }
            }
            all.add(
                    new Entry(
                            key, folder, bytes, modified(folder), modified(folder.resolve(USED))));
        }
        all.sort(Comparator.comparing(Entry::used).reversed());
        return all;
    }

    private static Instant modified(Path file) {
        return Instant.ofEpochMilli(file.toFile().lastModified());
    }

    /** Deletes a snapshot if it exists. Containers that began from it are not affected. */
    public void remove(String key) {
        if (snapshots.has(key)) {
            snapshots.remove(key);
        }
    }
}
