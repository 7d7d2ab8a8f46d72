package io.queztl.daemon;

import io.queztl.api.request.Failures;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.vmm.config.VmException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.eclipse.jetty.http.HttpStatus;
import org.jspecify.annotations.Nullable;

/** The failure of a request or a task: an HTTP status and a message (RFC 9457). */
final class Problem extends Exception {
    private static final long serialVersionUID = 1L;

    private final int status;
    private final String[] warnings;

    Problem(int status, @Nullable String message, String... warnings) {
        super(Failures.shortened(message));
        this.status = status;
        this.warnings = warnings;
    }

    /** Returns a copy with the warnings that its task had before. */
    Problem with(List<String> earlier) {
        Problem copy = new Problem(status, getMessage(), earlier.toArray(String[]::new));
        copy.initCause(getCause());
        return copy;
    }

    /** The problem for any failure; one that Queztl does not expect has status 500. */
    static Problem of(Throwable e) {
        return switch (e) {
            case Problem problem -> problem;
            case CommandException known -> new Problem(status(known.code()), e.getMessage());
            case VmException vm -> new Problem(status(code(vm.code())), e.getMessage());
            default -> {
                Problem bug = new Problem(500, Failures.bug(e));
                bug.initCause(e);
                yield bug;
            }
        };
    }

    /** The only mapping from error codes to REST's statuses. */
    private static int status(ErrorCode code) {
        return switch (code) {
            case INVALID_ARGUMENT -> 400;
            case DENIED -> 403;
            case NOT_FOUND -> 404;
            case CONFLICT -> 409;
            case BAD_IMAGE,
                    BAD_KERNEL,
                    COMMAND_NOT_EXECUTABLE,
                    COMMAND_NOT_FOUND,
                    GUEST_CRASHED,
                    GUEST_PANICKED,
                    GUEST_RESET,
                    NO_EXIT_STATUS ->
                    422;
            case INTERNAL -> 500;
            case HOST_FAILURE, UNAVAILABLE -> 503;
        };
    }

    private static ErrorCode code(VmException.Code code) {
        return switch (code) {
            case CONFIGURATION -> ErrorCode.INVALID_ARGUMENT;
            case HOST -> ErrorCode.HOST_FAILURE;
        };
    }

    /**
     * Logs the problem if its status is 500.
     *
     * @param what the request or task that failed
     */
    void log(String what) {
        if (status == 500) {
            Failures.log(what, getMessage(), getCause());
        }
    }

    int status() {
        return status;
    }

    /** The members of {@code application/problem+json}. */
    Map<String, Object> members() {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("title", HttpStatus.getMessage(status));
        members.put("status", status);
        members.put("detail", String.valueOf(getMessage()));
        if (warnings.length > 0) {
            members.put("warnings", List.of(warnings));
        }
        return members;
    }
}
