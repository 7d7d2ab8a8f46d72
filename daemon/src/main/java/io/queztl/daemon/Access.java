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
 * Who may ask for anything: whoever reaches the private socket, which only this user does, and
 * whoever has the token. A web page of another origin has neither: a browser sends no token by
 * itself.
 */
final class Access {
    private static final int TOKEN_BYTES = 32;
    private static final String BEARER = "Bearer ";

    /** How browsers tell it when they open a WebSocket, which has no headers of their choice. */
    private static final String PROTOCOL = "token.";

    private final String token;

    private Access(String token) {
        this.token = token;
    }

    /** That of a token in a file, which is made if it is not there. */
    static Access of(Path file) {
        try {
            // An empty token would admit everybody, so a damaged file is replaced.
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
                    "the token in %s cannot be read or made: %s."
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
