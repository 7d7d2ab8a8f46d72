package io.queztl.docker.http;

import io.queztl.base.CommandException;
import java.util.LinkedHashMap;
import java.util.Map;

/** A failed request, with the HTTP status and message of its response. */
public final class DockerException extends Exception {
    public static final int BAD_REQUEST = 400;
    public static final int UNAUTHORIZED = 401;
    public static final int NOT_FOUND = 404;
    public static final int CONFLICT = 409;
    public static final int FAILED = 500;

    /** Docker supports the request, and this engine does not. */
    public static final int NOT_IMPLEMENTED = 501;

    private static final long serialVersionUID = 1L;

    private final int status;
    private final int code;

    /**
     * @param message the error message
     */
    public DockerException(int status, String message) {
        this(status, message, 0);
    }

    /**
     * @param code the client's exit status; 0 to let the client choose
     */
    public DockerException(int status, String message, int code) {
        super(message);
        this.status = status;
        this.code = code;
    }

    /** An error as the last line of a JSON stream. */
    public static Map<String, Object> streamError(Exception e) {
        String message = String.valueOf(e.getMessage());
        Map<String, Object> detail = new LinkedHashMap<>();
        if (e instanceof DockerException known && known.code != 0) {
            detail.put("code", known.code);
        }
        detail.put("message", message);
        return Map.of("errorDetail", detail, "error", message);
    }

    /** What a command would have ended with. */
    static DockerException of(CommandException e) {
        return new DockerException(
                switch (e.code()) {
                    case INVALID_ARGUMENT -> BAD_REQUEST;
                    case NOT_FOUND -> NOT_FOUND;
                    case CONFLICT -> CONFLICT;
                    default -> FAILED;
                },
                String.valueOf(e.getMessage()));
    }

    public int status() {
        return status;
    }

    /** An invalid request: status 400. */
    public static DockerException invalid(String message) {
        return new DockerException(BAD_REQUEST, message);
    }
}
