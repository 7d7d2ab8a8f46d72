package io.queztl.daemon.docker;

import io.queztl.server.CommandException;

/** A container whose guest has booted, and could not execute its command. */
final class StartFailure {
    private static final int CANNOT_RUN = 126;
    private static final int NOT_FOUND = 127;

    private StartFailure() {}

    /** Whether a start has failed for that reason. */
    static boolean is(CommandException e) {
        return e.status() == CANNOT_RUN || e.status() == NOT_FOUND;
    }

    /** The answer. Docker's client chooses its exit status by the words at the beginning. */
    static DockerException answer(CommandException e) {
        String kind = e.status() == NOT_FOUND ? "executable file not found" : "permission denied";
        return new DockerException(
                DockerException.BAD,
                "unable to start container process: %s: %s".formatted(kind, e.getMessage()),
                e.status());
    }
}
