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

/** What shows the software CPU at work, and what is printed of it. */
public final class Instruments {
    /** Fewer functions than any kernel has: Debian's packages carry a System.map of one line. */
    private static final int FEWEST_SYMBOLS = 100;

    private static final String STANDARD_ERROR = "-";

    private final DebugOptions.Counters wanted;
    private final Instrumentation sight = new Instrumentation();
    private @Nullable Profiler profiler;
    private @Nullable SymbolMap symbols;

    /**
     * Makes what the CPU is to be given.
     *
     * @throws CommandException if a file cannot be read or written
     */
    public Instruments(DebugOptions.Counters wanted) {
        this.wanted = wanted;
        if (wanted.format() != null) {
            sight.countUserMode();
        }
        if (wanted.profile() != null) {
            prepareProfile(wanted.profile());
        }
        if (wanted.dumpRegion() != null) {
            prepareDump(wanted.dumpRegion());
        }
    }

    /** What the CPU is given. */
    Instrumentation sight() {
        return sight;
    }

    private void prepareProfile(String file) {
        Path map = wanted.systemMap();
        if (map != null) {
            try {
                symbols = SymbolMap.read(map);
            } catch (IOException e) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "--system-map: '%s' cannot be read (%s).".formatted(map, e.getMessage()));
            }
            if (symbols.size() < FEWEST_SYMBOLS) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        ("--system-map: '%s' names hardly any function; save the guest's own"
                                        + " /proc/kallsyms and name that.")
                                .formatted(map));
            }
        }
        if (!file.equals(STANDARD_ERROR)) {
            try {
                Files.writeString(Path.of(file), "");
            } catch (IOException e) {
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        "--profile: '%s' cannot be written (%s).".formatted(file, e.getMessage()));
            }
        }
        profiler = new Profiler(Profiler.DEFAULT_RATE);
        sight.profile(profiler);
    }

    private void prepareDump(String which) {
        try {
            Files.createDirectories(wanted.dumpFolder());
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "--dump-dir: '%s' cannot be made (%s)."
                            .formatted(wanted.dumpFolder(), e.getMessage()));
        }
        if (which.equals("all")) {
            sight.dump(wanted.dumpFolder());
            return;
        }
        try {
            String digits = which.startsWith("0x") ? which.substring(2) : which;
            sight.dump(wanted.dumpFolder(), Long.parseUnsignedLong(digits, 16));
        } catch (NumberFormatException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--dump-region takes a hexadecimal address or 'all', not '%s'."
                            .formatted(which));
        }
    }

    /** Takes the map that lies beside a kernel, if none was named and it has one worth the name. */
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
            symbols = null; // nobody asked for it
        }
    }

    /**
     * Prints what was asked for, after the guest has ended.
     *
     * @param counters what the accelerator has counted
     */
    public void report(PrintStream err, Map<String, Map<String, Number>> counters) {
        Profiler p = profiler;
        String file = wanted.profile();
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
                            "queztl: --profile: '%s' cannot be written (%s)."
                                    .formatted(file, e.getMessage()));
                }
            }
        }
        if (wanted.format() != null) {
            StatisticsReport report = new StatisticsReport(counters);
            err.print(wanted.format().equals("json") ? report.json() : report.table());
        }
        if (wanted.dumpRegion() != null) {
            err.println(
                    "queztl: --dump-region: %d regions written to %s"
                            .formatted(sight.dumped(), wanted.dumpFolder()));
        }
    }
}
