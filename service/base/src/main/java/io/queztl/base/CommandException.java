package io.queztl.base;

/** An operation has failed: an error code, and a message for the user. */
public final class CommandException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final ErrorCode code;

    /** The message says what failed, where, and what to do. */
    public CommandException(ErrorCode code, String message) {
        super(message);
        this.code = code;
    }

    /** A failure that another exception caused. */
    public CommandException(ErrorCode code, String message, Throwable cause) {
        super(message, cause);
        this.code = code;
    }

    /** An option, request or VM definition is invalid. */
    public static CommandException usage(String message) {
        return new CommandException(ErrorCode.INVALID_ARGUMENT, message);
    }

    /** The kind of failure. */
    public ErrorCode code() {
        return code;
    }
}
