package io.queztl.daemon;

import io.queztl.api.Node;
import io.queztl.api.request.JsonBody;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PushbackInputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.io.EndPoint;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.util.BufferUtil;
import org.eclipse.jetty.util.Callback;
import org.jspecify.annotations.Nullable;

/** One REST request and its response. */
final class Exchange {
    private final Request request;
    private final Response response;
    private final Callback callback;
    private final Caller caller;
    private final Guard guard;
    private volatile boolean upgraded;
    private Map<String, String> pathParameters = Map.of();

    Exchange(Request request, Response response, Callback callback, Caller caller, Guard guard) {
        this.caller = caller;
        this.guard = guard;
        this.request = request;
        this.response = response;
        this.callback = callback;
    }

    Caller caller() {
        return caller;
    }

    /** The node with the caller's permissions. A route changes nothing by any other. */
    Node node() {
        return guard.node(caller);
    }

    /** Another service with the caller's permissions. */
    <T> T guarded(Class<T> type, T service) {
        return guard.view(caller, type, service);
    }

    /** See {@link Guard#vmName}. */
    String vmName(String text) {
        return guard.vmName(text);
    }

    /** See {@link Guard#check}. */
    void unlessAdmin(String action, String subject, Consumer<HostRule> check) {
        guard.check(caller, action, subject, check);
    }

    /** Jetty's request, for headers and protocol upgrades. */
    Request request() {
        return request;
    }

    /** Records whether the connection becomes a WebSocket. */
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

    /** Sets the values of the route's path parameters, by name. */
    void pathParameters(Map<String, String> values) {
        pathParameters = values;
    }

    /** The value of a path parameter, such as {@code vm} in {@code /v1/vms/{vm}}. */
    String path(String name) {
        return Objects.requireNonNull(pathParameters.get(name), name);
    }

    /** A query parameter, or null. */
    @Nullable String query(String name) {
        return Request.extractQueryParameters(request).getValue(name);
    }

    /** A boolean query parameter; false if it is absent. */
    boolean flag(String name) throws Problem {
        String value = query(name);
        if (value == null || value.equals("false")) {
            return false;
        }
        if (value.equals("true") || value.isEmpty()) {
            return true;
        }
        throw new Problem(400, "'%s' must be true or false, not '%s'.".formatted(name, value));
    }

    /**
     * A query parameter that is a whole number from 0 to {@code most}.
     *
     * @param absent the result if the parameter is absent
     */
    int number(String name, int absent, int most) throws Problem {
        String value = query(name);
        if (value == null) {
            return absent;
        }
        if (!value.matches("[0-9]{1,9}") || Integer.parseInt(value) > most) {
            throw new Problem(
                    400,
                    "'%s' must be a number from 0 to %d, not '%s'.".formatted(name, most, value));
        }
        return Integer.parseInt(value);
    }

    /** The JSON object that was sent; empty if nothing was. */
    JsonObject body() throws Problem, IOException {
        return JsonObject.tracked(bodyOrNull());
    }

    /** The JSON object that must have been sent. */
    JsonObject requiredBody() throws Problem, IOException {
        Map<String, @Nullable Object> members = bodyOrNull();
        if (members == null) {
            throw new Problem(400, "the body is empty; send a JSON object, {} for all defaults.");
        }
        return JsonObject.tracked(members);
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
            // A form on another site can send other types without a CORS preflight.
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

    /** Responds with JSON. */
    void json(int status, @Nullable Object value) throws IOException {
        respond(
                status,
                "application/json",
                (Json.write(value) + "\n").getBytes(StandardCharsets.UTF_8));
    }

    /** Responds with status 204. */
    void noContent() throws IOException {
        response.setStatus(204);
        Content.Sink.write(response, true, ByteBuffer.allocate(0));
        callback.succeeded();
    }

    /** Responds with a body of any type. */
    void respond(int status, String type, byte[] bytes) throws IOException {
        response.setStatus(status);
        response.getHeaders().put(HttpHeader.CONTENT_TYPE, type);
        response.getHeaders().put(HttpHeader.CONTENT_LENGTH, bytes.length);
        Content.Sink.write(response, true, ByteBuffer.wrap(bytes));
        callback.succeeded();
    }

    /** Responds with content that is not held in memory. A client that stops reading times out. */
    void respond(String type, InputStream content) throws IOException {
        response.setStatus(200);
        response.getHeaders().put(HttpHeader.CONTENT_TYPE, type);
        OutputStream out = Content.Sink.asOutputStream(response);
        content.transferTo(out);
        out.close(); // not after a failure: a truncated response must not look complete
        callback.succeeded();
    }

    /** Responds with a stream; closing it ends the response. Its headers are sent at once. */
    OutputStream stream(String type) throws IOException {
        response.setStatus(200);
        response.getHeaders().put(HttpHeader.CONTENT_TYPE, type);
        response.getHeaders().put(HttpHeader.CACHE_CONTROL, "no-store");
        // The stream is idle for as long as the guest is silent.
        request.addIdleTimeoutListener(e -> false);
        Content.Sink.write(response, false, ByteBuffer.allocate(0));
        return Content.Sink.asOutputStream(response);
    }

    /**
     * Whether the client is still waiting. An idle stream cannot detect a disconnect by writing, so
     * this reads. A client that sends data before the response is complete counts as gone.
     */
    boolean clientWaits() throws IOException {
        return endPoint().fill(BufferUtil.allocate(1)) == 0;
    }

    /** Adds a response header. */
    void header(String name, String value) {
        response.getHeaders().put(name, value);
    }
}
