package io.queztl.base.tls;

import java.net.Socket;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.X509ExtendedKeyManager;
import org.jspecify.annotations.Nullable;

/**
 * Presents the current certificate of an {@link Identity}. An alias names one certificate, so a
 * renewal cannot split a handshake.
 */
final class RenewingKeyManager extends X509ExtendedKeyManager {
    private final Identity identity;
    private final InstantSource clock;
    private final Map<String, Identity.Credentials> issued = new ConcurrentHashMap<>();

    RenewingKeyManager(Identity identity, InstantSource clock) {
        this.identity = identity;
        this.clock = clock;
    }

    private @Nullable String alias(String... keyTypes) {
        if (!Arrays.asList(keyTypes).contains("EC")) {
            return null;
        }
        Identity.Credentials current = identity.credentials(clock.instant());
        String alias = current.issued().toString();
        issued.putIfAbsent(alias, current);
        return alias;
    }

    @Override
    public String @Nullable [] getClientAliases(String keyType, Principal[] issuers) {
        String alias = alias(keyType);
        return alias == null ? null : new String[] {alias};
    }

    @Override
    public String @Nullable [] getServerAliases(String keyType, Principal[] issuers) {
        return getClientAliases(keyType, issuers);
    }

    @Override
    public @Nullable String chooseClientAlias(
            String[] keyTypes, Principal[] issuers, Socket socket) {
        return alias(keyTypes);
    }

    @Override
    public @Nullable String chooseServerAlias(String keyType, Principal[] issuers, Socket socket) {
        return alias(keyType);
    }

    @Override
    public @Nullable String chooseEngineClientAlias(
            String[] keyTypes, Principal[] issuers, SSLEngine engine) {
        return alias(keyTypes);
    }

    @Override
    public @Nullable String chooseEngineServerAlias(
            String keyType, Principal[] issuers, SSLEngine engine) {
        return alias(keyType);
    }

    @Override
    public X509Certificate @Nullable [] getCertificateChain(String alias) {
        Identity.Credentials credentials = issued.get(alias);
        return credentials == null ? null : credentials.chain().toArray(X509Certificate[]::new);
    }

    @Override
    public @Nullable PrivateKey getPrivateKey(String alias) {
        Identity.Credentials credentials = issued.get(alias);
        return credentials == null ? null : credentials.key();
    }
}
