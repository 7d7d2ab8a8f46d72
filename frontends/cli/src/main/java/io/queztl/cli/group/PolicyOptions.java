package io.queztl.cli.group;

import io.queztl.api.cluster.GroupPolicy;
import io.queztl.base.CommandException;
import io.queztl.base.process.Durations;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options for a {@link GroupPolicy}. */
final class PolicyOptions {
    @Option(names = "--min", paramLabel = "N", description = "the fewest members (a new group: 1)")
    private @Nullable Integer min;

    @Option(
            names = "--max",
            paramLabel = "N",
            description = "the most members (a new group: as many as --min)")
    private @Nullable Integer max;

    @Option(
            names = "--cpu-target",
            paramLabel = "PERCENT",
            description = "the members' average CPU use to aim at, from 1 to 90 (a new group: 70)")
    private @Nullable String cpuTarget;

    @Option(
            names = "--shrink-after",
            paramLabel = "TIME",
            description =
                    "how long the load must have been low before the group shrinks (a new group: 5m)")
    private @Nullable String shrinkAfter;

    @Option(
            names = "--start-timeout",
            paramLabel = "TIME",
            description = "how long a member may take to become healthy (a new group: 3m)")
    private @Nullable String startTimeout;

    @Option(
            names = "--drain-timeout",
            paramLabel = "TIME",
            description =
                    "how long a member that leaves may keep its connections (a new group: 30s)")
    private @Nullable String drainTimeout;

    /** For picocli. */
    PolicyOptions() {}

    /**
     * Returns what the options change.
     *
     * @param count both bounds, or null
     */
    GroupPolicy.Patch patch(@Nullable Integer count) {
        if (count != null && (min != null || max != null)) {
            throw CommandException.usage(
                    "COUNT sets both --min and --max; give either it or them.");
        }
        if (cpuTarget != null && !cpuTarget.matches("[0-9]{1,9}%?")) {
            throw CommandException.usage(
                    "--cpu-target takes a percentage such as 70, not '%s'.".formatted(cpuTarget));
        }
        return new GroupPolicy.Patch(
                count == null ? min : count,
                count == null ? max : count,
                cpuTarget == null ? null : Integer.valueOf(cpuTarget.replace("%", "")),
                seconds("--shrink-after", shrinkAfter),
                seconds("--start-timeout", startTimeout),
                seconds("--drain-timeout", drainTimeout));
    }

    private static @Nullable Integer seconds(String option, @Nullable String text) {
        if (text == null) {
            return null;
        }
        Duration time = text.equals("0") ? Duration.ZERO : Durations.parse(text);
        if (time == null || time.toNanosPart() != 0) {
            throw CommandException.usage(
                    "%s takes a time in whole seconds, such as 1m30s, not '%s'."
                            .formatted(option, text));
        }
        return (int) Math.min(time.toSeconds(), Integer.MAX_VALUE);
    }
}
