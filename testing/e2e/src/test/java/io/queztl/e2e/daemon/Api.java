package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import com.networknt.schema.SchemaRegistry;
import com.networknt.schema.SpecificationVersion;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/** Asks a daemon, and holds each answer to what the daemon says of itself. */
public final class Api {
    private static final JsonMapper JSON = JsonMapper.builder().build();

    private final String address;
    private final String token;
    private final HttpClient client = HttpClient.newHttpClient();
    private final JsonNode contract;

    /**
     * @param address of a daemon, without a slash at its end
     */
    Api(String address, String token) throws Exception {
        this.address = address;
        this.token = token;
        HttpRequest request = HttpRequest.newBuilder(URI.create(address + "/openapi.json")).build();
        contract = JSON.readTree(client.send(request, HttpResponse.BodyHandlers.ofString()).body());
    }

    /** A client of the daemon whose address and token {@code queztl web} has printed. */
    public static Api ofWebConsole(String url) throws Exception {
        int mark = url.indexOf("/#");
        return new Api(url.substring(0, mark), url.substring(mark + 2));
    }

    /** The daemon's URL, without a slash at its end. */
    public String address() {
        return address;
    }

    /** A client with another token. */
    public Api with(String secret) throws Exception {
        return new Api(address, secret);
    }

    /** Creates a token, and returns its secret. */
    public String newToken(String name, String role) throws Exception {
        return done(
                        "POST",
                        "/v1/tokens",
                        JSON.writeValueAsString(Map.of("name", name, "role", role)))
                .path("secret")
                .asString();
    }

    /** Asks without a body, which must do well. */
    public JsonNode done(String method, String path) throws Exception {
        return done(method, path, null);
    }

    /** Asks for what must be done. */
    public JsonNode done(String method, String path, @Nullable String body) throws Exception {
        HttpResponse<String> answer = ask(method, path, body, Map.of());
        assertThat(answer.statusCode()).as(path + ": " + answer.body()).isBetween(200, 204);
        return answer.body().isEmpty() ? JSON.nullNode() : JSON.readTree(answer.body());
    }

    /** Asks, and has one sentence of a problem. */
    public String refused(int status, String method, String path, @Nullable String body)
            throws Exception {
        HttpResponse<String> answer = ask(method, path, body, Map.of());
        assertThat(answer.statusCode()).as(path + ": " + answer.body()).isEqualTo(status);
        String sentence = JSON.readTree(answer.body()).path("detail").asString();
        assertThat(sentence).endsWith(".").hasLineCount(1);
        return sentence;
    }

    /** Asks with other headers. */
    public HttpResponse<String> ask(
            String method, String path, @Nullable String body, Map<String, String> headers)
            throws Exception {
        HttpRequest.Builder request =
                HttpRequest.newBuilder(URI.create(address + path))
                        .header("Authorization", "Bearer " + token);
        headers.forEach(request::setHeader);
        if (body != null && !headers.containsKey("Content-Type")) {
            request.header("Content-Type", "application/json");
        }
        request.method(
                method,
                body == null
                        ? HttpRequest.BodyPublishers.noBody()
                        : HttpRequest.BodyPublishers.ofString(body));
        HttpResponse<String> answer =
                client.send(request.build(), HttpResponse.BodyHandlers.ofString());
        check(method, path.replaceFirst("\\?.*", ""), answer);
        return answer;
    }

    /** Asks for what comes bit by bit, on a connection of its own. */
    Socket connect(String path) throws Exception {
        URI uri = URI.create(address + path);
        Socket socket = new Socket(uri.getHost(), uri.getPort());
        String request =
                "GET %s HTTP/1.1\r\nHost: %s\r\nAuthorization: Bearer %s\r\n\r\n"
                        .formatted(path, uri.getAuthority(), token);
        socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
        return socket;
    }

    private void check(String method, String path, HttpResponse<String> answer) {
        String type = answer.headers().firstValue("Content-Type").orElse("");
        if (!type.contains("json")) {
            return;
        }
        JsonNode schema = schema(method, path, answer.statusCode(), type);
        if (schema.isMissingNode()) {
            assertThat(answer.statusCode()).as("%s %s", method, path).isIn(404, 405);
            return;
        }
        validate(schema, JSON.readTree(answer.body()), method + " " + path);
    }

    /** Checks a value, such as a task's result, against a named schema. */
    public void checkSchema(String name, JsonNode value) {
        validate(contract.path("components").path("schemas").path(name), value, name);
    }

    private void validate(JsonNode schema, JsonNode value, String what) {
        ObjectNode whole = schema.deepCopy().asObject();
        whole.set("components", contract.path("components"));
        assertThat(
                        SchemaRegistry.withDefaultDialect(SpecificationVersion.DRAFT_2020_12)
                                .getSchema(whole)
                                .validate(value))
                .as("%s: %s", what, value)
                .isEmpty();
    }

    /** That of an answer; missing if nothing is said of the request. */
    private JsonNode schema(String method, String path, int status, String type) {
        for (Map.Entry<String, JsonNode> each : contract.path("paths").properties()) {
            String pattern =
                    each.getKey().replaceAll("\\{image}", ".+").replaceAll("\\{[a-z]+}", "[^/]+");
            JsonNode responses = each.getValue().path(method.toLowerCase()).path("responses");
            if (path.matches(pattern) && !responses.isMissingNode()) {
                JsonNode response = responses.path(String.valueOf(status));
                return (response.isMissingNode() ? responses.path("default") : response)
                        .path("content")
                        .path(type)
                        .path("schema");
            }
        }
        return JSON.missingNode();
    }
}
