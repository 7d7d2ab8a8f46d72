package io.queztl.api.cluster;

import io.queztl.base.CommandException;
import java.util.function.Consumer;

/**
 * What a user can order of a cluster's failover. Failures are reported as {@link CommandException}.
 */
public interface FailoverService {
    /**
     * Moves a VM to another node without its own: from its checkpoint, or from Ceph. It waits for
     * no late node, and accepts any loss.
     *
     * @param force also if the VM's node answers, and has its folder
     * @return the VM's new node
     */
    String order(String vm, boolean force, Consumer<String> progress) throws InterruptedException;

    /**
     * Shuts down the guests of all nodes, and waits for their last checkpoints. A node starts and
     * takes no VM until its host has booted again.
     *
     * @param undo end that at once instead
     * @param progress receives lines for standard error
     */
    void shutDown(boolean undo, Consumer<String> progress) throws InterruptedException;
}
