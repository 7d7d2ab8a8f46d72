package io.queztl.cluster.migration;

import io.queztl.store.vm.Place;
import java.io.IOException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The folders and processes of one node's VMs, as the {@link Reconciler} sees them. */
interface VmCopies {
    /** Returns the place of each folder that a migration has touched, by the VM's id. */
    Map<String, Place> places();

    /** Returns the place of a VM's folder; null if there is none. */
    @Nullable Place place(String vm);

    /** Returns whether a runner of this node is still sending a VM. */
    boolean isSending(String vm, String migration) throws InterruptedException;

    /** Tells that runner to stop; false if it has already told the target to run. */
    boolean cancel(String vm, String migration) throws InterruptedException;

    /** At the target: returns whether the guest has run here. If not, it never will. */
    boolean settle(String vm, String migration) throws IOException, InterruptedException;

    /** At the target: records that no further step of a migration may be taken. */
    void close(String migration) throws IOException;

    /** Returns whether {@link #close} was called, also by an earlier daemon. */
    boolean isClosed(String migration);

    /** Drops that record, since the cluster state no longer has the migration. */
    void forget(String migration) throws IOException;

    /** Makes a folder the VM's own, and resumes a guest that waits for the outcome. */
    void keep(String vm, Place place) throws IOException, InterruptedException;

    /**
     * Ends a copy's process and deletes its files, or sets them aside if the guest has run from
     * them; false if that has to be repeated.
     */
    boolean discard(String vm, Place place) throws IOException, InterruptedException;
}
