package io.queztl.docker.http;

import io.queztl.base.CommandException;
import java.util.LinkedHashMap;
import java.util.Map;

/** A failed request, with the HTTP status and message of its response. */
public final class DockerException extends Exception {
    public static final int BAD_REQUEST = 400;
    public static final int UNAUTHORIZED = 401;
    public static final int FORBIDDEN = 403;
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

    /** Maps a failure of the node to its HTTP status. */
    public static DockerException of(CommandException e) {
        String message = String.valueOf(e.getMessage());
        return switch (e.code()) {
            case INVALID_ARGUMENT -> invalid(message);
            case NOT_FOUND -> new DockerException(NOT_FOUND, message);
            case CONFLICT -> new DockerException(CONFLICT, message);
            case COMMAND_NOT_FOUND -> startFailure("executable file not found", e);
            case COMMAND_NOT_EXECUTABLE -> startFailure("permission denied", e);
            default -> new DockerException(FAILED, message);
        };
    }

    /** Docker's client chooses its exit status by matching {@code reason}. */
    private static DockerException startFailure(String reason, CommandException e) {
        return new DockerException(
                BAD_REQUEST,
                "unable to start container process: %s: %s".formatted(reason, e.getMessage()),
                e.code().exitStatus());
    }

    public int status() {
        return status;
    }

    /** An invalid request: status 400. */
    public static DockerException invalid(String message) {
        return new DockerException(BAD_REQUEST, message);
    }

    /** A request that the object's present state does not allow. */
    public static DockerException conflict(String message) {
        return new DockerException(CONFLICT, message);
    }
}
