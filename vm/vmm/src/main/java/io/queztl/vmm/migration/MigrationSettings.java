package io.queztl.vmm.migration;

import java.time.Duration;

/**
 * The limits of a migration.
 *
 * @param bandwidth bytes per second while the guest runs at the source; 0 for no limit
 * @param downtime the guest is throttled until the rest is estimated to take no longer than this
 * @param timeLimit the migration fails if it has not reached the downtime by then
 * @param silence the migration fails if the target sends nothing for this long, or takes this long
 *     to reply while the guest is paused
 */
public record MigrationSettings(
        long bandwidth, Duration downtime, Duration timeLimit, Duration silence) {
    /** No bandwidth limit, 100 ms of downtime, one hour in all, and 30 s of silence. */
    public static final MigrationSettings DEFAULT =
            new MigrationSettings(
                    0, Duration.ofMillis(100), Duration.ofHours(1), Duration.ofSeconds(30));

    /** Checks the ranges. */
    public MigrationSettings {
        if (bandwidth < 0
                || !downtime.isPositive()
                || !timeLimit.isPositive()
                || !silence.isPositive()) {
            throw new IllegalArgumentException("the limits of a migration must be positive");
        }
    }

    /** Returns a copy with another bandwidth. */
    public MigrationSettings withBandwidth(long bytesPerSecond) {
        return new MigrationSettings(bytesPerSecond, downtime, timeLimit, silence);
    }

    /** Returns a copy with another downtime. */
    public MigrationSettings withDowntime(Duration limit) {
        return new MigrationSettings(bandwidth, limit, timeLimit, silence);
    }

    /** Returns a copy with another time limit. */
    public MigrationSettings withTimeLimit(Duration limit) {
        return new MigrationSettings(bandwidth, downtime, limit, silence);
    }

    /** Returns a copy with another limit of silence. */
    public MigrationSettings withSilence(Duration limit) {
        return new MigrationSettings(bandwidth, downtime, timeLimit, limit);
    }
}
