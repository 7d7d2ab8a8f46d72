package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A registry that sends what a test gives it, right or wrong, to whoever has its token. Called as a
 * proxy, it refuses to be one.
 */
public final class FakeRegistry implements AutoCloseable {
    /** Bodies by path behind {@code /v2/}. */
    public final Map<String, byte[]> bodies = new ConcurrentHashMap<>();

    /** Where paths are redirected to. */
    public final Map<String, String> redirects = new ConcurrentHashMap<>();

    /** The URL that replaces {@code /v2/} in redirects of all paths; empty for none. */
    volatile String movedTo = "";

    /** What goes wrong the next times that a path is asked for, one each time. */
    public final Map<String, List<Fault>> faults = new ConcurrentHashMap<>();

    /** What was asked for, with the credentials. */
    public final List<String> requests = Collections.synchronizedList(new ArrayList<>());

    /** The same in full. */
    public final List<Request> details = Collections.synchronizedList(new ArrayList<>());

    /** Whether parts of bodies can be had. */
    volatile boolean ranges = true;

    private final ServerSocket socket;
    private final boolean tokens;

    /**
     * A request.
     *
     * @param line its first line
     * @param headers by name in small letters
     */
    public record Request(String line, Map<String, String> headers, String body) {
        public String header(String name) {
            return headers.getOrDefault(name, "");
        }
    }

    /**
     * What goes wrong.
     *
     * @param status sent in place of the body, with headers; or empty
     * @param bytes how many of the body come before the end
     * @param stall whether the connection then stays open
     */
    public record Fault(String status, int bytes, boolean stall) {
        static Fault status(String statusAndHeaders) {
            return new Fault(statusAndHeaders, 0, false);
        }

        public static Fault cutAfter(int bytes) {
            return new Fault("", bytes, false);
        }

        static Fault stallAfter(int bytes) {
            return new Fault("", bytes, true);
        }
    }

    public FakeRegistry(boolean tokens) throws IOException {
        this.tokens = tokens;
        socket = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        Thread.ofPlatform().daemon().name("fake-registry").start(this::serve);
    }

    public String host() {
        return "127.0.0.1:" + socket.getLocalPort();
    }

    /** The token that only this server issues and accepts. */
    String token() {
        return "good-token-" + socket.getLocalPort() + "-";
    }

    private void serve() {
        while (!socket.isClosed()) {
            try {
                Socket connection = socket.accept();
                Thread.ofVirtual().start(() -> answer(connection));
            } catch (IOException e) {
                // The test is over.
            }
        }
    }

    private void answer(Socket connection) {
        try (connection) {
            Request request = read(new BufferedInputStream(connection.getInputStream()));
            answer(request, connection.getOutputStream());
        } catch (IOException e) {
            // The client went away.
        }
    }

    private static Request read(InputStream in) throws IOException {
        String first = line(in);
        Map<String, String> headers = new TreeMap<>();
        for (String line = line(in); !line.isEmpty(); line = line(in)) {
            int colon = line.indexOf(':');
            headers.put(
                    line.substring(0, colon).toLowerCase(Locale.ROOT),
                    line.substring(colon + 1).strip());
        }
        int length = Integer.parseInt(headers.getOrDefault("content-length", "0"));
        return new Request(
                first, headers, new String(in.readNBytes(length), StandardCharsets.UTF_8));
    }

    private static String line(InputStream in) throws IOException {
        StringBuilder line = new StringBuilder();
        for (int c = in.read(); c != '\n'; c = in.read()) {
            if (c < 0) {
                throw new IOException("ended");
            }
            line.append(c == '\r' ? "" : String.valueOf((char) c));
        }
        return line.toString();
    }

    private void answer(Request request, OutputStream out) throws IOException {
        String path = request.line().split(" ")[1];
        String credentials = request.header("authorization");
        details.add(request);
        requests.add(path + " " + credentials);
        String name = path.replaceFirst("^/v2/", "");
        byte[] body = bodies.get(name);
        List<Fault> left = faults.getOrDefault(name, List.of());
        if (request.line().startsWith("CONNECT ")) {
            boolean known = !request.header("proxy-authorization").isEmpty();
            String status = known ? "403 Forbidden" : "407 Who?";
            send(out, status, "Proxy-Authenticate: Basic realm=\"p\"\r\n", new byte[0]);
        } else if (path.startsWith("/token") && redirects.containsKey("/token")) {
            send(out, "307 Moved", "Location: " + redirects.get("/token") + "\r\n", new byte[0]);
        } else if (path.startsWith("/token")) {
            send(
                    out,
                    "200 OK",
                    "",
                    "{\"token\": \"%s\"}".formatted(token()).getBytes(StandardCharsets.UTF_8));
        } else if (tokens && path.startsWith("/v2/") && !credentials.equals("Bearer " + token())) {
            String challenge =
                    "WWW-Authenticate: Bearer realm=\"http://%s/token\",service=\"s\",scope=\"x:y\"\r\n"
                            .formatted(host());
            send(out, "401 Unauthorized", challenge, new byte[0]);
        } else if (!left.isEmpty()) {
            fail(left.removeFirst(), request, body == null ? new byte[0] : body, out);
        } else if (!movedTo.isEmpty()) {
            send(out, "308 Moved", "Location: " + movedTo + name + "\r\n", new byte[0]);
        } else if (redirects.containsKey(name)) {
            send(out, "307 Temporary", "Location: " + redirects.get(name) + "\r\n", new byte[0]);
        } else if (body == null) {
            send(out, "404 Not Found", "", new byte[0]);
        } else {
            send(out, request, body, body.length);
        }
    }

    private void fail(Fault fault, Request request, byte[] body, OutputStream out)
            throws IOException {
        if (!fault.status.isEmpty()) {
            String[] lines = fault.status.split("\n", 2);
            byte[] words =
                    "{\"errors\":[{\"message\":\"no\\u0007 luck.\"}]}"
                            .getBytes(StandardCharsets.UTF_8);
            send(out, lines[0], lines.length > 1 ? lines[1] + "\r\n" : "", words);
            return;
        }
        send(out, request, body, fault.bytes);
        try {
            Thread.sleep(fault.stall ? 600_000 : 0);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Sends a body or the part that is wanted, but at most so many bytes of it. */
    private void send(OutputStream out, Request request, byte[] body, int most) throws IOException {
        String range = request.header("range").replaceAll("[^0-9]", "");
        int from = ranges && !range.isEmpty() ? Integer.parseInt(range) : 0;
        String headers =
                "Content-Range: bytes %d-%d/%d\r\n".formatted(from, body.length - 1, body.length);
        byte[] part = Arrays.copyOfRange(body, from, body.length);
        send(
                out,
                from > 0 ? "206 Partial Content" : "200 OK",
                from > 0 ? headers : "Docker-Content-Digest: " + Digest.of(body) + "\r\n",
                part,
                request.line().startsWith("HEAD ") ? 0 : Math.min(most, part.length));
    }

    private static void send(OutputStream out, String status, String headers, byte[] body)
            throws IOException {
        send(out, status, headers, body, body.length);
    }

    private static void send(OutputStream out, String status, String headers, byte[] body, int most)
            throws IOException {
        String head =
                "HTTP/1.1 %s\r\n%sContent-Length: %d\r\nConnection: close\r\n\r\n"
                        .formatted(status, headers, body.length);
        out.write(head.getBytes(StandardCharsets.ISO_8859_1));
        out.write(body, 0, most);
        out.flush();
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
