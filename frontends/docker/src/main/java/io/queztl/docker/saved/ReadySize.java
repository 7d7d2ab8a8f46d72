package io.queztl.docker.saved;

import io.queztl.api.spec.VmSpec;

/**
 * The bytes of memory and of disk up to which a container can grow. Without limits they follow the
 * host's, which differ a little even between hosts of one kind.
 */
record ReadySize(long memory, long disk) {
    /** One step of the default size. The host keeps at least four times as much for itself. */
    private static final long MEMORY_STEP = 128L << 20;

    private static final long AMPLE_DISK = 32L << 30;

    static ReadySize of(VmSpec spec) {
        return new ReadySize(
                spec.maximum().memoryBytes(),
                spec.maximum().elastic() instanceof VmSpec.Elastic elastic
                        ? elastic.diskBytes()
                        : 0);
    }

    /** Whether a snapshot of this size can serve a container of another. */
    boolean suits(ReadySize wanted) {
        return memory <= wanted.memory + MEMORY_STEP
                && memory >= wanted.memory - wanted.memory / 8
                && disk >= Math.min(wanted.disk, AMPLE_DISK);
    }

    /** Returns a VM with this size. */
    VmSpec applyTo(VmSpec spec) {
        VmSpec.Maximum old = spec.maximum();
        VmSpec.Elastic elastic =
                old.elastic() instanceof VmSpec.Elastic kind
                        ? new VmSpec.Elastic(kind.allCpus(), kind.onDemand(), disk)
                        : null;
        return spec.toBuilder().maximum(new VmSpec.Maximum(old.cpus(), memory, elastic)).build();
    }
}
