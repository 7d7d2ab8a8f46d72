package io.queztl.cli.backup;

import io.queztl.api.backup.RetentionChange;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that say which backups of a VM stay. */
final class RetentionOptions {
    @Option(names = "--keep-last", paramLabel = "N", description = "keep the N newest backups")
    private @Nullable Integer last;

    @Option(
            names = "--keep-daily",
            paramLabel = "N",
            description = "keep the newest of each of the last N days with a backup")
    private @Nullable Integer daily;

    @Option(
            names = "--keep-weekly",
            paramLabel = "N",
            description = "keep the newest of each of the last N weeks with a backup")
    private @Nullable Integer weekly;

    @Option(
            names = "--keep-monthly",
            paramLabel = "N",
            description = "keep the newest of each of the last N months with a backup")
    private @Nullable Integer monthly;

    /** Returns null if none is given. */
    @Nullable RetentionChange given() {
        return last == null && daily == null && weekly == null && monthly == null
                ? null
                : new RetentionChange(last, daily, weekly, monthly);
    }
}
