package io.queztl.api.request;

import java.io.IOException;

/**
 * A request that is malformed or past a {@link Limit}. It is an {@code IOException} so that the
 * stream of a body can throw it.
 */
public final class RequestException extends IOException {
    private static final long serialVersionUID = 1L;

    private final int status;

    /**
     * @param status of the HTTP response
     * @param message for the user
     */
    public RequestException(int status, String message) {
        super(message);
        this.status = status;
    }

    /** The status of the HTTP response. */
    public int status() {
        return status;
    }
}
