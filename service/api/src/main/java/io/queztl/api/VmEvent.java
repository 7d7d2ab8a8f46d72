package io.queztl.api;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * An event of a persistent VM, a group or a node. The components are the JSON keys of {@code queztl
 * events --json}.
 *
 * @param time in UTC, as {@link java.time.Instant} writes it
 * @param event {@code create}, {@code start}, {@code end}, {@code rename}, {@code remove}, {@code
 *     migrate}, {@code failover}, {@code set-aside}, {@code oom}, {@link #WARNING}, or the VM's new
 *     health status; for a group, {@link #GROUP} and a word; for a node, {@link #NODE_WARNING}
 * @param status the exit status, for {@code end}
 * @param labels the VM's labels at that time; null in events of earlier versions
 * @param image the name of its image, if it has one
 * @param node the cluster member on which it happened; null without a cluster
 * @param message the text of a warning, or what has happened to a group
 */
public record VmEvent(
        String time,
        String event,
        String id,
        String name,
        @Nullable Integer status,
        @Nullable Map<String, String> labels,
        @Nullable String image,
        @Nullable String node,
        @Nullable String message) {
    /** What the events of groups begin with. */
    public static final String GROUP = "group-";

    /** A failure that concerns a VM, and that Queztl has continued after. */
    public static final String WARNING = "warning";

    /** Such a failure of a node's daemon or link. Its id and name are empty. */
    public static final String NODE_WARNING = "node-warning";

    /** Returns a copy that names its node. */
    public VmEvent on(String other) {
        return new VmEvent(time, event, id, name, status, labels, image, other, message);
    }
}
