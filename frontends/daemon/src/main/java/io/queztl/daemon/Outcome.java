package io.queztl.daemon;

import io.queztl.api.task.TaskInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorDetail;
import org.jspecify.annotations.Nullable;

/**
 * How a task has ended.
 *
 * @param state see {@link TaskInfo}
 * @param summary a sentence for the user
 * @param result its JSON value
 * @param problem null only if all was done
 */
record Outcome(String state, String summary, @Nullable Object result, @Nullable Problem problem) {
    /** All was done. */
    static Outcome done(@Nullable Object result, String summary) {
        return new Outcome(TaskInfo.DONE, summary, result, null);
    }

    /** The work has a result, but not the requested one. */
    static Outcome shortOf(String state, Object result, Problem problem) {
        return new Outcome(state, String.valueOf(problem.getMessage()), result, problem);
    }

    /** The work has thrown an exception. */
    static Outcome of(Throwable e) {
        Problem problem = Problem.of(e);
        boolean cancelled =
                e instanceof InterruptedException
                        || e instanceof CommandException known
                                && known.detail() == ErrorDetail.MIGRATION_CANCELLED;
        return new Outcome(
                cancelled ? TaskInfo.CANCELLED : TaskInfo.FAILED,
                String.valueOf(problem.getMessage()),
                null,
                problem);
    }
}
