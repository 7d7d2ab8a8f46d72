package io.queztl.daemon;

import io.queztl.api.access.AccessService;
import io.queztl.api.access.TokenInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.Secret;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.cluster.access.AccessStore;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.io.EndPoint;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.unixdomain.server.UnixDomainServerConnector;
import org.jspecify.annotations.Nullable;

/**
 * Identifies callers. The owner comes by the private socket, which only this user can open, or with
 * the node's own token; others have named tokens. A web page of another origin has none, since a
 * browser never adds a token by itself.
 */
final class Access {
    private static final Duration RECHECK = Duration.ofSeconds(1);
    private static final String BEARER = "Bearer ";

    /** Browsers cannot set the headers of a WebSocket, so they send the token as a subprotocol. */
    private static final String PROTOCOL = "token.";

    private final Secret token;
    private final AccessStore store;
    private final Auditor auditor;
    private final LoginCode loginCode;

    private Access(Secret token, AccessStore store) {
        this.store = store;
        auditor = new Auditor(store.log(), word -> token.equals(word) || store.find(word) != null);
        loginCode = new LoginCode(store);
        this.token = token;
    }

    /** Reads a node's tokens. Its own is created if it is missing. */
    static Access of(Home home) {
        Path file = DataFolder.of(home).resolve("daemon/token");
        try {
            // An empty token would admit every client, so a damaged file is replaced.
            if (!Files.isRegularFile(file)
                    || !Files.readString(file, StandardCharsets.ISO_8859_1)
                            .strip()
                            .matches("\\p{Graph}+")) {
                DataFolder.createPrivate(file.resolveSibling(".").normalize());
                if (Files.isDirectory(file)) {
                    FileTrees.deleteQuietly(file);
                }
                DurableFiles.write(file, AccessStore.newSecret().reveal() + "\n");
            }

            return new Access(Secret.of(Files.readString(file).strip()), new AccessStore(home));
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot read or create the token file %s: %s.".formatted(file, Reasons.of(e)),
                    e);
        }
    }

    Secret token() {
        return token;
    }

    /** A caller with a named token must not get the node's own, which cannot be revoked. */
    Secret secretOf(Exchange exchange) {
        return exchange.caller().token() == null
                ? token
                : Objects.requireNonNull(given(exchange.request()));
    }

    AccessStore store() {
        return store;
    }

    Auditor auditor() {
        return auditor;
    }

    LoginCode loginCode() {
        return loginCode;
    }

    /** Returns a token for the {@link LoginCode} that a request has in place of one. */
    AccessService.NewToken logIn(Exchange exchange)
            throws Problem, IOException, InterruptedException {
        if (given(exchange.request()) instanceof Secret code
                && loginCode.redeem(code) instanceof AccessService.NewToken made) {
            auditor.done(exchange.caller(), "access.login", made.token().name());
            return made;
        }
        Problem refusal =
                new Problem(
                        401,
                        "the login code is wrong or used; type the one on the appliance's console, or a token.");
        auditor.failed(exchange.caller(), "access.login", "", refusal);
        exchange.header("WWW-Authenticate", "Bearer");
        throw refusal;
    }

    Caller identify(Request request) {
        if (request.getConnectionMetaData().getConnector() instanceof UnixDomainServerConnector) {
            return Caller.LOCAL;
        }
        String from = String.valueOf(Request.getRemoteAddr(request));
        Secret secret = given(request);
        if (token.equals(secret)) {
            return Caller.owner(from);
        }
        return secret != null && store.find(secret) instanceof TokenInfo named
                ? new Caller(
                        named.name(),
                        named.isValid(Instant.now()) ? named.role() : null,
                        from,
                        named)
                : new Caller("(unknown)", null, from, null);
    }

    /** Closes the connection of a request or a WebSocket that outlasts its named token. */
    void watch(Exchange exchange) {
        Secret secret = given(exchange.request());
        if (secret == null || exchange.caller().token() == null) {
            return;
        }
        EndPoint socket =
                ConnectionGate.socket(exchange.request().getConnectionMetaData().getConnection());
        Thread watcher =
                Thread.ofVirtual().name("queztl-token").start(() -> closeWithToken(socket, secret));
        Request.addCompletionListener(
                exchange.request(),
                _ -> {
                    if (!exchange.upgraded()) {
                        watcher.interrupt();
                    }
                });
    }

    private void closeWithToken(EndPoint socket, Secret secret) {
        try {
            do {
                Thread.sleep(RECHECK);
            } while (socket.isOpen()
                    && store.find(secret) instanceof TokenInfo named
                    && named.isValid(Instant.now()));
            socket.close();
        } catch (InterruptedException e) {
            // The request is complete.
        }
    }

    private static @Nullable Secret given(Request request) {
        String header = request.getHeaders().get(HttpHeader.AUTHORIZATION);
        if (header != null && header.startsWith(BEARER)) {
            return Secret.of(header.substring(BEARER.length()));
        }
        List<String> protocols =
                request.getHeaders().getCSV(HttpHeader.SEC_WEBSOCKET_SUBPROTOCOL, false);
        return protocols.stream()
                .filter(name -> name.startsWith(PROTOCOL))
                .map(name -> Secret.of(name.substring(PROTOCOL.length())))
                .findFirst()
                .orElse(null);
    }
}
