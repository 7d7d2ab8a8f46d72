package io.queztl.cli.run;

import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} about the VM's control socket. */
final class ControlOptions {
    @Option(
            names = "--name",
            paramLabel = "NAME",
            description = "the VM's name (default: vm1, vm2 and so on)")
    private @Nullable String name;

    /** For picocli. */
    ControlOptions() {}

    /** Returns the requested name, or null. */
    @Nullable String name() {
        return name;
    }
}
