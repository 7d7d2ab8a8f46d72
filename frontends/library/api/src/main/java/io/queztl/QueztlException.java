package io.queztl;

import java.util.Optional;

public final class QueztlException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private QueztlException() {}

    public enum Code {
        INVALID_ARGUMENT,
        BAD_KERNEL,
        BAD_IMAGE,
        HOST_FAILURE,
        NOT_FOUND,
        CONFLICT,
        GUEST_ENDED,
        COMMAND_NOT_FOUND,
        COMMAND_NOT_EXECUTABLE,
        INTERRUPTED,
        INTERNAL,
        UNAVAILABLE
    }

    public native Code code();

    public native Optional<GuestExit> exit();
}
