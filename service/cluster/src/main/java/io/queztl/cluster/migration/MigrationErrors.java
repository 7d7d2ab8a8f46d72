package io.queztl.cluster.migration;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.ErrorDetail;
import java.nio.file.NoSuchFileException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The ways in which a migration ends badly, as messages for the user. */
final class MigrationErrors {
    private MigrationErrors() {}

    /** The VM stays at its source. */
    static CommandException failed(String vm, String target, Exception cause) {
        if (cause instanceof CommandException known
                && clause(known).startsWith("cannot migrate VM")) {
            return known;
        }
        return new CommandException(
                cause instanceof CommandException known ? known.code() : ErrorCode.HOST_FAILURE,
                "cannot migrate VM '%s' to node '%s': %s."
                        .formatted(
                                vm,
                                target,
                                clause(cause)
                                        .replace("cannot migrate VM '%s': ".formatted(vm), "")),
                cause);
    }

    static CommandException cancelled(String vm) {
        return new CommandException(
                        ErrorCode.CONFLICT, "the migration of VM '%s' was cancelled.".formatted(vm))
                .with(ErrorDetail.MIGRATION_CANCELLED);
    }

    static CommandException undecided(String vm, Migration migration, Exception cause) {
        return new CommandException(
                ErrorCode.UNAVAILABLE,
                ("VM '%1$s' is held on node '%2$s', because it may already be running on node '%3$s' (%4$s). The"
                                + " migration ends by itself when that node answers; if it is down for good, run 'queztl"
                                + " migrate --cancel --force %1$s' to resume the VM on '%2$s'.")
                        .formatted(vm, migration.source(), migration.target(), clause(cause)),
                cause);
    }

    /** Replaces {@link #undecided} for a VM with {@code --ha}. */
    static CommandException failsOver(String vm, Migration migration) {
        return new CommandException(
                ErrorCode.UNAVAILABLE,
                "VM '%s' may already be running on node '%s', which does not answer; if that node stays silent, the cluster restarts the VM on '%s'."
                        .formatted(vm, migration.target(), migration.source()));
    }

    static CommandException lost(String vm, String target, @Nullable String reason) {
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "VM '%1$s' has ended, because post-copy failed (%3$s); its disk is on node '%2$s', where 'queztl start %1$s' boots it."
                        .formatted(
                                vm,
                                target,
                                clause(Objects.requireNonNullElse(reason, "a process has ended"))));
    }

    static CommandException ended(String vm, String target, @Nullable String outcome) {
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "VM '%1$s' has ended during its migration (%3$s); its disk is on node '%2$s', where 'queztl start %1$s' boots it."
                        .formatted(
                                vm,
                                target,
                                Objects.requireNonNullElse(outcome, "its process was killed")));
    }

    static CommandException tooLate(String vm, String target) {
        return new CommandException(
                ErrorCode.CONFLICT,
                "cannot cancel the migration: VM '%s' has already been handed over to node '%s'."
                        .formatted(vm, target));
    }

    static CommandException notMigrating(String vm) {
        return new CommandException(ErrorCode.CONFLICT, "VM '%s' is not migrating.".formatted(vm));
    }

    private static String clause(Exception cause) {
        return clause(
                cause instanceof NoSuchFileException missing
                        ? missing.getFile() + " does not exist"
                        : Objects.requireNonNullElse(
                                cause.getMessage(), cause.getClass().getSimpleName()));
    }

    private static String clause(String sentence) {
        return sentence.endsWith(".") ? sentence.substring(0, sentence.length() - 1) : sentence;
    }
}
