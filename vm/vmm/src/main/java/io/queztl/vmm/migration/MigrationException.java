package io.queztl.vmm.migration;

import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import org.jspecify.annotations.Nullable;

/** A migration did not complete. The message is for the user, and has no final full stop. */
public final class MigrationException extends IOException {
    private static final long serialVersionUID = 1L;

    /** What has become of the VM. */
    public enum Failure {
        /** The migration was cancelled; the VM continues at the source. */
        CANCELLED,
        /** The VM continues at the source, unless it has ended by itself. */
        FAILED,
        /**
         * The target may be running. The VM stays paused at the source until {@link
         * MigrationSender#resume} or {@link MigrationSender#abandon}.
         */
        UNDECIDED,
        /**
         * Post-copy broke off, and the VM has ended at the source. It has ended at the target too,
         * unless the last page had arrived there.
         */
        LOST
    }

    private final Failure failure;

    MigrationException(Failure failure, String message, @Nullable Throwable cause) {
        super(message, cause);
        this.failure = failure;
    }

    MigrationException(String message) {
        this(Failure.FAILED, message, null);
    }

    /** Converts any error of a migration's thread. */
    static MigrationException of(Throwable e) {
        return e instanceof MigrationException known
                ? known
                : new MigrationException(Failure.FAILED, describe(e), e);
    }

    /** The other side has violated the format. */
    static MigrationException malformed(String what) {
        return new MigrationException("the migration stream is invalid: " + what);
    }

    static String describe(Throwable e) {
        return switch (e) {
            case BufferUnderflowException _ -> Reasons.of(malformed("a frame is too short"));
            case InterruptedException _ -> "the migration was interrupted";
            case OutOfMemoryError _ -> "there is not enough memory for the migration";
            default -> Reasons.withFile(e);
        };
    }

    /** What has become of the VM. */
    public Failure failure() {
        return failure;
    }
}
