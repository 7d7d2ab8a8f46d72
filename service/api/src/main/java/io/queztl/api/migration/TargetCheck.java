package io.queztl.api.migration;

import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.spec.AcceleratorChoice;
import java.util.List;
import java.util.Objects;

/**
 * What a running machine needs from a target. As a task, it asks a runner whether its host has it.
 *
 * @param streamVersion of the migration stream that the source writes
 * @param accelerator that the VM is to use
 * @param cpuFeatures those that the guest has seen
 * @param tscHertz the rate of the guest's time stamp counter
 * @param postCopy whether the target must support post-copy
 */
public record TargetCheck(
        int streamVersion,
        AcceleratorChoice accelerator,
        List<String> cpuFeatures,
        long tscHertz,
        long memoryBytes,
        boolean postCopy)
        implements TargetTask {
    /** Returns what a migration with these options needs. */
    public TargetCheck with(MigrationOptions options) {
        return new TargetCheck(
                streamVersion,
                Objects.requireNonNullElse(options.accelerator(), accelerator),
                cpuFeatures,
                tscHertz,
                memoryBytes,
                options.postCopy());
    }
}
