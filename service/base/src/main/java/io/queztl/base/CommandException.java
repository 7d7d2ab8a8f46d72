package io.queztl.base;

import io.queztl.linux.Redaction;
import org.jspecify.annotations.Nullable;

/**
 * An operation has failed: an error code, and a message for the user. The message passes {@link
 * Redaction}, since it often quotes an argument.
 */
public final class CommandException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final ErrorCode code;
    private @Nullable ErrorDetail detail;

    /** The message says what failed, where, and what to do. */
    public CommandException(ErrorCode code, String message) {
        super(Redaction.apply(message));
        this.code = code;
    }

    /** A failure that another exception caused. */
    public CommandException(ErrorCode code, String message, Throwable cause) {
        super(Redaction.apply(message), cause);
        this.code = code;
    }

    /** An option, request or VM definition is invalid. */
    public static CommandException usage(String message) {
        return new CommandException(ErrorCode.INVALID_ARGUMENT, message);
    }

    /** Whether a failure is more than a race with another client, or a node that is away. */
    public static boolean isLasting(Exception e) {
        return !(e instanceof CommandException known)
                || (known.code != ErrorCode.NOT_FOUND
                        && known.code != ErrorCode.CONFLICT
                        && known.code != ErrorCode.UNAVAILABLE);
    }

    /** Returns a copy with a detail, if there is one. */
    public CommandException with(@Nullable ErrorDetail which) {
        if (which == null) {
            return this;
        }
        CommandException copy = new CommandException(code, String.valueOf(getMessage()), this);
        copy.detail = which;
        return copy;
    }

    /** Which failure it is, for the few that callers react to; otherwise null. */
    public @Nullable ErrorDetail detail() {
        return detail;
    }

    /** The kind of failure. */
    public ErrorCode code() {
        return code;
    }
}
