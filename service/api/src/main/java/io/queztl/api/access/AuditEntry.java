package io.queztl.api.access;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A change or a refusal. The subject and the message may contain a client's text.
 *
 * @param who the name of a token, {@code (owner)} or {@code (unknown)}
 * @param from the client's IP address, {@code socket}, or a front end that needs no token: {@code
 *     command}, {@code docker} or {@code library}
 * @param action such as {@code vm.stop}
 * @param message why it has failed, or was refused
 * @param node the member that received the request; null without a cluster
 */
public record AuditEntry(
        Instant time,
        String who,
        String from,
        String action,
        String subject,
        Result result,
        @Nullable String message,
        @Nullable String node) {
    /** The {@link #who} of the user who runs the node. */
    public static final String OWNER = "(owner)";

    /** What became of a request. */
    public enum Result {
        DONE,
        FAILED,
        REFUSED
    }

    /** Returns a copy that names its member. */
    public AuditEntry on(String member) {
        return new AuditEntry(time, who, from, action, subject, result, message, member);
    }
}
