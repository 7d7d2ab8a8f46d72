package io.queztl.node.remote;

import io.queztl.api.request.Deadline;
import io.queztl.api.rpc.MessagePipe;
import io.queztl.api.rpc.RpcClient;
import io.queztl.api.rpc.RpcConnection;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.base.tls.ServerCertificate;
import io.queztl.store.access.RecordFolder;
import io.queztl.store.access.Remote;
import io.queztl.store.snapshot.SnapshotStore;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.WebSocket;
import java.net.http.WebSocketHandshakeException;
import java.nio.ByteBuffer;
import java.security.cert.CertPathBuilderException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/** Calls a remote's services through a WebSocket of its REST port, and transfers snapshots. */
public final class RemoteClient {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final int MAX_JSON_BYTES = 1 << 16;

    private final Home home;
    private final String title;
    private final Remote remote;
    private final HttpClient http;

    /** Creates a client, and does not connect yet. */
    public RemoteClient(Home home, String name, Remote remote) {
        this.home = home;
        this.remote = remote;
        title = "remote '%s' at %s".formatted(name, remote.url());
        HttpClient.Builder builder =
                HttpClient.newBuilder()
                        .version(HttpClient.Version.HTTP_1_1)
                        .proxy(HttpClient.Builder.NO_PROXY)
                        .connectTimeout(TIMEOUT);
        if (remote.fingerprint() instanceof String fingerprint) {
            builder.sslContext(ServerCertificate.pinned(fingerprint));
        }
        http = builder.build();
    }

    /** Returns the client of {@link Home#remote}. */
    public static RemoteClient of(Home home) {
        String name = Objects.requireNonNull(home.remote());
        Remote remote = RecordFolder.remotes(home).find(name);
        if (remote == null) {
            throw unknown(name);
        }
        return new RemoteClient(home, name, remote);
    }

    /** Returns the error for a remote that is not stored. */
    public static CommandException unknown(String name) {
        return new CommandException(
                ErrorCode.NOT_FOUND,
                "there is no remote '%s'; 'queztl remote ls' lists the remotes.".formatted(name));
    }

    /** Returns one of the daemon's services. */
    public <T> T service(Class<T> type) {
        return new RpcClient(home, title, this::connect).proxy(type, TIMEOUT);
    }

    private RpcConnection connect(Duration timeout) throws IOException, InterruptedException {
        Receiver receiver = new Receiver();
        try {
            WebSocket socket =
                    http.newWebSocketBuilder()
                            .header("Authorization", "Bearer " + remote.token().reveal())
                            .connectTimeout(timeout)
                            .buildAsync(
                                    URI.create(remote.url().replaceFirst("http", "ws") + "/v1/rpc"),
                                    receiver)
                            .get();
            return receiver.pipe.connection(socket::abort);
        } catch (ExecutionException e) {
            if (e.getCause() instanceof WebSocketHandshakeException refusal) {
                JsonObject _ = whoAmI(); // fails with the daemon's own message
                throw new IOException(
                        "it refuses a WebSocket with status " + refusal.getResponse().statusCode(),
                        e);
            }
            throw unreachable(Objects.requireNonNullElse(e.getCause(), e));
        }
    }

    private static final class Receiver implements WebSocket.Listener {
        private final CompletableFuture<WebSocket> opened = new CompletableFuture<>();
        private final MessagePipe pipe =
                new MessagePipe(
                        bytes -> opened.join().sendBinary(bytes, true),
                        () -> opened.join().request(1));

        @Override
        public void onOpen(WebSocket socket) {
            opened.complete(socket);
        }

        @Override
        public @Nullable CompletionStage<?> onBinary(
                WebSocket socket, ByteBuffer data, boolean last) {
            pipe.receive(data);
            return null;
        }

        @Override
        public @Nullable CompletionStage<?> onClose(WebSocket socket, int status, String reason) {
            pipe.end();
            return null;
        }

        @Override
        public void onError(WebSocket socket, Throwable error) {
            opened.complete(socket);
            pipe.end();
        }
    }

    /** Returns the {@code name} and {@code role} of the token. */
    public JsonObject whoAmI() {
        return json(send(request("/v1/whoami").timeout(TIMEOUT)));
    }

    /** Returns a new token for the login code that this client has in place of one. */
    public Secret logIn() {
        return Secret.of(
                json(send(
                                request("/v1/login")
                                        .timeout(TIMEOUT)
                                        .POST(HttpRequest.BodyPublishers.noBody())))
                        .text("secret"));
    }

    /** Writes the archive of a snapshot. */
    public void exportSnapshot(String name, OutputStream out) throws IOException {
        SnapshotStore.checkName(name);
        try (InputStream in =
                send(request("/v1/snapshots/%s/export".formatted(name)).timeout(TIMEOUT))) {
            byte[] buffer = new byte[1 << 16];
            for (int count; (count = read(in, buffer)) > 0; ) {
                out.write(buffer, 0, count);
            }
            out.flush();
        }
    }

    /** Sends an archive, and returns the name of the snapshot. */
    public String importSnapshot(InputStream archive, @Nullable String name, boolean hostAccess) {
        String path =
                "/v1/snapshots?hostAccess=" + hostAccess + (name == null ? "" : "&name=" + name);
        return json(send(
                        request(path)
                                .timeout(Duration.ofDays(1))
                                .expectContinue(true)
                                .header("Content-Type", "application/octet-stream")
                                .POST(HttpRequest.BodyPublishers.ofInputStream(() -> archive))))
                .text("name");
    }

    private HttpRequest.Builder request(String path) {
        return HttpRequest.newBuilder(URI.create(remote.url() + path))
                .header("Authorization", "Bearer " + remote.token().reveal());
    }

    private InputStream send(HttpRequest.Builder request) {
        HttpResponse<InputStream> response;
        try {
            response = http.send(request.build(), HttpResponse.BodyHandlers.ofInputStream());
        } catch (IOException e) {
            throw unreachable(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw unreachable(e);
        }
        if (response.statusCode() / 100 == 2) {
            return response.body();
        }
        ErrorCode code =
                switch (response.statusCode()) {
                    case 400 -> ErrorCode.INVALID_ARGUMENT;
                    case 401, 403 -> ErrorCode.DENIED;
                    case 404 -> ErrorCode.NOT_FOUND;
                    case 409 -> ErrorCode.CONFLICT;
                    case 422 -> ErrorCode.BAD_IMAGE;
                    default -> ErrorCode.UNAVAILABLE;
                };
        throw new CommandException(
                code,
                title + ": " + json(response.body()).text("detail").replaceAll("\\p{Cc}", "?"));
    }

    private static int read(InputStream in, byte[] buffer) throws IOException {
        try (Deadline _ = new Deadline(TIMEOUT.multipliedBy(10), in)) {
            return in.readNBytes(buffer, 0, buffer.length);
        }
    }

    private JsonObject json(InputStream body) {
        try (body) {
            byte[] buffer = new byte[MAX_JSON_BYTES];
            return JsonObject.parseDocument(Arrays.copyOf(buffer, read(body, buffer)));
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    "invalid response from %s; check that it is Queztl's daemon.".formatted(title),
                    e);
        }
    }

    private CommandException unreachable(Throwable failure) {
        Throwable cause = failure;
        boolean tls = cause instanceof SSLException;
        while (cause.getCause() instanceof Throwable next) {
            cause = next;
            tls |= cause instanceof SSLException;
        }
        return new CommandException(
                ErrorCode.UNAVAILABLE,
                "cannot reach %s: %s; %s."
                        .formatted(
                                title,
                                cause instanceof CertPathBuilderException
                                        ? "its certificate is not trusted"
                                        : Objects.requireNonNullElse(
                                                cause.getMessage(), "no connection"),
                                tls
                                        ? "add the remote with the --fingerprint that 'queztl daemon --fingerprint' prints there"
                                        : "check the address, and that its daemon runs with --listen"),
                failure);
    }
}
