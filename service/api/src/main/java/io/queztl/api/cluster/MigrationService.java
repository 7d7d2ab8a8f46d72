package io.queztl.api.cluster;

import io.queztl.base.CommandException;
import java.io.IOException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Migrates VMs. Failures are reported as {@link CommandException}; the VM then stays at its source.
 */
public interface MigrationService {
    /**
     * Migrates a persistent VM, running or not. The migration continues if the caller leaves.
     *
     * @param node the target; null for the VM's own node, which replaces the VM's process
     */
    MigrationResult migrate(
            String vm,
            @Nullable String node,
            MigrationOptions options,
            Consumer<MigrationProgress> progress)
            throws IOException, InterruptedException;

    /**
     * Cancels the migration of a VM.
     *
     * @throws CommandException if it has none, or the guest already runs at the target
     */
    void cancel(String vm) throws InterruptedException;

    /**
     * Cancels a migration even if its target does not answer, so that a paused source resumes. If
     * the guest has run at the target, that copy is deleted when the target returns.
     */
    void forceCancel(String vm) throws InterruptedException;

    /** Keeps new VMs off a node, and migrates its VMs to the other nodes. */
    DrainResult drain(String node, MigrationOptions options, Consumer<MigrationProgress> progress)
            throws IOException, InterruptedException;

    /** Lets a drained node take VMs again. */
    void undrain(String node) throws InterruptedException;
}
