package io.queztl.docker.http;

import io.queztl.base.json.Json;
import io.queztl.docker.request.JsonBody;
import io.queztl.docker.request.RequestException;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/** A request and its answer. */
public final class HttpExchange {
    /** The newest that is spoken, which is the one that clients ask for. */
    public static final String VERSION = "1.44";

    private static final int SWITCHING = 101;

    private final HttpConnection wire;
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

    private HttpExchange(HttpConnection wire, RequestHead head) throws RequestException {
        this.wire = wire;
        method = head.method();
        path = head.path();
        query = head.query();
        headers = head.headers();
        body = new RequestBody(wire, headers);
        last = "close".equalsIgnoreCase(headers.get("connection"));
    }

    /**
     * Reads the next request, but for its body. One that is malformed is answered here.
     *
     * @return null if there is none
     */
    public static @Nullable HttpExchange read(HttpConnection wire) throws IOException {
        HttpExchange call;
        try {
            RequestHead head = RequestHead.read(wire);
            if (head == null) {
                return null;
            }
            call = new HttpExchange(wire, head);
        } catch (RequestException e) {
            new HttpExchange(wire, RequestHead.UNREADABLE).refuse(e);
            return null;
        }
        if ("100-continue".equalsIgnoreCase(call.header("expect"))) {
            wire.write("HTTP/1.1 100 Continue\r\n\r\n");
        }
        return call;
    }

    // ---- the request

    public String method() {
        return method;
    }

    /** Decoded, with the version if there is one. */
    String path() {
        return path;
    }

    /** What stands for the names in braces of the route. */
    void names(Map<String, String> found) {
        names = found;
    }

    /** One of those. */
    public String name(String name) {
        return names.getOrDefault(name, "");
    }

    /** A value behind the question mark; empty if there is none. */
    public String query(String name) {
        return query.getOrDefault(name, "");
    }

    /** Whether a value is there, be it empty. */
    public boolean has(String name) {
        return query.containsKey(name);
    }

    /** A value that is true or false, as Go's clients write it. */
    public boolean flag(String name) {
        return switch (query(name).toLowerCase(Locale.ROOT)) {
            case "", "0", "false", "no", "none" -> false;
            default -> true;
        };
    }

    /** A whole number, or what is so without one. */
    public long number(String name, long otherwise) throws DockerException {
        String text = query(name);
        if (text.isEmpty()) {
            return otherwise;
        }
        if (!text.matches("-?[0-9]{1,18}")) {
            throw new DockerException(
                    DockerException.BAD, "%s=%s is no number.".formatted(name, text));
        }
        return Long.parseLong(text);
    }

    /** Empty if it is not there. */
    public String header(String name) {
        return headers.getOrDefault(name, "");
    }

    public InputStream body() {
        return body;
    }

    /** The members of the object that the body is; none for an empty one. */
    public Map<String, @Nullable Object> json() throws DockerException, IOException {
        Map<String, @Nullable Object> known = members;
        if (known == null) {
            Map<String, @Nullable Object> sent = JsonBody.read(body, body.length(), wire);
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

    // ---- the answer

    /** Adds a warning that the table of options cannot give, since it depends on several fields. */
    public void warn(String warning) {
        warnings.add(warning);
    }

    /**
     * What of the request is not applied. Each is a {@code Warning} header of the answer; a route
     * whose answer has a place that clients display puts them there, too.
     */
    public List<String> warnings() {
        return List.copyOf(warnings);
    }

    private void head(int status, String... lines) throws IOException {
        answered = true;
        StringBuilder head = new StringBuilder();
        head.append("HTTP/1.1 ").append(status).append(status < 400 ? " OK\r\n" : " Error\r\n");
        head.append("Api-Version: ").append(VERSION).append("\r\n");
        head.append("Docker-Experimental: false\r\nOstype: linux\r\nServer: Queztl (linux)\r\n");
        for (String warning : warnings) {
            // RFC 7234, 5.5. The text quotes the client, so only printable ASCII is let through.
            String text = warning.replaceAll("[^ -~]|[\"\\\\]", "?");
            head.append("Warning: 299 - \"").append(text).append("\"\r\n");
        }
        for (String line : lines) {
            head.append(line).append("\r\n");
        }
        wire.write(head.append("\r\n").toString());
    }

    /** Answers with a value as JSON. */
    public void json(int status, @Nullable Object value) throws IOException {
        answer(status, "application/json", Json.write(value) + "\n");
    }

    /** Answers a request that is malformed or past a limit, and ends the connection. */
    public void refuse(RequestException e) throws IOException {
        last = true;
        answer(
                e.status(),
                "application/json",
                Json.write(Map.of("message", String.valueOf(e.getMessage()))) + "\n",
                "Connection: close");
        wire.drain();
    }

    /** Answers with a text. */
    public void answer(int status, String type, String text, String... headers) throws IOException {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        String[] all = new String[headers.length + 2];
        all[0] = "Content-Type: " + type;
        all[1] = "Content-Length: " + bytes.length;
        System.arraycopy(headers, 0, all, 2, headers.length);
        head(status, all);
        if (!method.equals("HEAD")) {
            wire.write(ByteBuffer.wrap(bytes));
        }
    }

    /** Answers without a body. */
    public void nothing(int status, String... headers) throws IOException {
        String[] all = headers;
        if (status != 204 && status != 304) {
            all = new String[headers.length + 1];
            all[0] = "Content-Length: 0";
            System.arraycopy(headers, 0, all, 1, headers.length);
        }
        head(status, all);
    }

    /**
     * Answers with what comes little by little: the headers are sent at once, since clients wait
     * for them. To be closed at the end.
     */
    public OutputStream stream(String type, String... headers) throws IOException {
        last = true; // the other side may leave meanwhile, which is all that is read then
        String[] all = new String[headers.length + 3];
        all[0] = "Content-Type: " + type;
        all[1] = "Transfer-Encoding: chunked";
        all[2] = "Connection: close";
        System.arraycopy(headers, 0, all, 3, headers.length);
        head(200, all);
        return new OutputStream() {
            private boolean closed;

            @Override
            public void write(int b) throws IOException {
                write(new byte[] {(byte) b}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int start, int length) throws IOException {
                if (length > 0) {
                    wire.write(
                            StandardCharsets.US_ASCII.encode(Integer.toHexString(length) + "\r\n"),
                            ByteBuffer.wrap(bytes, start, length),
                            StandardCharsets.US_ASCII.encode("\r\n"));
                }
            }

            @Override
            public void close() throws IOException {
                if (!closed) {
                    closed = true;
                    wire.write("0\r\n\r\n");
                }
            }
        };
    }

    /**
     * Takes the connection over for bytes both ways. Docker's command line asks for an upgrade,
     * other clients do not.
     *
     * @param terminal bytes as they are; else {@link Frames}
     */
    public HttpConnection takeOver(boolean terminal) throws IOException {
        last = true;
        String type =
                "Content-Type: application/vnd.docker.%s-stream"
                        .formatted(terminal ? "raw" : "multiplexed");
        // What is left of the body is no input of the program.
        long _ = body.transferTo(OutputStream.nullOutputStream());
        if (header("upgrade").isEmpty()) {
            head(200, type);
        } else {
            head(SWITCHING, type, "Connection: Upgrade", "Upgrade: tcp");
        }
        return wire;
    }

    /** Runs a task once the other side has left. Nothing more is read of this connection. */
    public void whenLeft(Runnable task) {
        Thread.ofVirtual()
                .name("queztl-docker-left")
                .start(() -> {
                    byte[] bytes = new byte[64];
                    try {
                        while (wire.read(bytes, 0, bytes.length) >= 0) {
                            // It has nothing to say.
                        }
                    } catch (IOException e) {
                        // As good as its end.
                    }
                    task.run();
                });
    }

    /**
     * Interrupts this thread if the other side leaves: nobody waits for the answer any more.
     *
     * @return closed when the answer is complete
     */
    public Closeable interruptedWhenLeft() {
        Thread thread = Thread.currentThread();
        AtomicBoolean over = new AtomicBoolean();
        whenLeft(() -> {
            if (!over.getAndSet(true)) {
                thread.interrupt();
            }
        });
        return () -> over.set(true);
    }

    /** Whether anything of an answer has been sent. */
    public boolean answered() {
        return answered;
    }

    /** Whether another request can come. */
    public boolean goesOn() throws IOException {
        if (!last) {
            long _ = body.transferTo(OutputStream.nullOutputStream());
        }
        return !last;
    }
}
