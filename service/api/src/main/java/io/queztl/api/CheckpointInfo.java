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
 * @param problem why a checkpoint cannot be taken or sent, or why flushes wait or are not kept
 * @param synchronous whether a failover also keeps all that the guest has flushed since
 */
public record CheckpointInfo(
        @Nullable String taken,
        @Nullable Long ageSeconds,
        List<String> nodes,
        @Nullable String problem,
        boolean synchronous) {
    /** That of a VM without a checkpoint yet. */
    public static final CheckpointInfo NONE =
            new CheckpointInfo(null, null, List.of(), null, false);
}
