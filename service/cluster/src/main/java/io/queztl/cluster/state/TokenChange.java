package io.queztl.cluster.state;

import io.queztl.api.access.TokenInfo;
import java.util.HashMap;
import java.util.Map;

/** A change of clients' tokens. A revoked one stays, so that an older backup cannot revive it. */
public sealed interface TokenChange extends Change {
    /** The state version that introduced them. */
    int VERSION = 4;

    @Override
    default int version() {
        return VERSION;
    }

    @Override
    default ClusterState apply(ClusterState state) {
        Map<String, TokenInfo> tokens = new HashMap<>(state.settings().tokens());
        edit(tokens);
        return state.withSettings(state.settings().withTokens(tokens));
    }

    /** Changes the tokens, whose keys are the hashes of their secrets. */
    void edit(Map<String, TokenInfo> tokens);

    /** Adds a token with a free name. */
    record CreateClientToken(String hash, TokenInfo token) implements TokenChange {
        @Override
        public void edit(Map<String, TokenInfo> tokens) {
            token.requireFreeName(tokens.values());
            tokens.put(hash, token);
        }
    }

    /** Adds a token of a new member or of a backup, even if another has its name. */
    record AdoptClientToken(String hash, TokenInfo token) implements TokenChange {
        @Override
        public void edit(Map<String, TokenInfo> tokens) {
            tokens.merge(
                    hash, token, (known, given) -> given.revoked() ? known.asRevoked() : known);
        }
    }

    /** Revokes all tokens of a name. */
    record RevokeClientToken(String name) implements TokenChange {
        @Override
        public void edit(Map<String, TokenInfo> tokens) {
            tokens.replaceAll((_, token) -> token.holds(name) ? token.asRevoked() : token);
        }
    }
}
