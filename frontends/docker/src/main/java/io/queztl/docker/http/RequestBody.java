package io.queztl.docker.http;

import io.queztl.api.request.Limit;
import io.queztl.api.request.RequestException;
import java.io.IOException;
import java.io.InputStream;
import java.util.Map;

/** The body of a request: of a known length, or in chunks (RFC 9112, 7.1). */
final class RequestBody extends InputStream {
    private static final int MAX_CHUNK_LINE = 4096;

    private final HttpConnection connection;
    private final long length;
    private long left;
    private boolean ended;

    /**
     * @throws RequestException if the headers give no valid length
     */
    RequestBody(HttpConnection connection, Map<String, String> headers) throws RequestException {
        this.connection = connection;
        String announced = headers.getOrDefault("content-length", "0");
        if ("chunked".equalsIgnoreCase(headers.get("transfer-encoding"))) {
            length = -1;
        } else if (announced.matches("[0-9]{1,18}")) {
            length = Long.parseLong(announced);
        } else {
            throw new RequestException(400, "Content-Length is not a number of bytes.");
        }
        left = Math.max(length, 0);
        ended = length == 0;
    }

    /** In bytes; -1 if the body comes in chunks. */
    long length() {
        return length;
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] target, int start, int most) throws IOException {
        if (most == 0) {
            return 0;
        }
        if (!ended && left == 0) {
            beginChunk();
        }
        if (ended) {
            return -1;
        }
        int n = connection.read(target, start, (int) Math.min(most, left));
        if (n < 0) {
            throw new RequestException(400, "the request ends within its body.");
        }
        left -= n;
        if (left == 0 && length < 0) {
            connection.line(MAX_CHUNK_LINE, RequestBody::badChunk);
        } else if (left == 0) {
            ended = true;
        }
        return n;
    }

    private void beginChunk() throws IOException {
        String line = connection.line(MAX_CHUNK_LINE, RequestBody::badChunk);
        String size = line == null ? "" : line.replaceFirst("[; ].*", "");
        if (!size.matches("[0-9A-Fa-f]{1,15}")) {
            throw badChunk();
        }
        left = Long.parseLong(size, 16);
        if (left == 0) {
            ended = true;
            RequestHead.headers(connection, Limit.DOCKER_HEADER_BYTES.value());
        }
    }

    private static RequestException badChunk() {
        return new RequestException(400, "a chunk of the body has no valid size.");
    }
}
