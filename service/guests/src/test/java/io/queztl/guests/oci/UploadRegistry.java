package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A registry that takes images, with the faults that a test wants. */
final class UploadRegistry implements AutoCloseable {
    private static final Pattern PATH =
            Pattern.compile("/v2/(\\w+)/(blobs|manifests)/(uploads/)?([^?]*)(?:\\?(.*))?");

    /** What is there: {@code REPOSITORY/blobs/DIGEST}, {@code REPOSITORY/manifests/VERSION}. */
    final Map<String, byte[]> files = new ConcurrentHashMap<>();

    /** Method and path of each request, and how many bytes came with it. */
    final List<String> requests = Collections.synchronizedList(new ArrayList<>());

    /** The longest body that is taken. */
    volatile int most = Integer.MAX_VALUE;

    /** After how many bytes of the next part the connection breaks; negative for never. */
    volatile int cutAfter = -1;

    /** What is answered to whoever wants to write; empty for what is right. */
    volatile String refusal = "";

    /** Whether manifests of OCI's types are unknown. */
    volatile boolean old;

    /** The status for a part that was taken. */
    volatile String taken = "202 Accepted";

    /** The status for a part that continues an upload, and is dropped; empty to keep it. */
    volatile String laterParts = "";

    /** The status for a mount; empty for what is right. */
    volatile String mounts = "";

    /** Whether tokens are needed; each is the query that it was asked for with. */
    volatile boolean tokens;

    private final Map<String, ByteArrayOutputStream> uploads = new ConcurrentHashMap<>();
    private final ServerSocket socket;

    UploadRegistry() throws IOException {
        socket = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        Thread.ofPlatform().daemon().name("upload-registry").start(this::serve);
    }

    String host() {
        return "127.0.0.1:" + socket.getLocalPort();
    }

    private void serve() {
        while (!socket.isClosed()) {
            try {
                Socket connection = socket.accept();
                Thread.ofVirtual()
                        .start(() -> {
                            try (connection) {
                                answer(
                                        new BufferedInputStream(connection.getInputStream()),
                                        connection.getOutputStream());
                            } catch (IOException e) {
                                // The client went away.
                            }
                        });
            } catch (IOException e) {
                // The test is over.
            }
        }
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

    private void answer(InputStream in, OutputStream out) throws IOException {
        String[] first = line(in).split(" ");
        Map<String, String> headers = new HashMap<>();
        for (String line = line(in); !line.isEmpty(); line = line(in)) {
            int colon = line.indexOf(':');
            headers.put(
                    line.substring(0, colon).toLowerCase(Locale.ROOT),
                    line.substring(colon + 1).strip());
        }
        int length = Integer.parseInt(headers.getOrDefault("content-length", "0"));
        requests.add(first[0] + " " + first[1] + " " + length);
        Matcher path = PATH.matcher(first[1]);
        String token =
                URLDecoder.decode(
                        headers.getOrDefault("authorization", ""), StandardCharsets.UTF_8);
        if (first[1].startsWith("/token?")) {
            send(
                    out,
                    "200 OK",
                    "",
                    "{\"token\":\"%s\"}".formatted(first[1]).getBytes(StandardCharsets.UTF_8));
        } else if (tokens && token.isEmpty()) {
            send(
                    out,
                    "401 Who",
                    "WWW-Authenticate: Bearer realm=\"http://%s/token\"\r\n".formatted(host()),
                    new byte[0]);
        } else if (first[1].contains("mount=") && !mounts.isEmpty()) {
            send(out, mounts, "", new byte[0]);
        } else if (tokens
                && first[1].contains("from=")
                && !token.contains(
                        "scope=repository:" + first[1].replaceFirst(".*from=", "") + ":pull")) {
            send(out, "403 Denied", "", new byte[0]);
        } else if (!path.matches()) {
            send(out, "404 Not Found", "", new byte[0]);
        } else if (!refusal.isEmpty() && !first[0].matches("GET|HEAD")) {
            send(out, refusal, "", new byte[0]);
        } else if (length > most) {
            send(out, "413 Too Large", "", new byte[0]);
            in.transferTo(OutputStream.nullOutputStream()); // as servers do it, else it is lost
        } else if (path.group(3) != null) {
            upload(first[0], path, in, length, out);
        } else {
            file(first[0], path, headers, in.readNBytes(length), out);
        }
    }

    private void file(
            String method, Matcher path, Map<String, String> headers, byte[] body, OutputStream out)
            throws IOException {
        String name = "%s/%s/%s".formatted(path.group(1), path.group(2), path.group(4));
        if (method.equals("PUT")) {
            if (old && headers.getOrDefault("content-type", "").contains("oci")) {
                send(out, "415 Unknown", "", new byte[0]);
                return;
            }
            files.put(name, body);
            files.put(path.group(1) + "/manifests/" + Digest.of(body), body);
            send(out, "201 Created", "", new byte[0]);
            return;
        }
        byte[] file = files.get(name);
        send(
                out,
                file == null ? "404 Not Found" : "200 OK",
                "",
                file == null || method.equals("HEAD") ? new byte[0] : file);
    }

    private void upload(String method, Matcher path, InputStream in, int length, OutputStream out)
            throws IOException {
        String repository = path.group(1);
        Map<String, String> query = new HashMap<>();
        for (String each : String.valueOf(path.group(5)).split("&")) {
            String[] both = each.split("=", 2);
            query.put(
                    both[0],
                    both.length > 1 ? URLDecoder.decode(both[1], StandardCharsets.UTF_8) : "");
        }
        if (method.equals("POST")) {
            String digest = query.getOrDefault("mount", "");
            byte[] there = files.get(query.get("from") + "/blobs/" + digest);
            if (there != null) {
                files.put(repository + "/blobs/" + digest, there);
                send(out, "201 Created", "", new byte[0]);
                return;
            }
            String id = "u" + uploads.size();
            uploads.put(id, new ByteArrayOutputStream());
            goOn(repository, id, "202 Accepted", out);
            return;
        }
        String id = path.group(4);
        ByteArrayOutputStream upload = uploads.get(id);
        if (upload == null) {
            send(out, "404 Not Found", "", new byte[0]);
        } else if (method.equals("PATCH") && upload.size() > 0 && !laterParts.isEmpty()) {
            in.skipNBytes(length);
            goOn(repository, id, laterParts, out);
        } else if (method.equals("PATCH")) {
            int cut = cutAfter;
            cutAfter = -1;
            upload.write(in.readNBytes(cut < 0 ? length : cut));
            if (cut < 0) {
                goOn(repository, id, taken, out);
            }
        } else if (method.equals("GET")) {
            goOn(repository, id, "204 No Content", out);
        } else {
            byte[] file = upload.toByteArray();
            boolean right = Digest.of(file).equals(query.get("digest"));
            if (right) {
                files.put(repository + "/blobs/" + query.get("digest"), file);
            }
            send(out, right ? "201 Created" : "400 Bad", "", new byte[0]);
        }
    }

    private void goOn(String repository, String id, String status, OutputStream out)
            throws IOException {
        int size = uploads.getOrDefault(id, new ByteArrayOutputStream()).size();
        String headers =
                "Location: /v2/%s/blobs/uploads/%s?state=x\r\nRange: 0-%d\r\n"
                        .formatted(repository, id, Math.max(0, size - 1));
        send(out, status, headers, new byte[0]);
    }

    private static void send(OutputStream out, String status, String headers, byte[] body)
            throws IOException {
        String length =
                status.startsWith("204") ? "" : "Content-Length: %d\r\n".formatted(body.length);
        String head =
                "HTTP/1.1 %s\r\n%s%sConnection: close\r\n\r\n".formatted(status, headers, length);
        out.write(head.getBytes(StandardCharsets.ISO_8859_1));
        out.write(body);
        out.flush();
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
