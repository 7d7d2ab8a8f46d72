package io.queztl.docker.build;

import io.queztl.guests.oci.CacheDisks;
import io.queztl.guests.oci.StepStore;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * An entry of the build cache, as clients list it.
 *
 * @param type {@code regular} for the result of a step, {@code exec.cachemount} for a cache mount
 */
public record CacheRecord(String id, String type, long bytes, Instant created, Instant used) {
    /** All entries. */
    public static List<CacheRecord> list(StepStore store) throws IOException {
        List<CacheRecord> all = new ArrayList<>();
        for (StepStore.Step each : store.list()) {
            all.add(
                    new CacheRecord(
                            each.id(),
                            "regular",
                            store.bytes(each),
                            each.time(each.key()),
                            each.used()));
        }
        for (CacheDisks.Entry each : store.mounts().list()) {
            all.add(
                    new CacheRecord(
                            each.key(), "exec.cachemount", each.bytes(), each.used(), each.used()));
        }
        return all;
    }
}
