package io.queztl.daemon;

import io.queztl.api.access.AuditEntry;
import io.queztl.api.access.Role;
import io.queztl.api.access.TokenInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import org.jspecify.annotations.Nullable;

/**
 * The client of a request.
 *
 * @param name of its token; in parentheses if it has no named one
 * @param role null without a valid token
 * @param from its IP address, or {@code socket}
 * @param token null unless it has sent a named one, which may have ended
 */
record Caller(String name, @Nullable Role role, String from, @Nullable TokenInfo token) {
    /** A client of a private socket. */
    static final Caller LOCAL = owner("socket");

    static Caller owner(String from) {
        return new Caller(AuditEntry.OWNER, Role.ADMIN, from, null);
    }

    boolean has(Role needed) {
        return role != null && role.includes(needed);
    }

    /** Refuses a request that needs a higher role. */
    void require(Role needed) {
        if (!has(needed)) {
            throw new CommandException(
                    ErrorCode.DENIED,
                    "this needs the role %s, and token '%s' has the role %s; ask an admin."
                            .formatted(needed, name, role));
        }
    }

    /** Says why it has no role. */
    String problem() {
        return token == null
                ? "missing or wrong token; send 'Authorization: Bearer TOKEN' with a token that 'queztl token create' or 'queztl web' prints."
                : "token '%s' %s; ask an admin for a new one."
                        .formatted(
                                name,
                                token.revoked() ? "was revoked" : "expired at " + token.expires());
    }
}
