package io.queztl.api;

import io.queztl.api.spec.VmSpec;
import java.time.Instant;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/**
 * The contents of a snapshot.
 *
 * @param vm the name that its VM has now, or else had then
 * @param queztl the version that took the snapshot; null if it is not recorded
 * @param piped whether the agent carries the streams of the guest's command
 * @param parent the snapshot that it holds the changes to, if that still exists
 * @param files the disk space of each file in bytes, by name
 */
public record SnapshotDetails(
        String name,
        String vm,
        Instant taken,
        @Nullable String queztl,
        boolean piped,
        VmSpec spec,
        @Nullable String parent,
        SortedMap<String, Long> files) {
    /** Returns a copy with another spec. */
    public SnapshotDetails withSpec(VmSpec other) {
        return new SnapshotDetails(name, vm, taken, queztl, piped, other, parent, files);
    }
}
