package io.queztl.vmm.migration;

import java.util.Locale;

/** The points at which each side calls its observer, in order; tests inject faults there. */
public enum MigrationStep {
    /** The offer is sent. */
    SOURCE_OFFERED,
    /** The disks and memory of the first round are sent. */
    SOURCE_PRE_COPY,
    /** Before the final pause. */
    SOURCE_CONVERGED,
    SOURCE_PAUSED,
    SOURCE_STATE_SENT,
    /** The target is ready; the last step at which the migration can be cancelled. */
    SOURCE_READY,
    /** The hand-over is committed at the source, and GO is not sent yet. */
    SOURCE_LEFT,
    SOURCE_GO_SENT,
    /** The target runs, and the remaining pages are about to be pushed. */
    SOURCE_POST_COPY,
    /** The target runs and has everything. */
    SOURCE_RAN,

    TARGET_OFFERED,
    TARGET_BUILT,
    /** The first round has arrived, and is not acknowledged yet. */
    TARGET_PRE_COPY,
    /** The final state is restored, and READY is not sent yet. */
    TARGET_RESTORED,
    TARGET_READY_SENT,
    /** GO has arrived. */
    TARGET_GO,
    /** The hand-over is committed at the target, and the guest has not started. */
    TARGET_HERE,
    /** The guest runs, and RAN is not sent yet. */
    TARGET_STARTED,
    /** RAN is sent, and the pushed pages are about to be read. */
    TARGET_POST_COPY;

    /** The name in lower case with hyphens, such as {@code source-paused}. */
    public String label() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
