package io.queztl.api;

import io.queztl.api.spec.VmSpec;
import java.time.Instant;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/**
 * The contents of a snapshot.
 *
 * @param vm the name that the VM had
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
        SortedMap<String, Long> files) {}
