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
                    "on exit, print execution and translation statistics to standard"
                            + " error: 'table' (default) or 'json'")
    private @Nullable String stats;

    @Option(
            names = "--profile",
            arity = "0..1",
            paramLabel = "FILE",
            fallbackValue = STANDARD_ERROR,
            description =
                    "sample the guest's RIP, and on exit print its hottest functions"
                            + " (default: to standard error)")
    private @Nullable String profile;

    @Option(
            names = "--system-map",
            paramLabel = "FILE",
            description =
                    "the kernel's System.map, or the guest's /proc/kallsyms, for the"
                            + " symbols of --profile")
    private @Nullable Path systemMap;

    @Option(
            names = "--dump-region",
            paramLabel = "ADDRESS",
            description =
                    "write the translated code that contains an address (hexadecimal,"
                            + " linear or physical), or 'all' of it, to files")
    private @Nullable String dumpRegion;

    @Option(
            names = "--dump-dir",
            paramLabel = "DIR",
            description = "folder of --dump-region (default: ${DEFAULT-VALUE})")
    private Path dumpFolder = Path.of("queztl-regions");

    /** For picocli. */
    InstrumentationOptions() {}

    /**
     * Returns the requested instrumentation.
     *
     * @throws CommandException if the options conflict
     */
    DebugOptions.Counters counters() {
        return new DebugOptions.Counters(stats, profile, systemMap, dumpRegion, dumpFolder);
    }
}
