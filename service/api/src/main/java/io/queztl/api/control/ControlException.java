package io.queztl.api.control;

/** A request to a running VM has failed; the message is for the user. */
public final class ControlException extends Exception {
    private static final long serialVersionUID = 1L;

    /** Creates an error for the client. */
    public ControlException(String message) {
        super(message);
    }

    /** Creates an error with the message of its cause. */
    public ControlException(Exception cause) {
        this(String.valueOf(cause.getMessage()), cause);
    }

    /** Creates an error with a cause. */
    public ControlException(String message, Throwable cause) {
        super(message, cause);
    }
}
