package io.queztl.api.task;

import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state of a task. The components are the JSON keys of {@code queztl tasks --json} and of REST.
 *
 * @param id unique in one run of its daemon
 * @param subject the name of the VM, node, backup or other thing that it works on
 * @param node the member whose daemon has it; null for the daemon that was asked
 * @param who the name of the token or the schedule that has started it
 * @param state one of the constants
 * @param progress its latest step
 * @param summary a sentence about its result or its failure; null while it runs
 */
public record TaskInfo(
        long id,
        String kind,
        String subject,
        @Nullable String node,
        String who,
        Instant begun,
        @Nullable Instant ended,
        String state,
        @Nullable String progress,
        @Nullable String summary,
        List<String> warnings) {
    /** The state until it ends. */
    public static final String RUNNING = "running";

    /** The state after it has done all that was requested. */
    public static final String DONE = "done";

    /** The state after it has left some of its work undone. */
    public static final String INCOMPLETE = "incomplete";

    /** The state after an error, or a check that has found damage. */
    public static final String FAILED = "failed";

    /** The state after a user has cancelled it. */
    public static final String CANCELLED = "cancelled";

    /** Returns a copy that names its node. */
    public TaskInfo on(String other) {
        return new TaskInfo(
                id, kind, subject, other, who, begun, ended, state, progress, summary, warnings);
    }
}
