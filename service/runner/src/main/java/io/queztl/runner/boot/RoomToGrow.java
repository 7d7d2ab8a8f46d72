package io.queztl.runner.boot;

import io.queztl.api.spec.DebugOptions;
import io.queztl.api.spec.VmSpec;
import io.queztl.linux.UsableMemory;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.VfioConfig;

/**
 * Gives a long-lived whole system empty slots for vCPUs and memory, unless its user has set a
 * maximum. Each boot decides that anew for its host, so the VM's description does not have them.
 */
public final class RoomToGrow {
    private static final int LEAST_CPUS = 4, MOST_CPUS = 32;

    /** An interrupt message can address no more. */
    private static final int ADDRESSABLE_CPUS = 255;

    /** KVM keeps tables for RAM that is never used, so the room is not that of a large host. */
    private static final long LEAST_MEMORY = 16L << 30;

    private static final int MEMORY_FACTOR = 8;
    private static final long MOST_MEMORY = 448L << 30;
    private static final long MEMORY_STEP = 128L << 20;

    /** With more, the balloon might take the last PCI slot. */
    private static final int MOST_DEVICES = 20;

    private RoomToGrow() {}

    /** Returns the spec for a boot on this host. */
    public static VmSpec add(VmSpec spec) {
        return isSuitable(spec)
                ? add(
                        spec,
                        Runtime.getRuntime().availableProcessors(),
                        UsableMemory.measure().totalBytes())
                : spec;
    }

    static VmSpec add(VmSpec spec, int hostCpus, long hostBytes) {
        long wanted = Math.min(spec.memoryBytes(), MOST_MEMORY) * MEMORY_FACTOR;
        long bytes = Math.min(Math.clamp(wanted, LEAST_MEMORY, MOST_MEMORY), hostBytes);
        return spec.toBuilder()
                .maximum(
                        new VmSpec.Maximum(
                                Math.max(spec.cpus(), Math.clamp(hostCpus, LEAST_CPUS, MOST_CPUS)),
                                Math.max(spec.memoryBytes(), bytes & -MEMORY_STEP),
                                null,
                                true))
                .build();
    }

    private static boolean isSuitable(VmSpec spec) {
        return spec.guest().isWholeSystem()
                && (spec.maximum().isNone() || spec.maximum().hasSlots())
                && !spec.isScaled()
                && spec.cpus() <= ADDRESSABLE_CPUS
                && spec.inspection().check() == DebugOptions.Check.NONE
                && spec.inspection().gdb() == null
                && spec.devices().size() <= MOST_DEVICES
                && spec.devices(BalloonConfig.class).isEmpty()
                && spec.devices(VfioConfig.class).isEmpty();
    }
}
