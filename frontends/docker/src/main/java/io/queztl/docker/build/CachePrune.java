package io.queztl.docker.build;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.docker.container.Containers;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * What {@code docker builder prune} deletes: the entries that match, the least recently used first,
 * until the cache is small enough. Without any size, all that match are deleted.
 *
 * @param until entries that were used later stay
 * @param reservedBytes the cache is not made smaller than this
 * @param maxBytes the size that the cache may keep; 0 for no such limit
 * @param freeBytes the space that the file system should have left; 0 for no such limit
 */
public record CachePrune(
        Instant until,
        Predicate<CacheRecord> matches,
        long reservedBytes,
        long maxBytes,
        long freeBytes) {
    /** Deletes them, and returns them. */
    public List<CacheRecord> run(Containers containers) throws IOException {
        Home home = containers.node().home();
        List<CacheRecord> all = new ArrayList<>(CacheRecord.list(home));
        all.sort(Comparator.comparing(CacheRecord::used));
        long total = all.stream().mapToLong(CacheRecord::bytes).sum();
        long kept = Math.max(reservedBytes, allowed(total, home));
        List<CacheRecord> deleted = new ArrayList<>();
        for (CacheRecord each : all) {
            if ((kept == 0 || total > kept) && !each.used().isAfter(until) && matches.test(each)) {
                deleted.add(each);
                total -= each.bytes();
            }
        }
        CacheRecord.delete(deleted, home);
        long bytes = deleted.stream().mapToLong(CacheRecord::bytes).sum();
        containers.events().add("builder", "prune", "", Map.of("reclaimed", Long.toString(bytes)));
        return deleted;
    }

    private long allowed(long total, Home home) {
        if (freeBytes <= 0) {
            return maxBytes;
        }
        long room = CacheFolder.of(home).root().toFile().getUsableSpace();
        long fitting = Math.max(0, total - freeBytes + room);
        return maxBytes > 0 ? Math.min(maxBytes, fitting) : fitting;
    }
}
