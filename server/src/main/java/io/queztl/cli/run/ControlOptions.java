package io.queztl.cli.run;

import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} about the VM's control socket. */
final class ControlOptions {
    @Option(
            names = "--name",
            paramLabel = "NAME",
            description =
                    "what 'queztl ps', 'stats', 'stop' and so on call the VM (default: vm1, vm2"
                            + " and so on)")
    private @Nullable String name;

    /** For picocli. */
    ControlOptions() {}

    /** What was given, or null. */
    @Nullable String name() {
        return name;
    }
}
