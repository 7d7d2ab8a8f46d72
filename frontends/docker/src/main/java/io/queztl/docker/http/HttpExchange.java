package io.queztl.docker.http;

import io.queztl.api.request.JsonBody;
import io.queztl.api.request.RequestException;
import io.queztl.base.json.Json;
import java.io.Closeable;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URLEncoder;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.StringJoiner;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** An HTTP request and its response. */
public final class HttpExchange {
    /** The newest supported API version, which clients negotiate. */
    public static final String VERSION = "1.44";

    private static final int SWITCHING = 101;

    private final HttpConnection connection;
    private final String method;
    private final String path;
    private final Map<String, String> query;
    private final Map<String, String> headers;
    private final RequestBody body;
    private Map<String, String> names = Map.of();
    private @Nullable Map<String, @Nullable Object> members;
    private final List<String> warnings = new ArrayList<>();
    private boolean answered;
    private boolean last;
    private volatile boolean chunked;

    private HttpExchange(HttpConnection connection, RequestHead head) throws RequestException {
        this.connection = connection;
        method = head.method();
        path = head.path();
        query = head.query();
        headers = head.headers();
        body = new RequestBody(connection, headers);
        last = "close".equalsIgnoreCase(headers.get("connection"));
    }

    /**
     * Reads the head of the next request, and rejects a malformed one.
     *
     * @return null if there is no valid request
     */
    public static @Nullable HttpExchange read(HttpConnection connection) throws IOException {
        HttpExchange exchange;
        try {
            RequestHead head = RequestHead.read(connection);
            if (head == null) {
                return null;
            }
            exchange = new HttpExchange(connection, head);
        } catch (RequestException e) {
            new HttpExchange(connection, RequestHead.UNREADABLE).refuse(e);
            return null;
        }
        if ("100-continue".equalsIgnoreCase(exchange.header("expect"))) {
            connection.write("HTTP/1.1 100 Continue\r\n\r\n");
        }
        return exchange;
    }

    // ---- the request

    public String method() {
        return method;
    }

    /** The decoded path, including any version prefix. */
    String path() {
        return path;
    }

    /** Sets the values of the route's path parameters. */
    void names(Map<String, String> found) {
        names = found;
    }

    /** The value of a path parameter. */
    public String name(String name) {
        return names.getOrDefault(name, "");
    }

    /** The value of a query parameter; empty if it is absent. */
    public String query(String name) {
        return query.getOrDefault(name, "");
    }

    /** Whether a query parameter is present, even if empty. */
    public boolean has(String name) {
        return query.containsKey(name);
    }

    /** A boolean query parameter, as Go's clients write it. */
    public boolean flag(String name) {
        return switch (query(name).toLowerCase(Locale.ROOT)) {
            case "", "0", "false", "no", "none" -> false;
            default -> true;
        };
    }

    /** An integer query parameter, or a default. */
    public long number(String name, long otherwise) throws DockerException {
        String text = query(name);
        if (text.isEmpty()) {
            return otherwise;
        }
        if (!text.matches("-?[0-9]{1,18}")) {
            throw new DockerException(
                    DockerException.BAD_REQUEST,
                    "invalid parameter %s=%s: expected an integer.".formatted(name, text));
        }
        return Long.parseLong(text);
    }

    /** A query parameter that is a time, in any form that {@link Ages#time} takes; or a default. */
    public Instant time(String name, Instant otherwise) throws DockerException {
        String text = query(name);
        if (text.isEmpty() || text.equals("0")) {
            return otherwise;
        }
        Instant time = Ages.time(text);
        if (time == null) {
            throw DockerException.invalid(
                    "invalid parameter %s=%s: expected a timestamp.".formatted(name, text));
        }
        return time;
    }

    /** The value of a header; empty if it is absent. */
    public String header(String name) {
        return headers.getOrDefault(name, "");
    }

    public InputStream body() {
        return body;
    }

    /** The members of the JSON body; none if the body is empty. */
    public Map<String, @Nullable Object> json() throws IOException {
        Map<String, @Nullable Object> known = members;
        if (known == null) {
            Map<String, @Nullable Object> sent = JsonBody.read(body, body.length(), connection);
            known = sent == null ? new LinkedHashMap<>() : sent;
            members = known;
        }
        return new LinkedHashMap<>(known);
    }

    /**
     * Checks the query and the body; {@link #json()} then has only the fields that the table knows.
     *
     * @throws DockerException if an option is refused
     */
    void check(OptionCheck options) throws DockerException, IOException {
        OptionCheck.Result result = options.check(query, options.readsBody() ? json() : Map.of());
        if (options.readsBody()) {
            members = result.body();
        }
        warnings.addAll(result.warnings());
    }

    // ---- the response

    /** Adds a warning that the table of options cannot give, since it depends on several fields. */
    public void warn(String warning) {
        warnings.add(warning);
    }

    /**
     * The options that are not applied. Each becomes a {@code Warning} header; routes also put them
     * into the body where clients display them.
     */
    public List<String> warnings() {
        return List.copyOf(warnings);
    }

    private void head(int status, String... lines) throws IOException {
        answered = true;
        StringBuilder head = new StringBuilder();
        head.append("HTTP/1.1 ").append(status).append(status < 400 ? " OK\r\n" : " Error\r\n");
        head.append("Api-Version: ").append(VERSION).append("\r\n");
        // The docker client has its checkpoint commands only for an experimental engine.
        head.append("Docker-Experimental: true\r\nOstype: linux\r\nServer: Queztl (linux)\r\n");
        for (String warning : warnings) {
            // RFC 7234, 5.5. The text quotes the client, so only printable ASCII is let through.
            String text = warning.replaceAll("[^ -~]|[\"\\\\]", "?");
            head.append("Warning: 299 - \"").append(text).append("\"\r\n");
        }
        for (String line : lines) {
            head.append(line).append("\r\n");
        }
        if ("close".equalsIgnoreCase(header("connection"))
                && Arrays.stream(lines).noneMatch(line -> line.startsWith("Connection:"))) {
            head.append("Connection: close\r\n");
        }
        connection.write(head.append("\r\n").toString());
    }

    /** Responds with JSON. */
    public void json(int status, @Nullable Object value) throws IOException {
        answer(status, "application/json", Json.write(value) + "\n");
    }

    /** Rejects a request that is malformed or exceeds a limit, and ends the connection. */
    public void refuse(RequestException e) throws IOException {
        last = true;
        answer(
                e.status(),
                "application/json",
                Json.write(Map.of("message", String.valueOf(e.getMessage()))) + "\n",
                "Connection: close");
        connection.drain();
    }

    /** Responds with text. */
    public void answer(int status, String type, String text, String... headers) throws IOException {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        String[] all = new String[headers.length + 2];
        all[0] = "Content-Type: " + type;
        all[1] = "Content-Length: " + bytes.length;
        System.arraycopy(headers, 0, all, 2, headers.length);
        head(status, all);
        if (!method.equals("HEAD")) {
            connection.write(ByteBuffer.wrap(bytes));
        }
    }

    /** Responds without a body. */
    public void empty(int status, String... headers) throws IOException {
        String[] all = headers;
        if (status != 204 && status != 304) {
            all = new String[headers.length + 1];
            all[0] = "Content-Length: 0";
            System.arraycopy(headers, 0, all, 1, headers.length);
        }
        head(status, all);
    }

    /**
     * Starts a chunked response. The headers are sent at once, since clients wait for them. Closing
     * the stream does nothing: the response is complete only when its handler has returned without
     * an exception, so that a client never takes a part for the whole.
     */
    public OutputStream stream(String type, String... headers) throws IOException {
        last = true; // from now on the connection is read only to detect a disconnect
        String[] all = new String[headers.length + 3];
        all[0] = "Content-Type: " + type;
        all[1] = "Transfer-Encoding: chunked";
        all[2] = "Connection: close";
        System.arraycopy(headers, 0, all, 3, headers.length);
        head(200, all);
        chunked = true;
        return new OutputStream() {
            @Override
            public void write(int b) throws IOException {
                write(new byte[] {(byte) b}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int start, int length) throws IOException {
                if (length > 0) {
                    connection.write(
                            StandardCharsets.US_ASCII.encode(Integer.toHexString(length) + "\r\n"),
                            ByteBuffer.wrap(bytes, start, length),
                            StandardCharsets.US_ASCII.encode("\r\n"));
                }
            }
        };
    }

    /** Ends the response of a handler that has succeeded. */
    void complete() throws IOException {
        if (chunked) {
            connection.write("0\r\n\r\n");
        }
    }

    /**
     * Hijacks the connection for a bidirectional stream. Docker's command line requests an upgrade;
     * other clients do not.
     *
     * @param terminal whether the bytes are raw rather than in {@link Frames}
     */
    public HttpConnection hijack(boolean terminal) throws IOException {
        last = true;
        String type = "Content-Type: " + Frames.contentType(terminal);
        // The rest of the body must not become the program's input.
        body.transferTo(OutputStream.nullOutputStream());
        if (header("upgrade").isEmpty()) {
            head(200, type);
        } else {
            head(SWITCHING, type, "Connection: Upgrade", "Upgrade: tcp");
        }
        return connection;
    }

    /** Switches the connection to another protocol, which the client must have asked for. */
    public HttpConnection upgrade(String protocol, String... headers)
            throws DockerException, IOException {
        if (!header("upgrade").equalsIgnoreCase(protocol)) {
            throw DockerException.invalid(
                    "this request needs the header 'Upgrade: %s'.".formatted(protocol));
        }
        last = true;
        head(
                SWITCHING,
                Stream.concat(
                                Stream.of("Connection: Upgrade", "Upgrade: " + protocol),
                                Stream.of(headers))
                        .toArray(String[]::new));
        return connection;
    }

    /**
     * Returns the head of this request for another engine, which gets the body in chunks and closes
     * the connection after its response.
     *
     * @param target the path there, which needs no encoding
     */
    public String forwardedHead(String target) {
        StringJoiner parameters = new StringJoiner("&", "?", "");
        query.forEach((name, value) ->
                parameters.add(
                        URLEncoder.encode(name, StandardCharsets.UTF_8)
                                + "="
                                + URLEncoder.encode(value, StandardCharsets.UTF_8)));
        return "%s %s%s HTTP/1.1\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n"
                .formatted(method, target, parameters);
    }

    /** Returns a stream for the whole response of another engine, which ends the connection. */
    public OutputStream relayedResponse() {
        last = true;
        return new FilterOutputStream(connection.out()) {
            @Override
            public void write(byte[] bytes, int start, int length) throws IOException {
                answered = true;
                out.write(bytes, start, length);
            }
        };
    }

    /** Runs a task when the client disconnects. All further input is discarded. */
    public void onDisconnect(Runnable task) {
        Thread.ofVirtual()
                .name("queztl-docker-left")
                .start(() -> {
                    byte[] bytes = new byte[64];
                    try {
                        while (connection.read(bytes, 0, bytes.length) >= 0) {
                            // Discarded.
                        }
                    } catch (IOException e) {
                        // Counts as a disconnect.
                    }
                    task.run();
                });
    }

    /**
     * Interrupts this thread if the client disconnects.
     *
     * @return to be closed when the response is complete
     */
    public Closeable interruptOnDisconnect() {
        Thread thread = Thread.currentThread();
        AtomicBoolean over = new AtomicBoolean();
        onDisconnect(() -> {
            if (!over.getAndSet(true)) {
                thread.interrupt();
            }
        });
        return () -> over.set(true);
    }

    /** Whether the response has begun. */
    public boolean answered() {
        return answered;
    }

    /**
     * Discards the rest of the body; returns whether another request can follow on the connection.
     */
    public boolean keepAlive() throws IOException {
        if (!last) {
            body.transferTo(OutputStream.nullOutputStream());
        }
        return !last;
    }
}
