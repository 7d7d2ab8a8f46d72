package io.queztl.api;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * How well an {@code --ha} VM is protected against the loss of its node.
 *
 * @param taken a failover keeps all that the guest had written by then, in UTC; null while the VM
 *     has no checkpoint
 * @param ageSeconds how long ago that was
 * @param nodes the other nodes that have the checkpoint
 * @param problem why a checkpoint cannot be taken or sent
 */
public record CheckpointInfo(
        @Nullable String taken,
        @Nullable Long ageSeconds,
        List<String> nodes,
        @Nullable String problem) {
    /** That of a VM without a checkpoint yet. */
    public static final CheckpointInfo NONE = new CheckpointInfo(null, null, List.of(), null);
}
