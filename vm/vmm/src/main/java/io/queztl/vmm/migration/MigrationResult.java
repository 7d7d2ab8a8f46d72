package io.queztl.vmm.migration;

import java.time.Duration;

/**
 * The figures of a completed migration.
 *
 * @param downtime from the pause at the source to the start at the target
 * @param rounds of pre-copy
 * @param sentBytes all bytes of the stream
 * @param memoryBytes the part of them that is guest memory
 * @param diskBytes the part of them that is disk content
 * @param throttlePercent the share of time in which the vCPUs slept at the end
 */
public record MigrationResult(
        Duration total,
        Duration downtime,
        int rounds,
        long sentBytes,
        long memoryBytes,
        long diskBytes,
        int throttlePercent,
        boolean postCopy) {}
