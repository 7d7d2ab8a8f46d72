package io.queztl.store.access;

import io.queztl.base.CommandException;
import io.queztl.base.Secret;
import java.net.URI;
import java.net.URISyntaxException;
import org.jspecify.annotations.Nullable;

/**
 * Another host's daemon, as the command line reaches it.
 *
 * @param url scheme, host and port
 * @param fingerprint of its certificate; null to trust Java's certificate authorities
 */
public record Remote(String url, Secret token, @Nullable String fingerprint) {
    private static final String LOOPBACK = "localhost|127(\\.[0-9]{1,3}){3}|\\[::1]";

    /** Refuses what would send the token to an unverified server. */
    public Remote {
        String host = host(url);
        if (host == null) {
            throw CommandException.usage(
                    "invalid address of a remote; expected HOST:PORT or https://HOST:PORT.");
        }
        if (url.startsWith("http:") && (fingerprint != null || !host.matches(LOOPBACK))) {
            throw CommandException.usage(
                    "http:// is only for loopback, and has no fingerprint; use https://.");
        }
        if (!token.reveal().matches("\\p{Graph}{1,1024}")) {
            throw CommandException.usage(
                    "the token is missing or invalid; 'queztl token create' on the node prints one.");
        }
        if (fingerprint != null && !fingerprint.matches("[0-9a-f]{64}")) {
            throw CommandException.usage(
                    "invalid fingerprint; expected the 64 hexadecimal digits that 'queztl daemon --fingerprint' prints.");
        }
    }

    private static @Nullable String host(String url) {
        try {
            URI uri = new URI(url);
            return url.matches("https?://[^/?#@]+") && uri.getPort() <= 65_535
                    ? uri.getHost()
                    : null;
        } catch (URISyntaxException e) {
            return null;
        }
    }
}
