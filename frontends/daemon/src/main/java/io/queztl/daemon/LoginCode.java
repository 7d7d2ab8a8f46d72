package io.queztl.daemon;

import io.queztl.api.access.AccessService;
import io.queztl.api.access.Role;
import io.queztl.api.access.TokenInfo;
import io.queztl.base.Secret;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The one-time code on an appliance's console, for which a client gets an admin's token. It exists
 * only while no admin has a token. Its 80 bits need no limit on attempts.
 */
final class LoginCode {
    /** Without I, O, 0 and 1, which look alike. */
    private static final String ALPHABET = "ABCDEFGHJKLMNPQRSTUVWXYZ23456789";

    private static final int LENGTH = 16;

    private final AccessService store;
    private @Nullable Secret code; // guarded by this

    LoginCode(AccessService store) {
        this.store = store;
    }

    /** Returns the code, which is created if there is none; null if an admin has a token. */
    synchronized @Nullable Secret offer() {
        if (hasAdmin()) {
            code = null;
        } else if (code == null) {
            code =
                    Secret.of(
                            new SecureRandom()
                                    .ints(LENGTH, 0, ALPHABET.length())
                                    .mapToObj(i -> ALPHABET.substring(i, i + 1))
                                    .collect(Collectors.joining())
                                    .replaceAll("(....)(?=.)", "$1-"));
        }
        return code;
    }

    private boolean hasAdmin() {
        return store.tokens().stream()
                .anyMatch(token -> token.role() == Role.ADMIN && token.isValid(Instant.now()));
    }

    /** Returns a new token; null if the code is wrong. */
    synchronized AccessService.@Nullable NewToken redeem(Secret given)
            throws IOException, InterruptedException {
        if (code == null || !plain(code).equals(plain(given)) || hasAdmin()) {
            return null;
        }
        AccessService.NewToken token =
                store.createToken(freeName(store, "admin"), Role.ADMIN, null);
        code = null;
        return token;
    }

    /** Returns a name that no token has. */
    static String freeName(AccessService store, String stem) {
        List<String> taken = store.tokens().stream().map(TokenInfo::name).toList();
        String name = stem;
        for (int number = 2; taken.contains(name); number++) {
            name = stem + number;
        }
        return name;
    }

    private static Secret plain(Secret code) {
        return Secret.of(code.reveal().replace("-", "").toUpperCase(Locale.ROOT));
    }
}
