package io.queztl.api.migration;

import io.queztl.api.cluster.MigrationProgress;
import org.jspecify.annotations.Nullable;

/**
 * The state of a migration, as its source knows it.
 *
 * @param round of pre-copy, from 1
 * @param throttlePercent how much of the guest's CPU time is withheld
 * @param downtimeMicros how long the guest was paused; 0 before completion
 * @param error why it has not completed, as a message for the user
 */
public record MigrationStatus(
        String migration,
        Phase phase,
        long sentBytes,
        long remainingBytes,
        int round,
        int throttlePercent,
        long totalMicros,
        long downtimeMicros,
        @Nullable String error) {
    /** The phases, in their order. */
    public enum Phase {
        /** The source knows no such migration. */
        UNKNOWN,
        PRE_COPY,
        /** The guest is paused for the last pages and the state. */
        SWITCHOVER,
        POST_COPY,
        /** Only the target knows whether the guest has run there. The source stays paused. */
        UNDECIDED,
        /** The guest has run at the target, and the source has released it. */
        COMPLETED,
        /** The guest has not run at the target, and never will. */
        FAILED,
        /** Like {@link #FAILED}, on request. */
        CANCELLED,
        /** Post-copy has failed after the guest ran at the target; the VM has ended there. */
        LOST;

        /** Returns whether the two runners are still making progress by themselves. */
        public boolean active() {
            return this == PRE_COPY || this == SWITCHOVER || this == POST_COPY;
        }
    }

    /** Returns a status without figures. */
    public static MigrationStatus of(String migration, Phase phase, @Nullable String error) {
        return new MigrationStatus(migration, phase, 0, 0, 0, 0, 0, 0, error);
    }

    /** Returns a copy in another phase. */
    public MigrationStatus in(Phase next, @Nullable String reason) {
        return new MigrationStatus(
                migration,
                next,
                sentBytes,
                remainingBytes,
                round,
                throttlePercent,
                totalMicros,
                downtimeMicros,
                reason);
    }

    /** Returns the progress of an {@link Phase#active} migration, for users. */
    public MigrationProgress progress(String vm) {
        String name =
                switch (phase) {
                    case PRE_COPY -> "pre-copy";
                    case POST_COPY -> "post-copy";
                    default -> "switching";
                };
        return new MigrationProgress(vm, name, sentBytes, remainingBytes, round, throttlePercent);
    }
}
