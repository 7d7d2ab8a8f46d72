package io.queztl.vmm.config;

/**
 * The limits on a VM's use of host resources; 0 for no limit.
 *
 * @param cpuPercent CPU time of its process, where 100 is one core
 * @param diskBytes bytes read and written per second, on all disks together
 * @param diskOperations requests per second, on all disks together
 * @param netBytes bytes per second in each direction
 * @param cpuShares its weight under CPU contention; 0 means 1,024, the weight of other programs
 */
public record Limits(
        long cpuPercent, long diskBytes, long diskOperations, long netBytes, long cpuShares) {
    /** No limits. */
    public static final Limits NONE = new Limits(0, 0, 0, 0, 0);

    /** How {@link #parse} wants it. */
    public static final String SYNTAX = "cpu=CORES,disk=SIZE,iops=N,net=SIZE,shares=N";

    /** Below that a guest does not come as far as to see its limit. */
    private static final int LEAST_PERCENT = 1;

    /** As Docker has them. */
    private static final long LEAST_SHARES = 2, MOST_SHARES = 262_144;

    /** Refuses what is less than nothing. */
    public Limits {
        if (cpuPercent < 0 || diskBytes < 0 || diskOperations < 0 || netBytes < 0) {
            throw wrong("a limit must not be negative.");
        }
        if (cpuShares != 0 && (cpuShares < LEAST_SHARES || cpuShares > MOST_SHARES)) {
            throw wrong(
                    "CPU shares must be %d to %d, not %d."
                            .formatted(LEAST_SHARES, MOST_SHARES, cpuShares));
        }
    }

    private static VmException wrong(String sentence) {
        return new VmException(VmException.Code.CONFIGURATION, sentence);
    }

    /**
     * Reads limits in place of these, such as {@code cpu=0.5,disk=10M}; the others stay.
     *
     * @throws VmException if it makes no sense
     */
    public Limits parse(String text) {
        Limits now = this;
        for (String part : text.split(",", -1)) {
            int equals = part.indexOf('=');
            String name = part.substring(0, Math.max(equals, 0));
            String value = part.substring(equals + 1);
            now =
                    switch (name) {
                        case "cpu" -> now.withCpu(percent(value));
                        case "disk" -> now.with(size(value), now.diskOperations, now.netBytes);
                        case "iops" -> now.with(now.diskBytes, count("iops", value), now.netBytes);
                        case "net" -> now.with(now.diskBytes, now.diskOperations, size(value));
                        case "shares" -> now.withShares(count("shares", value));
                        default ->
                                throw wrong(
                                        "limits must have the form %s, not '%s'."
                                                .formatted(SYNTAX, part));
                    };
        }
        return now;
    }

    /** Returns a copy with another CPU limit. */
    public Limits withCpu(long percent) {
        return new Limits(percent, diskBytes, diskOperations, netBytes, cpuShares);
    }

    /** Returns a copy with another CPU weight. */
    public Limits withShares(long shares) {
        return new Limits(cpuPercent, diskBytes, diskOperations, netBytes, shares);
    }

    private Limits with(long disk, long operations, long net) {
        return new Limits(cpuPercent, disk, operations, net, cpuShares);
    }

    private static long percent(String cores) {
        if (!cores.matches("[0-9]{1,4}(\\.[0-9]{1,6})?")) {
            throw wrong(
                    "a CPU limit must be a number of cores, such as 0.5, not '%s'."
                            .formatted(cores));
        }
        double value = Double.parseDouble(cores);
        return value == 0 ? 0 : Math.max(LEAST_PERCENT, Math.round(value * 100));
    }

    private static long count(String name, String text) {
        if (!text.matches("[0-9]{1,12}")) {
            throw wrong("'%s' must be a whole number, not '%s'.".formatted(name, text));
        }
        return Long.parseLong(text);
    }

    private static long size(String text) {
        return text.equals("0") ? 0 : MemorySize.parse(text);
    }

    /** Whether it has a limit on CPU time, or a weight. */
    public boolean limitsCpu() {
        return cpuPercent != 0 || cpuShares != 0;
    }
}
