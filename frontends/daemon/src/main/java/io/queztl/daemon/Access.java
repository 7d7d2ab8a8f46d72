package io.queztl.daemon;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.linux.DurableFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.List;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.unixdomain.server.UnixDomainServerConnector;
import org.jspecify.annotations.Nullable;

/**
 * Authorizes requests: those on the private socket, which only this user can open, and those with
 * the token. A web page of another origin has neither, since a browser never adds the token by
 * itself.
 */
final class Access {
    private static final int TOKEN_BYTES = 32;
    private static final String BEARER = "Bearer ";

    /** Browsers cannot set the headers of a WebSocket, so they send the token as a subprotocol. */
    private static final String PROTOCOL = "token.";

    private final String token;

    private Access(String token) {
        this.token = token;
    }

    /** Reads the token from a file, which is created if it is missing. */
    static Access of(Path file) {
        try {
            // An empty token would admit every client, so a damaged file is replaced.
            if (!Files.isRegularFile(file)
                    || !Files.readString(file, StandardCharsets.ISO_8859_1)
                            .strip()
                            .matches("\\p{Graph}+")) {
                byte[] bytes = new byte[TOKEN_BYTES];
                new SecureRandom().nextBytes(bytes);
                DurableFiles.createFolders(file.resolveSibling(".").normalize());
                if (Files.isDirectory(file)) {
                    CacheFolder.delete(file);
                }
                DurableFiles.write(file, HexFormat.of().formatHex(bytes) + "\n");
            }

            return new Access(Files.readString(file).strip());
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot read or create the token file %s: %s."
                            .formatted(file, CacheFolder.reason(e)),
                    e);
        }
    }

    String token() {
        return token;
    }

    /** Whether a request came by the private socket, or has the token. */
    boolean authorizes(Request request) {
        return request.getConnectionMetaData().getConnector() instanceof UnixDomainServerConnector
                || isToken(given(request));
    }

    private static @Nullable String given(Request request) {
        String header = request.getHeaders().get(HttpHeader.AUTHORIZATION);
        if (header != null && header.startsWith(BEARER)) {
            return header.substring(BEARER.length());
        }
        List<String> protocols =
                request.getHeaders().getCSV(HttpHeader.SEC_WEBSOCKET_SUBPROTOCOL, false);
        return protocols.stream()
                .filter(name -> name.startsWith(PROTOCOL))
                .map(name -> name.substring(PROTOCOL.length()))
                .findFirst()
                .orElse(null);
    }

    private boolean isToken(@Nullable String text) {
        return text != null
                && MessageDigest.isEqual(
                        text.getBytes(StandardCharsets.UTF_8),
                        token.getBytes(StandardCharsets.UTF_8));
    }
}
