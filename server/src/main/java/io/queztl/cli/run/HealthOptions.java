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

/** How a guest is asked whether it is well, as {@code docker run} has it. */
final class HealthOptions {
    private static final long LEAST_NANOS = 1_000_000;

    @Option(
            names = "--health-cmd",
            paramLabel = "COMMAND",
            description =
                    "with -d or --agent, ask the guest's shell by this now and then whether all is"
                            + " well, which 'queztl ps' shows (default: as IMAGE says)")
    private @Nullable String command;

    @Option(
            names = "--health-interval",
            paramLabel = "TIME",
            description = "between two of them, such as 1m30s (default: 30s)")
    private @Nullable String interval;

    @Option(
            names = "--health-timeout",
            paramLabel = "TIME",
            description = "how long one may take (default: 30s)")
    private @Nullable String timeout;

    @Option(
            names = "--health-retries",
            paramLabel = "N",
            description = "how many have to fail in a row (default: 3)")
    private @Nullable Integer retries;

    @Option(
            names = "--health-start-period",
            paramLabel = "TIME",
            description = "how long the guest has to start, while failures do not count")
    private @Nullable String startPeriod;

    @Option(
            names = "--health-start-interval",
            paramLabel = "TIME",
            description = "between two of them while it starts (default: 5s)")
    private @Nullable String startInterval;

    @Option(names = "--no-healthcheck", description = "do not ask, whatever IMAGE says")
    private boolean none;

    /** For picocli. */
    HealthOptions() {}

    /**
     * What they ask for.
     *
     * @param agent whether the guest is to have the agent, which asks
     * @param ours whether Queztl starts it up, without which there is none
     * @param image whether there is an image, which may say what they leave out
     * @param user whom its command runs as; null for the image's own, else root
     * @return null if nobody is to ask
     * @throws CommandException if an option is written differently
     */
    @Nullable HealthCheckSpec order(
            boolean agent, boolean ours, boolean image, @Nullable String user) {
        boolean asked =
                Stream.of(command, interval, timeout, retries, startPeriod, startInterval)
                        .anyMatch(Objects::nonNull);
        if (none && asked) {
            throw usage("--no-healthcheck leaves nothing for the other --health options to say.");
        }
        if (none || !asked && !(image && agent && ours)) {
            return null;
        }
        if (command == null && !image) {
            throw usage("--health-interval and the like need a --health-cmd.");
        }
        if (!agent) {
            throw usage(
                    "--health-cmd and the like have the guest's agent ask: say -d, or --agent.");
        }
        if (!ours) {
            throw usage(
                    "--health-cmd is for guests that Queztl starts up, which have an agent that asks;"
                            + " leave it out.");
        }
        if (retries != null && retries < 1) {
            throw usage("--health-retries takes a number from 1 on, not %d.".formatted(retries));
        }
        return new HealthCheckSpec(
                command == null ? List.of() : List.of("CMD-SHELL", command),
                List.of(),
                user == null ? "" : user,
                nanos("interval", interval),
                nanos("timeout", timeout),
                nanos("start-period", startPeriod),
                nanos("start-interval", startInterval),
                retries == null ? 0 : retries);
    }

    /** 0 if nothing is said. */
    private static long nanos(String name, @Nullable String text) {
        Duration time = text == null ? Duration.ZERO : Durations.parse(text);
        if (time == null || text != null && time.toNanos() < LEAST_NANOS) {
            throw usage("--health-%s takes a time such as 1m30s, not '%s'.".formatted(name, text));
        }
        return time.toNanos();
    }
}
