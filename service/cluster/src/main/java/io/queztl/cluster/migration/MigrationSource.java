package io.queztl.cluster.migration;

import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.cluster.MigrationResult;
import io.queztl.cluster.scheduler.Demand;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The service by which any member has the node of a VM migrate it. */
public interface MigrationSource {
    /**
     * A VM of the node.
     *
     * @param id null for a transient VM
     * @param demand nothing for a stopped VM
     * @param accelerator null for a stopped VM
     */
    record Resident(
            @Nullable String id, String name, Demand demand, @Nullable String accelerator) {}

    /**
     * Migrates a VM of the node; the migration continues if the caller leaves.
     *
     * @param target null for this node
     */
    MigrationResult migrate(
            String vm,
            @Nullable String target,
            MigrationOptions options,
            Consumer<MigrationProgress> progress)
            throws IOException, InterruptedException;

    /**
     * Cancels the migration of a VM of the node.
     *
     * @param force also if only the target knows the outcome, and it does not answer
     */
    void cancel(String vm, boolean force) throws IOException, InterruptedException;

    /** Lists the node's VMs, the running ones first. */
    List<Resident> residents() throws IOException;

    /** Returns the names of other members' distributed VMs of which the node runs a share. */
    List<String> sharedVms();

    /** Returns how many connections the node relays for VMs that have left. */
    int anchoredConnections();
}
