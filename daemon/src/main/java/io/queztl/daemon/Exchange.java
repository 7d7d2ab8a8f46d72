package io.queztl.daemon;

import io.queztl.base.json.Json;
import io.queztl.docker.request.JsonBody;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PushbackInputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.io.EndPoint;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.util.BufferUtil;
import org.eclipse.jetty.util.Callback;
import org.jspecify.annotations.Nullable;

/** A request and its answer, in words of the API. */
final class Exchange {
    private final Request request;
    private final Response response;
    private final Callback callback;
    private volatile boolean upgraded;

    Exchange(Request request, Response response, Callback callback) {
        this.request = request;
        this.response = response;
        this.callback = callback;
    }

    /** The request itself, for what becomes another protocol. */
    Request request() {
        return request;
    }

    /** Says whether the connection becomes a WebSocket. */
    void upgraded(boolean value) {
        upgraded = value;
    }

    boolean upgraded() {
        return upgraded;
    }

    Response response() {
        return response;
    }

    Callback callback() {
        return callback;
    }

    /** A parameter behind the question mark, or null. */
    @Nullable String query(String name) {
        return Request.extractQueryParameters(request).getValue(name);
    }

    /** One that is {@code true} or {@code false}, which it is if it is not there. */
    boolean flag(String name) throws Problem {
        String value = query(name);
        if (value == null || value.equals("false")) {
            return false;
        }
        if (value.equals("true") || value.isEmpty()) {
            return true;
        }
        throw new Problem(400, "'%s' is true or false, not '%s'.".formatted(name, value));
    }

    /**
     * One that is a whole number.
     *
     * @param usual if it is not there
     */
    int number(String name, int usual, int most) throws Problem {
        String value = query(name);
        if (value == null) {
            return usual;
        }
        if (!value.matches("[0-9]{1,9}") || Integer.parseInt(value) > most) {
            throw new Problem(
                    400, "'%s' is a number from 0 to %d, not '%s'.".formatted(name, most, value));
        }
        return Integer.parseInt(value);
    }

    /** The JSON object that was sent; empty if nothing was. */
    Map<String, @Nullable Object> body() throws Problem, IOException {
        Map<String, @Nullable Object> members = bodyOrNull();
        return members == null ? new LinkedHashMap<>() : members;
    }

    /** The JSON object that must have been sent. */
    Map<String, @Nullable Object> requiredBody() throws Problem, IOException {
        Map<String, @Nullable Object> members = bodyOrNull();
        if (members == null) {
            throw new Problem(400, "the body is empty; send a JSON object, {} for all defaults.");
        }
        return members;
    }

    private @Nullable Map<String, @Nullable Object> bodyOrNull() throws Problem, IOException {
        // Not closed: closing it before its end would fail the response, too.
        PushbackInputStream in = new PushbackInputStream(Request.asInputStream(request));
        if (request.getLength() <= 0) {
            int first = in.read();
            if (first < 0) {
                return null;
            }
            in.unread(first);
        }
        String type = request.getHeaders().get(HttpHeader.CONTENT_TYPE);
        if (type == null || !type.matches("application/([a-z.-]+\\+)?json(;.*)?")) {
            // A form of a web page could send anything else without being asked.
            throw new Problem(415, "the body must be application/json.");
        }
        Map<String, @Nullable Object> members = JsonBody.read(in, request.getLength(), endPoint());
        if (members == null) {
            throw new Problem(400, "the body must be a JSON object.");
        }
        return members;
    }

    private EndPoint endPoint() {
        return request.getConnectionMetaData().getConnection().getEndPoint();
    }

    /** Whether the connection is still open. */
    boolean connected() {
        return endPoint().isOpen();
    }

    /** Answers with JSON. */
    void json(int status, @Nullable Object value) throws IOException {
        answer(
                status,
                "application/json",
                (Json.write(value) + "\n").getBytes(StandardCharsets.UTF_8));
    }

    /** Answers that it is done. */
    void nothing() throws IOException {
        response.setStatus(204);
        Content.Sink.write(response, true, ByteBuffer.allocate(0));
        callback.succeeded();
    }

    /** Answers with anything. */
    void answer(int status, String type, byte[] bytes) throws IOException {
        response.setStatus(status);
        response.getHeaders().put(HttpHeader.CONTENT_TYPE, type);
        response.getHeaders().put(HttpHeader.CONTENT_LENGTH, bytes.length);
        Content.Sink.write(response, true, ByteBuffer.wrap(bytes));
        callback.succeeded();
    }

    /** Answers with a stream; closing it ends the answer. Its headers are sent at once. */
    OutputStream stream(String type) throws IOException {
        response.setStatus(200);
        response.getHeaders().put(HttpHeader.CONTENT_TYPE, type);
        response.getHeaders().put(HttpHeader.CACHE_CONTROL, "no-store");
        // It may stand still for as long as a guest does.
        request.addIdleTimeoutListener(e -> false);
        Content.Sink.write(response, false, ByteBuffer.allocate(0));
        return Content.Sink.asOutputStream(response);
    }

    /**
     * Whether there is still somebody to answer: a stream on which nothing is written does not
     * tell. Who speaks before the answer is complete is not listened to either.
     */
    boolean awaited() throws IOException {
        return endPoint().fill(BufferUtil.allocate(1)) == 0;
    }

    /** Adds a header to the answer. */
    void header(String name, String value) {
        response.getHeaders().put(name, value);
    }
}
