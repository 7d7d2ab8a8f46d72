package io.queztl.docker.container;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.docker.http.DockerException;

/** A container whose guest has booted, and could not execute its command. */
final class StartFailure {
    private StartFailure() {}

    /** Whether a start has failed for that reason. */
    static boolean is(CommandException e) {
        return e.code() == ErrorCode.COMMAND_NOT_EXECUTABLE
                || e.code() == ErrorCode.COMMAND_NOT_FOUND;
    }

    /** The answer. Docker's client chooses its exit status by the words at the beginning. */
    static DockerException toDocker(CommandException e) {
        String kind =
                e.code() == ErrorCode.COMMAND_NOT_FOUND
                        ? "executable file not found"
                        : "permission denied";
        return new DockerException(
                DockerException.BAD_REQUEST,
                "unable to start container process: %s: %s".formatted(kind, e.getMessage()),
                e.code().exitStatus());
    }
}
