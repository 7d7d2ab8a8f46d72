package io.queztl.docker.build;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.oci.CacheDisks;
import io.queztl.guests.oci.StepStore;
import io.queztl.store.snapshot.ReadyStore;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * An entry of the build cache, as clients list it. They see ready snapshots as a part of it.
 *
 * @param type {@code regular} for the result of a step, {@code exec.cachemount} for a cache mount,
 *     or {@code ready-snapshot}
 */
public record CacheRecord(String id, String type, long bytes, Instant created, Instant used) {
    private static final String STEP = "regular";
    private static final String MOUNT = "exec.cachemount";
    private static final String SNAPSHOT = "ready-snapshot";

    /** All entries. */
    public static List<CacheRecord> list(Home home) throws IOException {
        StepStore store = new StepStore(CacheFolder.of(home));
        List<CacheRecord> all = new ArrayList<>();
        for (StepStore.Entry each : store.list()) {
            all.add(
                    new CacheRecord(
                            each.key(), STEP, each.bytes(), each.step().created(), each.used()));
        }
        for (CacheDisks.Entry each : store.mounts().list()) {
            all.add(new CacheRecord(each.key(), MOUNT, each.bytes(), each.used(), each.used()));
        }
        for (ReadyStore.Entry each : new ReadyStore(home).list()) {
            all.add(
                    new CacheRecord(
                            each.key(), SNAPSHOT, each.bytes(), each.created(), each.used()));
        }
        return all;
    }

    static void delete(List<CacheRecord> records, Home home) throws IOException {
        StepStore store = new StepStore(CacheFolder.of(home));
        store.delete(ids(records, STEP));
        store.mounts().delete(ids(records, MOUNT));
        ids(records, SNAPSHOT).forEach(new ReadyStore(home)::remove);
    }

    private static List<String> ids(List<CacheRecord> records, String type) {
        return records.stream()
                .filter(each -> each.type.equals(type))
                .map(CacheRecord::id)
                .toList();
    }
}
