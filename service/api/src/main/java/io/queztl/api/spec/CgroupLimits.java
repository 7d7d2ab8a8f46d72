package io.queztl.api.spec;

/**
 * The limits of a VM, as its container's cgroup shows them.
 *
 * @param memoryBytes 0 if the guest takes memory on demand
 * @param cpuPercent 100 for one core; 0 for no limit
 * @param elasticBytes the size that an elastic guest is to have; 0 for other guests
 */
public record CgroupLimits(long memoryBytes, long cpuPercent, long elasticBytes) {
    private static final int PERIOD_MICROS = 100_000;

    /** Returns the limits for a VM with this much memory and CPU time. */
    public static CgroupLimits of(VmSpec spec, long vmBytes, long cpuPercent) {
        VmSpec.Elastic elastic = spec.maximum().elastic();
        if (elastic != null && elastic.onDemand()) {
            return new CgroupLimits(0, cpuPercent, 0);
        }
        long kernel =
                ProcessSettings.of(spec.guest()).kernelMemory() instanceof Long bytes
                                && bytes < vmBytes
                        ? bytes
                        : 0;
        return new CgroupLimits(
                vmBytes - kernel, cpuPercent, elastic == null ? 0 : vmBytes + bytesForCpus(spec));
    }

    /**
     * Returns what an elastic guest with a limit gets beside its memory, because its kernel needs
     * 1.5 MiB for each vCPU. Two of them are included in {@link ProcessSettings#kernelMemory}.
     */
    public static long bytesForCpus(VmSpec spec) {
        return spec.maximum().elastic() instanceof VmSpec.Elastic elastic && !elastic.onDemand()
                ? Math.ceilDiv(Math.max(spec.mostCpus() - 2, 0) * 3L, 2) << 20
                : 0;
    }

    /** Returns the limits that a VM starts with. */
    public static CgroupLimits of(VmSpec spec) {
        return of(spec, spec.memoryBytes(), spec.limits().cpuPercent());
    }

    /** As the agent reads them ({@code docs/inside/agent.md}). */
    String encoded() {
        return "mmemory.max="
                + memoryMax()
                + ",mcpu.max="
                + cpuMax()
                + (memoryBytes == 0
                        ? ",mmemory.high=max,d,"
                        : elasticBytes == 0 ? "," : ",mmemory.high=max,t,");
    }

    /** Returns the agent's settings for a command with these limits in place of its own. */
    public String replaceIn(String settings) {
        return settings.replaceFirst(
                "mmemory.max=[^,]*,mcpu.max=[^,]*,(mmemory.high=max,[dt],)?", encoded());
    }

    /** Returns a script that updates them in a running container, and does nothing elsewhere. */
    public String updateScript() {
        String script =
                "cd /dev/.queztl || exit 0; echo %s >memory.max && echo %s >cpu.max"
                        .formatted(memoryMax(), cpuMax());
        return elasticBytes == 0
                ? script
                : script
                        + " && echo %d:%d >memory.requests"
                                .formatted(elasticBytes >> 20, memoryBytes);
    }

    private String memoryMax() {
        return memoryBytes == 0 ? "max" : Long.toString(memoryBytes);
    }

    private String cpuMax() {
        return (cpuPercent == 0 ? "max" : Long.toString(cpuPercent * PERIOD_MICROS / 100))
                + " "
                + PERIOD_MICROS;
    }
}
