package io.queztl.api.spec;

/**
 * The limits of a VM, as its container's cgroup shows them.
 *
 * @param cpuPercent 100 for one core; 0 for no limit
 */
public record CgroupLimits(long memoryBytes, long cpuPercent) {
    private static final int PERIOD_MICROS = 100_000;

    /** Returns the limits for a VM with this much memory and CPU time. */
    public static CgroupLimits of(ProcessSettings settings, long vmBytes, long cpuPercent) {
        long kernel = settings.kernelMemory() instanceof Long bytes && bytes < vmBytes ? bytes : 0;
        return new CgroupLimits(vmBytes - kernel, cpuPercent);
    }

    /** Returns the limits that a VM starts with. */
    public static CgroupLimits of(VmSpec spec) {
        return of(ProcessSettings.of(spec.guest()), spec.memoryBytes(), spec.limits().cpuPercent());
    }

    /** As the agent reads them ({@code docs/inside/agent.md}). */
    String encoded() {
        return "mmemory.max=" + memoryBytes + ",mcpu.max=" + cpuMax() + ",";
    }

    /** Returns a script that updates them in a running container, and does nothing elsewhere. */
    public String updateScript() {
        return "cd /dev/.queztl && echo %d >memory.max && echo %s >cpu.max"
                .formatted(memoryBytes, cpuMax());
    }

    private String cpuMax() {
        return (cpuPercent == 0 ? "max" : Long.toString(cpuPercent * PERIOD_MICROS / 100))
                + " "
                + PERIOD_MICROS;
    }
}
