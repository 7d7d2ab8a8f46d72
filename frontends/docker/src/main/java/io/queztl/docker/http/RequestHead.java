package io.queztl.docker.http;

import io.queztl.api.request.Limit;
import io.queztl.api.request.RequestException;
import java.io.EOFException;
import java.io.IOException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The request line and the headers of a request (RFC 9112).
 *
 * @param path decoded
 * @param query decoded; the values of a repeated name are joined by line feeds
 * @param headers by their names in lower case
 */
record RequestHead(
        String method, String path, Map<String, String> query, Map<String, String> headers) {
    /** A placeholder for a head that could not be parsed, so that the client gets a response. */
    static final RequestHead UNREADABLE = new RequestHead("GET", "/", Map.of(), Map.of());

    /**
     * Reads the next head; null if the client has closed the connection.
     *
     * @throws RequestException if it is malformed or past a limit
     */
    static @Nullable RequestHead read(HttpConnection connection) throws IOException {
        int room = Limit.DOCKER_HEADER_BYTES.value();
        String first = connection.line(room, () -> tooLong(414));
        if (first == null) {
            return null;
        }
        String[] words = first.split(" ", 4);
        if (words.length != 3 || !words[1].startsWith("/") || !words[2].startsWith("HTTP/1.")) {
            throw new RequestException(400, "the request is not HTTP/1.1.");
        }
        Map<String, String> headers = headers(connection, room - first.length());
        int mark = words[1].indexOf('?');
        String path = mark < 0 ? words[1] : words[1].substring(0, mark);
        return new RequestHead(
                words[0],
                decoded(path.replace("+", "%2B")),
                query(mark < 0 ? "" : words[1].substring(mark + 1)),
                headers);
    }

    /** Reads header or trailer lines of at most {@code bytes} together, and the empty line. */
    static Map<String, String> headers(HttpConnection connection, int bytes) throws IOException {
        Map<String, String> headers = new LinkedHashMap<>();
        int room = bytes;
        for (int count = 0; count <= Limit.DOCKER_HEADERS.value(); count++) {
            String line = connection.line(room, () -> tooLong(431));
            if (line == null) {
                throw new EOFException("the request ends within its headers");
            }
            if (line.isEmpty()) {
                return headers;
            }
            room -= line.length();
            int colon = line.indexOf(':');
            if (colon > 0) {
                headers.put(
                        line.substring(0, colon).toLowerCase(Locale.ROOT),
                        line.substring(colon + 1).strip());
            }
        }
        throw new RequestException(
                431,
                "the request has more than %d headers.".formatted(Limit.DOCKER_HEADERS.value()));
    }

    private static RequestException tooLong(int status) {
        return new RequestException(
                status,
                "the URL and the headers have more than %d KiB together."
                        .formatted(Limit.DOCKER_HEADER_BYTES.value() >> 10));
    }

    private static Map<String, String> query(String text) throws RequestException {
        Limit.checkQuery(text);
        Map<String, String> query = new LinkedHashMap<>();
        for (String part : text.split("&")) {
            int equals = part.indexOf('=');
            String name = decoded(equals < 0 ? part : part.substring(0, equals));
            String value = equals < 0 ? "" : decoded(part.substring(equals + 1));
            query.merge(name, value, (one, other) -> one + "\n" + other);
        }
        return query;
    }

    private static String decoded(String text) throws RequestException {
        try {
            // One character for each byte, as the line was read.
            String bytes = URLDecoder.decode(text, StandardCharsets.ISO_8859_1);
            return StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(StandardCharsets.ISO_8859_1.encode(bytes))
                    .toString();
        } catch (IllegalArgumentException | IOException e) {
            throw new RequestException(400, "the URL is not percent-encoded UTF-8.");
        }
    }
}
