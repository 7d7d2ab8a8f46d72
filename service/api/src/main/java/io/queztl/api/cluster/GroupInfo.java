package io.queztl.api.cluster;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The state of a group. The components are the JSON keys of {@code queztl group ls --json} and of
 * REST.
 *
 * @param state one of the constants
 * @param image that of its latest revision, as the user named it
 * @param revision counts from 1, and grows with each update
 * @param desired how many members the autoscaler wants
 * @param serving how many members get new connections
 * @param cpuPercent the average CPU use of those that have been measured; null if none has
 * @param failures how often members have failed since the group was last healthy for a minute
 * @param problem why members are missing or a roll-out has halted
 * @param ports the published ports, as in {@code queztl ps}
 * @param addresses the group's address in each of its networks, by the network's name
 * @param members oldest first
 * @param events the latest decisions, oldest first
 */
public record GroupInfo(
        String name,
        String id,
        String state,
        String image,
        long revision,
        GroupPolicy policy,
        int desired,
        int serving,
        @Nullable Double cpuPercent,
        int failures,
        @Nullable String problem,
        List<String> ports,
        Map<String, String> addresses,
        List<Instance> members,
        List<GroupEvent> events) {
    /** The desired number of members serves. */
    public static final String READY = "ready";

    /** Members are being added or removed. */
    public static final String SCALING = "scaling";

    /** Members are missing, because they fail or no node has room. The group keeps trying. */
    public static final String DEGRADED = "degraded";

    /** Members of the latest revision are replacing the others. */
    public static final String UPDATING = "updating";

    /** A member of the latest revision has failed, and the others stay until the next update. */
    public static final String HALTED = "halted";

    /** The members are being deleted, and then the group. */
    public static final String REMOVING = "removing";

    /**
     * A member of the group.
     *
     * @param name of its VM
     * @param id of its VM
     * @param phase {@code starting}, {@code serving} or {@code draining}
     * @param cpuPercent null until it has been healthy for about 10 s
     * @param detail what it waits for, or what is wrong with it
     */
    public record Instance(
            String name,
            String id,
            String node,
            long revision,
            String phase,
            @Nullable Double cpuPercent,
            @Nullable String detail) {}
}
