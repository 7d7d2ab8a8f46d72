package io.queztl.api;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The state of a VM. The components are the JSON keys of {@code queztl ps --json} and of REST.
 *
 * @param pid its runner's process, on its node
 * @param state {@code running}, {@code paused}, {@code ending}, {@code silent} or {@code starting};
 *     without a process, {@code created}, {@code ended} or {@code damaged}; in a cluster also
 *     {@code unknown} or {@code migrating}
 * @param reason why it paused by itself, is silent or is damaged
 * @param ports the host ports that are forwarded to it
 * @param id null for a transient VM
 * @param created when it was created, in UTC
 * @param started when its last run started
 * @param ended when that run ended
 * @param status the exit status of that run, as {@code queztl run} would have returned it
 * @param outcome how that run ended, in two or three words
 * @param restart its restart policy
 * @param health {@code starting}, {@code healthy} or {@code unhealthy}, if it has a health check
 * @param node the cluster member that it is on; null without a cluster
 * @param checkpoint null unless it fails over
 * @param image the name of its image, or else the kind of its guest in brackets; null if unknown
 * @param command what it runs, as a shell line of limited length
 * @param labels null if it has none
 * @param accelerator {@code kvm} or {@code software}, while it runs
 * @param acceleratorReason why that one was selected
 * @param confinement how far its process is confined
 */
public record VmInfo(
        String name,
        @Nullable Long pid,
        String state,
        @Nullable String reason,
        @Nullable Long cpus,
        @Nullable Long memoryBytes,
        @Nullable Long uptimeSeconds,
        @Nullable List<String> ports,
        @Nullable String id,
        @Nullable String created,
        @Nullable String started,
        @Nullable String ended,
        @Nullable Integer status,
        @Nullable String outcome,
        @Nullable String restart,
        @Nullable String health,
        @Nullable String node,
        @Nullable CheckpointInfo checkpoint,
        @Nullable String image,
        @Nullable String command,
        @Nullable Map<String, String> labels,
        @Nullable String accelerator,
        @Nullable String acceleratorReason,
        @Nullable String confinement) {
    /** The state of a VM that has never been started. */
    public static final String CREATED = "created";

    /** The state of a VM whose runner has no control socket yet. */
    public static final String STARTING = "starting";

    /** The state of a VM whose runner does not answer. */
    public static final String SILENT = "silent";

    /** The state of a VM whose last run is over. */
    public static final String ENDED = "ended";

    /** The state of a stopped VM whose files cannot be used. */
    public static final String DAMAGED = "damaged";

    /** The state of a VM whose node does not answer. */
    public static final String UNKNOWN = "unknown";

    /** The state of a VM that has left one node, and is not listed by the next yet. */
    public static final String MIGRATING = "migrating";

    /** Creates the state of a VM of which only the run is known. */
    public VmInfo(
            String name,
            @Nullable Long pid,
            String state,
            @Nullable String reason,
            @Nullable Long cpus,
            @Nullable Long memoryBytes,
            @Nullable Long uptimeSeconds,
            @Nullable List<String> ports,
            @Nullable String id,
            @Nullable String created,
            @Nullable String started,
            @Nullable String ended,
            @Nullable Integer status,
            @Nullable String outcome,
            @Nullable String restart,
            @Nullable String health,
            @Nullable String node) {
        this(
                name,
                pid,
                state,
                reason,
                cpus,
                memoryBytes,
                uptimeSeconds,
                ports,
                id,
                created,
                started,
                ended,
                status,
                outcome,
                restart,
                health,
                node,
                null,
                null,
                null,
                null,
                null,
                null,
                null);
    }

    /** Returns a copy that names its node. */
    public VmInfo on(String other) {
        return new VmInfo(
                name,
                pid,
                state,
                reason,
                cpus,
                memoryBytes,
                uptimeSeconds,
                ports,
                id,
                created,
                started,
                ended,
                status,
                outcome,
                restart,
                health,
                other,
                checkpoint,
                image,
                command,
                labels,
                accelerator,
                acceleratorReason,
                confinement);
    }

    /** Returns whether the VM has a runner process. */
    public boolean active() {
        return !state.equals(CREATED) && !state.equals(ENDED) && !state.equals(DAMAGED);
    }

    /** Returns the string that identifies the VM most exactly in calls of {@link Node}. */
    public String key() {
        return id == null ? name : id;
    }
}
