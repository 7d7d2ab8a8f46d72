package io.queztl.cli.run;

import static io.queztl.base.CommandException.usage;

import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.base.CommandException;
import io.queztl.base.process.Durations;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The health check options of {@code docker run}. */
final class HealthOptions {
    private static final long LEAST_NANOS = 1_000_000;

    @Option(
            names = "--health-cmd",
            paramLabel = "COMMAND",
            description =
                    "with -d or --agent, a shell command that periodically checks the"
                            + " guest's health; 'queztl ps' shows the result (default: the image's"
                            + " HEALTHCHECK)")
    private @Nullable String command;

    @Option(
            names = "--health-interval",
            paramLabel = "TIME",
            description = "time between checks, such as 1m30s (default: 30s)")
    private @Nullable String interval;

    @Option(
            names = "--health-timeout",
            paramLabel = "TIME",
            description = "time limit of a check (default: 30s)")
    private @Nullable String timeout;

    @Option(
            names = "--health-retries",
            paramLabel = "N",
            description = "consecutive failures that make the VM unhealthy (default: 3)")
    private @Nullable Integer retries;

    @Option(
            names = "--health-start-period",
            paramLabel = "TIME",
            description = "time after the start during which failures do not count")
    private @Nullable String startPeriod;

    @Option(
            names = "--health-start-interval",
            paramLabel = "TIME",
            description = "time between checks during the start period (default: 5s)")
    private @Nullable String startInterval;

    @Option(names = "--no-healthcheck", description = "disable the image's health check")
    private boolean none;

    /** For picocli. */
    HealthOptions() {}

    /**
     * Applies the options to a health check.
     *
     * @param agent whether the guest has the agent, which runs the check
     * @param ours whether the guest has Queztl's init, which starts the agent
     * @param image whether an image may supply what the options leave out
     * @param base the check of a VM description, or null
     * @return null if neither asks for anything
     * @throws CommandException if an option is invalid, or the guest cannot run checks
     */
    @Nullable HealthCheckSpec read(
            boolean agent, boolean ours, boolean image, @Nullable HealthCheckSpec base) {
        boolean given =
                Stream.of(command, interval, timeout, retries, startPeriod, startInterval)
                        .anyMatch(Objects::nonNull);
        if (none && given) {
            throw usage("--no-healthcheck cannot be combined with the --health options.");
        }
        if (none) {
            return image ? HealthCheckSpec.DISABLED : null;
        }
        if (!given) {
            return base;
        }
        HealthCheckSpec defaults = base == null || base.disabled() ? HealthCheckSpec.NONE : base;
        if (command == null && !image && defaults.test().isEmpty()) {
            throw usage("the --health options need a --health-cmd.");
        }
        if (!agent) {
            throw usage("the --health options need the guest's agent; add -d or --agent.");
        }
        if (!ours) {
            throw usage(
                    "--health-cmd needs a guest with Queztl's init, which starts the agent; leave it"
                            + " out.");
        }
        if (retries != null && retries < 1) {
            throw usage("--health-retries must be at least 1, not %d.".formatted(retries));
        }
        return new HealthCheckSpec(
                        command == null ? List.of() : List.of("CMD-SHELL", command),
                        List.of(),
                        "",
                        nanos("interval", interval),
                        nanos("timeout", timeout),
                        nanos("start-period", startPeriod),
                        nanos("start-interval", startInterval),
                        retries == null ? 0 : retries)
                .or(defaults);
    }

    /** Returns 0 if the option is absent. */
    private static long nanos(String name, @Nullable String text) {
        Duration time = text == null ? Duration.ZERO : Durations.parse(text);
        if (time == null || text != null && time.toNanos() < LEAST_NANOS) {
            throw usage("--health-%s takes a time such as 1m30s, not '%s'.".formatted(name, text));
        }
        return time.toNanos();
    }
}
