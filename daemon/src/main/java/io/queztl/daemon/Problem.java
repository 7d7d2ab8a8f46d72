package io.queztl.daemon;

import io.queztl.base.CommandException;
import io.queztl.docker.request.Failures;
import io.queztl.vmm.config.VmException;
import java.util.LinkedHashMap;
import java.util.Map;
import org.eclipse.jetty.http.HttpStatus;
import org.jspecify.annotations.Nullable;

/** Why a request is not done: a sentence, and a status of HTTP (RFC 9457). */
final class Problem extends Exception {
    private static final long serialVersionUID = 1L;

    private final int status;

    Problem(int status, @Nullable String sentence) {
        super(Failures.shortened(sentence));
        this.status = status;
    }

    /** What a command would end with, as HTTP has it. */
    static Problem of(CommandException e) {
        return new Problem(
                switch (e.code()) {
                    case INVALID_ARGUMENT -> 400;
                    case NOT_FOUND -> 404;
                    case CONFLICT -> 409;
                    case BAD_IMAGE, BAD_KERNEL -> 422;
                    case HOST_FAILURE -> 503;
                    default -> 500;
                },
                e.getMessage());
    }

    static Problem of(VmException e) {
        return new Problem(
                switch (e.code()) {
                    case CONFIGURATION -> 400;
                    case HOST -> 503;
                },
                e.getMessage());
    }

    /** Status 500, for an exception that Queztl does not expect. */
    static Problem bug(Throwable e) {
        Problem problem = new Problem(500, Failures.bug(e));
        problem.initCause(e);
        return problem;
    }

    /** Logs it if its status is 500, as the failure of a request or a task. */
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
        return members;
    }
}
