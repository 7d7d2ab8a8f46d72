package io.queztl.vmm.migration;

/**
 * How far a migration has come.
 *
 * @param round of pre-copy, from 1; 0 before the first
 * @param remainingBytes what is known to be left; it grows when the guest writes
 * @param bytesPerSecond the average since the copying began
 * @param throttlePercent the share of time in which the vCPUs sleep
 */
public record MigrationProgress(
        Phase phase,
        int round,
        long sentBytes,
        long remainingBytes,
        long bytesPerSecond,
        int throttlePercent) {
    /** The phases, in order. */
    public enum Phase {
        SETUP,
        PRE_COPY,
        DOWNTIME,
        POST_COPY
    }
}
