package io.queztl.api.access;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A change or a refusal. The subject and the message may contain a client's text.
 *
 * @param who the name of a token, {@code (owner)} or {@code (unknown)}
 * @param from the client's IP address, or {@code socket}
 * @param action such as {@code vm.stop}; the HTTP method for a request that reached no operation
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
