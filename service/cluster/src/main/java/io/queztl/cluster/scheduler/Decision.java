package io.queztl.cluster.scheduler;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import org.jspecify.annotations.Nullable;

/**
 * The scheduler's answer for one VM.
 *
 * @param node null if no node can take the VM
 * @param reason why that node was chosen, or why none was; a clause without a full stop
 */
public record Decision(@Nullable String node, String reason) {
    /**
     * Returns the node.
     *
     * @throws CommandException if there is none
     */
    public String require() {
        if (node == null) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    reason
                            + "; stop other VMs, add a node, or see 'queztl cluster config' and 'queztl cluster label'.");
        }
        return node;
    }
}
