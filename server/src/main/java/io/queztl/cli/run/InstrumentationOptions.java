package io.queztl.cli.run;

import io.queztl.api.spec.DebugOptions;
import io.queztl.base.CommandException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} that show the software CPU at work. */
final class InstrumentationOptions {
    private static final String STANDARD_ERROR = "-";

    @Option(
            names = "--stats",
            arity = "0..1",
            paramLabel = "FORMAT",
            fallbackValue = "table",
            description =
                    "at the end print what was executed, translated and handled to standard error:"
                            + " 'table' (if nothing is given) or 'json'")
    private @Nullable String stats;

    @Option(
            names = "--profile",
            arity = "0..1",
            paramLabel = "FILE",
            fallbackValue = STANDARD_ERROR,
            description =
                    "sample the guest's RIP and at the end print its hottest functions (to"
                            + " standard error if no file is given)")
    private @Nullable String profile;

    @Option(
            names = "--system-map",
            paramLabel = "FILE",
            description =
                    "the kernel's System.map, or the guest's /proc/kallsyms, for the names of"
                            + " --profile")
    private @Nullable Path systemMap;

    @Option(
            names = "--dump-region",
            paramLabel = "ADDRESS",
            description =
                    "write the translated code that holds an address (hexadecimal, linear or"
                            + " physical), or 'all' of it, to files")
    private @Nullable String dumpRegion;

    @Option(
            names = "--dump-dir",
            paramLabel = "DIR",
            description = "folder of --dump-region (default: ${DEFAULT-VALUE})")
    private Path dumpFolder = Path.of("queztl-regions");

    /** For picocli. */
    InstrumentationOptions() {}

    /**
     * What they ask for.
     *
     * @throws CommandException if they do not go together
     */
    DebugOptions.Counters counters() {
        return new DebugOptions.Counters(stats, profile, systemMap, dumpRegion, dumpFolder);
    }
}
