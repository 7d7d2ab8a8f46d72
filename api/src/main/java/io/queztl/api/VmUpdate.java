package io.queztl.api;

import io.queztl.api.spec.Restart;
import org.jspecify.annotations.Nullable;

/**
 * Changes to a VM; a null component stays as it is.
 *
 * @param cpus the number of vCPUs; for a running VM, at most the maximum that it started with
 * @param memoryBytes RAM, with the same bound
 * @param limits in the syntax of {@code --limit}; they replace the limits of the same name
 */
public record VmUpdate(
        @Nullable String name,
        @Nullable Restart restart,
        @Nullable Long cpus,
        @Nullable Long memoryBytes,
        @Nullable String limits) {
    /** Changes nothing. */
    public static final VmUpdate NONE = new VmUpdate(null, null, null, null, null);

    /** Returns a copy that also renames the VM. */
    public VmUpdate withName(@Nullable String other) {
        return new VmUpdate(other, restart, cpus, memoryBytes, limits);
    }

    /** Returns a copy that also sets the restart policy. */
    public VmUpdate withRestart(@Nullable Restart other) {
        return new VmUpdate(name, other, cpus, memoryBytes, limits);
    }

    /** Returns a copy that also sets vCPUs and memory. */
    public VmUpdate withSize(@Nullable Long otherCpus, @Nullable Long otherMemoryBytes) {
        return new VmUpdate(name, restart, otherCpus, otherMemoryBytes, limits);
    }

    /** Returns a copy that also sets limits. */
    public VmUpdate withLimits(@Nullable String other) {
        return new VmUpdate(name, restart, cpus, memoryBytes, other);
    }
}
