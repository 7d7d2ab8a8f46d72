package io.queztl.e2e.engine;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URLEncoder;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** A client of Docker's API. Thread-safe. */
final class Engine {
    /** The state of a container that its engine fails to inspect. */
    static final String DAMAGED = "damaged";

    private static final Duration LIMIT = Duration.ofMinutes(5);

    private final Path socket;
    private final Path bound;
    private final @Nullable SchemaCheck schema;

    /**
     * Creates the client.
     *
     * @param bound the folder of the host that this engine's containers bind
     * @param schema receives each response; null for the oracle
     */
    Engine(Path socket, Path bound, @Nullable SchemaCheck schema) {
        this.socket = socket;
        this.bound = bound;
        this.schema = schema;
    }

    Path bound() {
        return bound;
    }

    boolean isOracle() {
        return schema == null;
    }

    /** Sends a request without a body. */
    Reply ask(String route, String name) throws IOException {
        return ask(route, name, null);
    }

    /**
     * Sends a request.
     *
     * @param route as in the schema, and a query: {@code POST /containers/{id}/stop?t=1}
     * @param name for the braces in the route
     * @param body the bytes of an archive, or a value to send as JSON
     */
    Reply ask(String route, String name, @Nullable Object body) throws IOException {
        byte[] bytes =
                body == null
                        ? new byte[0]
                        : body instanceof byte[] raw ? raw : Reply.JSON.writeValueAsBytes(body);
        String head =
                "%s HTTP/1.1\r\nHost: engine\r\nConnection: close\r\nContent-Type: application/%s\r\nContent-Length: %d\r\n\r\n"
                        .formatted(
                                route.replaceFirst("\\{\\w+}", name).replaceFirst(" /", " /v1.41/"),
                                body instanceof byte[] ? "x-tar" : "json",
                                bytes.length);
        Reply reply =
                new Reply(
                        exchange(
                                ByteBuffer.allocate(head.length() + bytes.length)
                                        .put(head.getBytes(UTF_8))
                                        .put(bytes)
                                        .flip()));
        if (schema != null) {
            schema.check(route.replaceFirst("\\?.*", ""), reply);
        }
        return reply;
    }

    private byte[] exchange(ByteBuffer request) throws IOException {
        ByteArrayOutputStream received = new ByteArrayOutputStream();
        Thread client = Thread.currentThread();
        CompletableFuture<Void> limit =
                CompletableFuture.runAsync(
                        client::interrupt,
                        CompletableFuture.delayedExecutor(LIMIT.toSeconds(), TimeUnit.SECONDS));
        try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
            channel.write(request);
            Channels.newInputStream(channel).transferTo(received);
        } catch (IOException e) {
            // A server that refuses a request need not read all of it.
            if (received.size() == 0 || client.isInterrupted()) {
                throw e;
            }
        } finally {
            limit.cancel(false);
        }
        return received.toByteArray();
    }

    /** Returns a query parameter with one filter. */
    static String filter(String name, String value) {
        return "filters=" + URLEncoder.encode("{\"%s\":[\"%s\"]}".formatted(name, value), UTF_8);
    }

    JsonNode inspect(String container) throws IOException {
        return ask("GET /containers/{id}/json", container).json();
    }

    /** Returns Docker's name for the state of a container, or {@code absent}. */
    String state(String container) throws IOException {
        Reply reply = ask("GET /containers/{id}/json", container);
        String state =
                reply.json()
                        .at("/State/Status")
                        .asString(reply.status() == 404 ? "absent" : DAMAGED);
        // Podman has two states of each of these.
        return state.equals("stopped")
                ? "exited"
                : state.matches("configured|initialized") ? "created" : state;
    }

    /**
     * The result of {@link #exec}.
     *
     * @param refusal the response that has kept the program from running, or null
     */
    record Output(@Nullable Reply refusal, int status, String out, String errors) {}

    /** Runs a script of the shell. */
    Output shell(String container, String script) throws IOException {
        return exec(container, Map.of("Cmd", List.of("/bin/sh", "-c", script)));
    }

    Output exec(String container, Map<String, ?> options) throws IOException {
        Map<String, Object> request = new HashMap<>(options);
        request.putAll(Map.of("AttachStdout", true, "AttachStderr", true));
        Reply created = ask("POST /containers/{id}/exec", container, request);
        if (!created.ok()) {
            return new Output(created, -1, "", "");
        }
        String id = created.json().path("Id").asString("");
        Reply started = ask("POST /exec/{id}/start", id, Map.of("Detach", false, "Tty", false));
        if (!started.ok()) {
            return new Output(started, -1, "", "");
        }
        int status = ask("GET /exec/{id}/json", id).json().path("ExitCode").asInt(-1);
        return new Output(null, status, started.stream(1), started.stream(2));
    }
}
