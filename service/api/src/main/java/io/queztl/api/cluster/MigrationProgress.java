package io.queztl.api.cluster;

/**
 * The progress of a migration. The components are JSON keys of REST.
 *
 * @param phase {@code checking}, {@code content}, {@code preparing}, {@code pre-copy}, {@code
 *     switching} or {@code post-copy}
 * @param sentBytes in this phase
 * @param remainingBytes in this phase, as far as known; it may grow while the guest runs
 * @param round of pre-copy, from 1
 * @param throttlePercent how much of the guest's CPU time is withheld
 */
public record MigrationProgress(
        String vm,
        String phase,
        long sentBytes,
        long remainingBytes,
        int round,
        int throttlePercent) {
    /** The phase of a volume or a snapshot that moves alone; {@link #vm} then names that. */
    public static final String MOVING = "moving";
}
