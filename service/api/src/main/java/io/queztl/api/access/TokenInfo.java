package io.queztl.api.access;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.Secret;
import io.queztl.linux.Sha256;
import java.time.Instant;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/**
 * A named token, without its secret.
 *
 * @param expires null for never
 */
public record TokenInfo(
        String name, Role role, Instant created, @Nullable Instant expires, boolean revoked) {
    /** Checks the name. */
    public TokenInfo {
        if (!name.matches("[A-Za-z0-9][A-Za-z0-9_.@-]{0,62}")) {
            throw CommandException.usage(
                    "invalid 'name' for a token; use up to 63 letters, digits, '_', '.', '@' and '-', starting with a letter or digit.");
        }
    }

    /** Returns what nodes store in place of a secret. */
    public static String hash(Secret secret) {
        return Sha256.hex(secret.reveal());
    }

    /** Returns whether it admits a client at some time. */
    public boolean isValid(Instant time) {
        return !revoked && (expires == null || time.isBefore(expires));
    }

    /** Returns a revoked copy. */
    public TokenInfo asRevoked() {
        return new TokenInfo(name, role, created, expires, true);
    }

    /** Returns whether it has a name. Revoking a token frees its name. */
    public boolean holds(String other) {
        return !revoked && name.equals(other);
    }

    /** Refuses this token if another holds its name. */
    public void requireFreeName(Collection<TokenInfo> others) {
        if (others.stream().anyMatch(other -> other.holds(name))) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "there is a token '%s' already; revoke it, or choose another name."
                            .formatted(name));
        }
    }
}
