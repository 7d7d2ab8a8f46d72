package io.queztl.api;

import io.queztl.api.migration.TargetTask;
import io.queztl.linux.Log;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * The one message that a runner receives: the VM that it is to run ({@code
 * docs/formats/launch.md}).
 *
 * @param vm the VM; a name in its spec is the one that it runs under, and null asks for a free one
 * @param id the stored VM that the runner locks and records its run in; null for a transient VM
 * @param log the file for the VM's output; null for a foreground run in a pool worker, which
 *     receives the client's standard streams
 * @param parent the VM ends when the process with this pid does; null if it outlives all others
 * @param quiet the runner reports warnings, but not the steps of the start
 * @param pool the key of the pool that the receiver must belong to; null for a new process
 * @param migration what the runner does as the target of a migration; null to start the guest
 * @param debug the runner writes debug lines; by default, if the sender does
 */
public record LaunchRequest(
        VmDefinition vm,
        @Nullable String id,
        @Nullable Path log,
        @Nullable Long parent,
        boolean quiet,
        @Nullable String pool,
        @Nullable TargetTask migration,
        boolean debug) {
    /** The version of the protocol. A runner rejects requests of any other. */
    public static final int VERSION = 1;

    /** Creates a request with the log level of this process. */
    public LaunchRequest(
            VmDefinition vm,
            @Nullable String id,
            @Nullable Path log,
            @Nullable Long parent,
            boolean quiet,
            @Nullable String pool,
            @Nullable TargetTask migration) {
        this(vm, id, log, parent, quiet, pool, migration, Log.isDebug());
    }

    /** Creates a request to start a guest. */
    public LaunchRequest(
            VmDefinition vm,
            @Nullable String id,
            @Nullable Path log,
            @Nullable Long parent,
            boolean quiet,
            @Nullable String pool) {
        this(vm, id, log, parent, quiet, pool, null);
    }

    /** Returns the request for a foreground run in a pool worker. */
    public static LaunchRequest foreground(VmDefinition vm, boolean quiet) {
        return new LaunchRequest(vm, null, null, null, quiet, null);
    }

    /** Returns a copy that is addressed to a worker of a pool. */
    public LaunchRequest toPool(String key) {
        return new LaunchRequest(vm, id, log, parent, quiet, key, null, debug);
    }
}
