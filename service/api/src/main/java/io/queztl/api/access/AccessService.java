package io.queztl.api.access;

import io.queztl.base.Secret;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The tokens and the audit log of a node, or of its cluster. Failures are {@code
 * CommandException}s.
 */
public interface AccessService {
    /** How long a token is valid unless its creator chooses. */
    Duration DEFAULT_VALIDITY = Duration.ofDays(90);

    /** The most entries that {@link #audit} returns. */
    int MAX_ENTRIES = 10_000;

    /** A new token. Its secret is not stored. */
    record NewToken(Secret secret, TokenInfo token) {}

    /**
     * The end of the audit log.
     *
     * @param entries oldest first
     * @param silentNodes the members whose entries are missing
     */
    record Audit(List<AuditEntry> entries, List<String> silentNodes) {}

    /**
     * Creates a token.
     *
     * @param validity null for no expiry
     */
    NewToken createToken(String name, Role role, @Nullable Duration validity)
            throws IOException, InterruptedException;

    /** Lists the tokens that are not revoked, by name. */
    List<TokenInfo> tokens();

    /** Revokes a token, which also ends its connections. */
    void revokeToken(String name) throws IOException, InterruptedException;

    /** Returns the newest entries of all members. */
    Audit audit(int limit) throws IOException, InterruptedException;
}
