package io.queztl.docker.http;

import io.queztl.base.CommandException;
import java.util.LinkedHashMap;
import java.util.Map;

/** A request that is not done: status and sentence of the answer. */
public final class DockerException extends Exception {
    public static final int BAD = 400;
    public static final int UNAUTHORIZED = 401;
    public static final int MISSING = 404;
    public static final int CONFLICT = 409;
    public static final int FAILED = 500;

    /** Docker can do it, and this engine cannot. */
    public static final int UNKNOWN_HERE = 501;

    private static final long serialVersionUID = 1L;

    private final int status;
    private final int code;

    /**
     * @param sentence for the user
     */
    public DockerException(int status, String sentence) {
        this(status, sentence, 0);
    }

    /**
     * @param code what the client is to end with; 0 if it knows better
     */
    public DockerException(int status, String sentence, int code) {
        super(sentence);
        this.status = status;
        this.code = code;
    }

    /** As streams have it that have begun: they end with it. */
    public static Map<String, Object> told(Exception e) {
        String sentence = String.valueOf(e.getMessage());
        Map<String, Object> detail = new LinkedHashMap<>();
        if (e instanceof DockerException known && known.code != 0) {
            detail.put("code", known.code);
        }
        detail.put("message", sentence);
        return Map.of("errorDetail", detail, "error", sentence);
    }

    /** What a command would have ended with. */
    static DockerException of(CommandException e) {
        return new DockerException(
                switch (e.code()) {
                    case INVALID_ARGUMENT -> BAD;
                    case NOT_FOUND -> MISSING;
                    case CONFLICT -> CONFLICT;
                    default -> FAILED;
                },
                String.valueOf(e.getMessage()));
    }

    public int status() {
        return status;
    }
}
