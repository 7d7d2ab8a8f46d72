package io.queztl.runner.cpu;

import io.queztl.api.control.StatisticsReport;
import io.queztl.api.spec.DebugOptions;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.emulator.instrumentation.Instrumentation;
import io.queztl.emulator.instrumentation.Profiler;
import io.queztl.emulator.instrumentation.SymbolMap;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The counters, profiler and region dumps of the software CPU, and their reports. */
public final class Instruments {
    /** Fewer functions than any kernel has: Debian's packages carry a System.map of one line. */
    private static final int FEWEST_SYMBOLS = 100;

    private static final String STANDARD_ERROR = "-";

    private final DebugOptions.Counters requested;
    private final Instrumentation instrumentation = new Instrumentation();
    private @Nullable Profiler profiler;
    private @Nullable SymbolMap symbols;

    /**
     * Sets up the requested instruments.
     *
     * @throws CommandException if a file cannot be read or written
     */
    public Instruments(DebugOptions.Counters requested) {
        this.requested = requested;
        if (requested.format() != null) {
            instrumentation.countUserMode();
        }
        if (requested.profile() != null) {
            prepareProfile(requested.profile());
        }
        if (requested.dumpRegion() != null) {
            prepareDump(requested.dumpRegion());
        }
    }

    /** The hooks to give to the software CPU. */
    Instrumentation instrumentation() {
        return instrumentation;
    }

    private void prepareProfile(String file) {
        Path map = requested.systemMap();
        if (map != null) {
            try {
                symbols = SymbolMap.read(map);
            } catch (IOException e) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "--system-map: cannot read '%s' (%s).".formatted(map, e.getMessage()));
            }
            if (symbols.size() < FEWEST_SYMBOLS) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        ("--system-map: '%s' has almost no symbols; save the guest's /proc/kallsyms and use that file.")
                                .formatted(map));
            }
        }
        if (!file.equals(STANDARD_ERROR)) {
            try {
                Files.writeString(Path.of(file), "");
            } catch (IOException e) {
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        "--profile: cannot write '%s' (%s).".formatted(file, e.getMessage()));
            }
        }
        profiler = new Profiler(Profiler.DEFAULT_RATE);
        instrumentation.profile(profiler);
    }

    private void prepareDump(String which) {
        try {
            Files.createDirectories(requested.dumpFolder());
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "--dump-dir: cannot create '%s' (%s)."
                            .formatted(requested.dumpFolder(), e.getMessage()));
        }
        if (which.equals("all")) {
            instrumentation.dump(requested.dumpFolder());
            return;
        }
        try {
            String digits = which.startsWith("0x") ? which.substring(2) : which;
            instrumentation.dump(requested.dumpFolder(), Long.parseUnsignedLong(digits, 16));
        } catch (NumberFormatException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--dump-region takes a hexadecimal address or 'all', not '%s'."
                            .formatted(which));
        }
    }

    /** Uses the System.map beside a kernel, if none was named and that one has real symbols. */
    public void kernel(Path file) {
        String name = String.valueOf(file.getFileName());
        if (profiler == null || symbols != null || !name.startsWith("vmlinuz-")) {
            return;
        }
        Path map = file.resolveSibling("System.map-" + name.substring("vmlinuz-".length()));
        try {
            if (Files.isReadable(map)) {
                SymbolMap read = SymbolMap.read(map);
                symbols = read.size() < FEWEST_SYMBOLS ? null : read;
            }
        } catch (IOException e) {
            symbols = null; // the map is optional
        }
    }

    /**
     * Prints the requested reports, after the guest has ended.
     *
     * @param counters those of the accelerator
     */
    public void report(PrintStream err, Map<String, Map<String, Number>> counters) {
        Profiler p = profiler;
        String file = requested.profile();
        if (p != null && file != null) {
            p.stop();
            String text = ProfileReport.text(p.profile(symbols), symbols != null);
            if (file.equals(STANDARD_ERROR)) {
                err.print(text);
            } else {
                try {
                    Files.writeString(Path.of(file), text);
                } catch (IOException e) {
                    err.println(
                            "queztl: --profile: cannot write '%s' (%s)."
                                    .formatted(file, e.getMessage()));
                }
            }
        }
        if (requested.format() != null) {
            StatisticsReport report = new StatisticsReport(counters);
            err.print(requested.format().equals("json") ? report.json() : report.table());
        }
        if (requested.dumpRegion() != null) {
            err.println(
                    "queztl: --dump-region: %d regions written to %s"
                            .formatted(instrumentation.dumped(), requested.dumpFolder()));
        }
    }
}
