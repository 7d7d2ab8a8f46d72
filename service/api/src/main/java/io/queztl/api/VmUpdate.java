package io.queztl.api;

import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.Restart;
import org.jspecify.annotations.Nullable;

/**
 * Changes to a VM; a null component stays as it is.
 *
 * @param cpus the number of vCPUs; for a running VM, at most the maximum that it started with
 * @param memoryBytes RAM, with the same bound
 * @param limits in the syntax of {@code --limit}; they replace the limits of the same name
 * @param ha whether it fails over; only for a stopped VM
 */
public record VmUpdate(
        @Nullable String name,
        @Nullable Restart restart,
        @Nullable Long cpus,
        @Nullable Long memoryBytes,
        @Nullable String limits,
        PlacementSpec.@Nullable Ha ha) {
    /** Changes nothing. */
    public static final VmUpdate NONE = new VmUpdate(null, null, null, null, null);

    /** Creates an update that leaves failover as it is. */
    public VmUpdate(
            @Nullable String name,
            @Nullable Restart restart,
            @Nullable Long cpus,
            @Nullable Long memoryBytes,
            @Nullable String limits) {
        this(name, restart, cpus, memoryBytes, limits, null);
    }

    /** Returns a copy that also sets the failover mode. */
    public VmUpdate withHa(PlacementSpec.@Nullable Ha other) {
        return new VmUpdate(name, restart, cpus, memoryBytes, limits, other);
    }

    /** Returns a copy that also renames the VM. */
    public VmUpdate withName(@Nullable String other) {
        return new VmUpdate(other, restart, cpus, memoryBytes, limits, ha);
    }

    /** Returns a copy that also sets the restart policy. */
    public VmUpdate withRestart(@Nullable Restart other) {
        return new VmUpdate(name, other, cpus, memoryBytes, limits, ha);
    }

    /** Returns a copy that also sets vCPUs and memory. */
    public VmUpdate withSize(@Nullable Long otherCpus, @Nullable Long otherMemoryBytes) {
        return new VmUpdate(name, restart, otherCpus, otherMemoryBytes, limits, ha);
    }

    /** Returns a copy that also sets limits. */
    public VmUpdate withLimits(@Nullable String other) {
        return new VmUpdate(name, restart, cpus, memoryBytes, other, ha);
    }
}
