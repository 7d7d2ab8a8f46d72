package io.queztl.api.spec;

import static io.queztl.base.CommandException.usage;

import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Tracing, debugging and profiling, for developers of guests or of Queztl.
 *
 * @param trace print each instruction's address to standard error
 * @param gdb the TCP port of 127.0.0.1 where the VM waits for GDB, 0 for any; or null
 * @param check how much translated code is compared with the interpreter
 * @param debugExit a write of N to port 0xf4 ends the VM with status 2N+1
 * @param debugConsole bytes written to port 0xe9 go to standard output
 * @param counters what the CPU counts and samples
 */
public record DebugOptions(
        boolean trace,
        @Nullable Integer gdb,
        Check check,
        boolean debugExit,
        boolean debugConsole,
        Counters counters) {
    /** All options off. */
    public static final DebugOptions NONE =
            new DebugOptions(
                    false,
                    null,
                    Check.NONE,
                    false,
                    false,
                    new Counters(null, null, null, null, Path.of("queztl-regions")));

    /** Checks the port. */
    public DebugOptions {
        if (gdb != null && (gdb < 0 || gdb > 65_535)) {
            throw usage("--gdb takes a port from 0 to 65535, not %d.".formatted(gdb));
        }
    }

    /** Whether all options are off. */
    public boolean isNone() {
        return !trace
                && gdb == null
                && check == Check.NONE
                && !debugExit
                && !debugConsole
                && counters.isNone();
    }

    /** Returns the options that are devices of the machine, without those of one run. */
    public DebugOptions ofMachine() {
        return new DebugOptions(
                false,
                null,
                Check.NONE,
                debugExit,
                debugConsole,
                new Counters(null, null, null, null, counters.dumpFolder()));
    }

    /** How much translated code is also interpreted, to compare the two. */
    public enum Check {
        /** None. */
        NONE,
        /** The first runs of each piece, and some of the later ones. */
        SAMPLES,
        /** All. */
        ALL
    }

    /**
     * What the CPU counts, samples and shows of its code.
     *
     * @param format how the counters are printed at the end, {@code table} or {@code json}; null
     *     for not at all
     * @param profile the file that gets the guest's hottest functions, {@code -} for standard
     *     error; or null
     * @param systemMap the names of the kernel's functions for it; or null
     * @param dumpRegion the address whose translated code is written to files, hexadecimal, or
     *     {@code all}; or null
     * @param dumpFolder where those files go
     */
    public record Counters(
            @Nullable String format,
            @Nullable String profile,
            @Nullable Path systemMap,
            @Nullable String dumpRegion,
            Path dumpFolder) {
        /** Checks that the options are compatible. */
        public Counters {
            if (format != null && !format.equals("table") && !format.equals("json")) {
                throw usage("--stats takes 'table' or 'json', not '%s'.".formatted(format));
            }
            if (systemMap != null && profile == null) {
                throw usage(
                        "--system-map needs --profile, for which it supplies the function names.");
            }
        }

        boolean isNone() {
            return format == null && profile == null && dumpRegion == null;
        }
    }
}
