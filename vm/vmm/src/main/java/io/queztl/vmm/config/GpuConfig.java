package io.queztl.vmm.config;

import java.util.Locale;

/**
 * A GPU for OpenCL programs.
 *
 * @param backend what runs the kernels
 * @param memoryBytes the limit on device memory; 0 for {@link #DEFAULT_MEMORY}
 * @param timePercent the share of time in which kernels may run; 0 for all of it
 */
public record GpuConfig(Backend backend, long memoryBytes, int timePercent)
        implements DeviceConfig {
    /** Device memory if nothing is said, in bytes. */
    public static final long DEFAULT_MEMORY = 1L << 30;

    /** How {@link #parse} wants it. */
    public static final String SYNTAX = "simulator|host|cluster[,memory=SIZE][,time=PERCENT]";

    /** The simulator with the default limits. */
    public static final GpuConfig DEFAULT = new GpuConfig(Backend.SIMULATOR, 0, 0);

    private static final long LEAST_MEMORY = 16L << 20;
    private static final long MOST_MEMORY = 2L << 30;

    /** What runs the kernels. */
    public enum Backend {
        /** Queztl's simulator, on the host's CPUs. */
        SIMULATOR,
        /** The host's OpenCL driver. */
        HOST,
        /** The simulators of all nodes of the cluster, a device for each. */
        CLUSTER
    }

    /** Checks the limits. */
    public GpuConfig {
        if (memoryBytes == 0) {
            memoryBytes = DEFAULT_MEMORY;
        }
        if (timePercent == 0) {
            timePercent = 100;
        }
        if (memoryBytes < LEAST_MEMORY || memoryBytes > MOST_MEMORY) {
            throw invalid(
                    "a GPU must have 16M to 2G of memory, not %s."
                            .formatted(MemorySize.format(memoryBytes)));
        }
        if (timePercent < 1 || timePercent > 100) {
            throw invalid(
                    "a GPU's share of time must be 1 to 100 percent, not %d."
                            .formatted(timePercent));
        }
    }

    /**
     * Reads {@link #SYNTAX}; the back end may be left out.
     *
     * @throws VmException if it is written differently
     */
    public static GpuConfig parse(String text) {
        Backend backend = Backend.SIMULATOR;
        long memory = 0;
        int percent = 0;
        for (String part : text.split(",", -1)) {
            if (part.matches("simulator|host|cluster")) {
                backend = Backend.valueOf(part.toUpperCase(Locale.ROOT));
            } else if (part.startsWith("memory=")) {
                memory = MemorySize.parse(part.substring("memory=".length()));
            } else if (part.matches("time=[1-9]\\d{0,5}%?")) {
                percent = Integer.parseInt(part.replaceAll("\\D", ""));
            } else {
                throw invalid("--gpu takes %s, not '%s'.".formatted(SYNTAX, part));
            }
        }
        return new GpuConfig(backend, memory, percent);
    }

    private static VmException invalid(String message) {
        return new VmException(VmException.Code.CONFIGURATION, message);
    }
}
