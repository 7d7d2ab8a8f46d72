package io.queztl.docker.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.docker.TestEngine;
import io.queztl.docker.buildx.BuildxRoutes;
import io.queztl.docker.container.Containers;
import io.queztl.docker.image.StoredImages;
import io.queztl.docker.testcontainers.BuiltinContainers;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.StandardProtocolFamily;
import java.net.URLEncoder;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RoutesTest {
    @TempDir Path folder = Path.of("");

    /** Sends a text to the routes as a client does, and returns all that comes. */
    private String ask(Routes routes, String text) throws Exception {
        Path socket = folder.resolve("s");
        try (ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            server.bind(UnixDomainSocketAddress.of(socket));
            try (SocketChannel client = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
                client.write(ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)));
                client.shutdownOutput();
                try (HttpConnection connection = new HttpConnection(server.accept())) {
                    for (HttpExchange exchange = HttpExchange.read(connection);
                            exchange != null;
                            exchange = HttpExchange.read(connection)) {
                        routes.answer(exchange);
                        if (!exchange.keepAlive()) {
                            break;
                        }
                    }
                } catch (IOException e) {
                    // It has said so, or closes the connection.
                }
                ByteArrayOutputStream all = new ByteArrayOutputStream();
                Channels.newInputStream(client).transferTo(all);
                return all.toString(StandardCharsets.UTF_8);
            } finally {
                Files.delete(socket);
            }
        }
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    /x             | 404 | page not found
                    /v1.23/x       | 400 | too old
                    /v1.45/x       | 400 | too new
                    /v1.44/a/b%2Fc | 200 | b/c
                    /refused       | 501 | a sentence
                    /fails         | 500 | report it
                    /full          | 500 | /disk: no space left
                    """)
    void request_isAnswered(String path, int status, String text) throws Exception {
        Routes routes = new Routes();
        routes.add("GET", "/a/{name*}", exchange -> exchange.json(200, exchange.name("name")));
        routes.refuse("GET", "/refused", "a sentence.");
        routes.add(
                "GET",
                "/fails",
                exchange -> {
                    throw new IllegalStateException();
                });
        routes.add(
                "GET",
                "/full",
                exchange -> {
                    throw new FileSystemException("/disk", null, "no space left");
                });
        assertThat(ask(routes, "GET %s HTTP/1.1\r\n\r\n".formatted(path)))
                .startsWith("HTTP/1.1 " + status)
                .contains(text);
    }

    @Test
    void streamedResponse_endsOnlyAfterASuccess() throws Exception {
        Routes routes = new Routes();
        routes.add(
                "GET",
                "/stream",
                exchange -> {
                    try (OutputStream out = exchange.stream("text/plain")) {
                        out.write('a');
                        if (exchange.flag("fail")) {
                            throw new IOException("unreadable");
                        }
                    }
                });
        assertThat(ask(routes, "GET /stream HTTP/1.1\r\n\r\n")).endsWith("a\r\n0\r\n\r\n");
        assertThat(ask(routes, "GET /stream?fail=1 HTTP/1.1\r\n\r\n")).endsWith("1\r\na\r\n");
    }

    @Test
    void bodies_endWhereTheyEnd() throws Exception {
        Routes routes = new Routes();
        routes.add("POST", "/echo", exchange -> exchange.json(200, exchange.json()));
        String answers =
                ask(
                        routes,
                        """
                        POST /echo HTTP/1.1\r
                        Transfer-Encoding: chunked\r
                        \r
                        5\r
                        {"a":\r
                        2\r
                        1}\r
                        0\r
                        \r
                        POST /echo HTTP/1.1\r
                        Content-Length: 7\r
                        \r
                        {"b":2}\
                        POST /echo HTTP/1.1\r
                        Content-Length: 3\r
                        \r
                        {x}\
                        """);
        assertThat(answers)
                .contains("{\"a\":1}\n")
                .contains("{\"b\":2}\n")
                .contains("HTTP/1.1 400")
                .contains("not valid JSON");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    {"label":["a=1"]}             | true
                    {"label":["a"],"name":["x"]}  | true
                    {"label":["a=1","b"]}         | false
                    {"label":{"a=1":true}}        | true
                    {"label!":["a"]}              | false
                    """)
    void filters_meanWhatTheySay(String filters, boolean matches) throws Exception {
        Routes routes = new Routes();
        routes.add(
                "GET",
                "/list",
                exchange -> {
                    Filters read = Filters.of(exchange, "label", "label!", "name");
                    exchange.json(200, read.labels(Map.of("a", "1")));
                });
        String query = URLEncoder.encode(filters, StandardCharsets.UTF_8);
        assertThat(ask(routes, "GET /list?filters=" + query + " HTTP/1.1\r\n\r\n"))
                .endsWith("\r\n\r\n" + matches + "\n");
    }

    private String post(Routes routes, String path, String body) throws Exception {
        return ask(
                routes,
                "POST %s HTTP/1.1\r\nContent-Length: %d\r\n\r\n%s"
                        .formatted(path, body.length(), body));
    }

    @Test
    void testcontainersOwnContainer_isPlayed() throws Exception {
        Routes routes = new Routes();
        Containers containers = TestEngine.containers();
        BuiltinContainers all = new BuiltinContainers(containers, new BuildxRoutes(containers));
        routes.first(all::answer);
        String request =
                """
                {"Image":"mirror:5000/testcontainers/sshd:1.3.0","Env":["PASSWORD=x"],
                "Labels":{"org.testcontainers.sessionId":"%s"}}\
                """
                        .formatted("0123456789abcdef");
        assertThat(post(routes, "/containers/create", request.replace("PASSWORD", "P")))
                .contains("HTTP/1.1 400", "PASSWORD");
        assertThat(post(routes, "/containers/create?name=way", request)).contains("HTTP/1.1 201");
        assertThat(all.needed()).isFalse();
        assertThat(post(routes, "/containers/way/start", "")).contains("HTTP/1.1 204");
        assertThat(all.needed()).isTrue();
        assertThat(ask(routes, "GET /containers/way/json HTTP/1.1\r\n\r\n"))
                .contains("\"Running\":true", "\"22/tcp\":[", "\"IPAddress\":\"10.87.0.1\"");
        assertThat(ask(routes, "DELETE /containers/way HTTP/1.1\r\n\r\n")).contains("409");
        assertThat(ask(routes, "DELETE /containers/way?force=1 HTTP/1.1\r\n\r\n")).contains("204");
        assertThat(all.needed()).isFalse();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    a                | ''       | docker.io/library/a:latest
                    a                | 1        | docker.io/library/a:1
                    127.0.0.1:80/a:1 | 2        | 127.0.0.1:80/a:2
                    127.0.0.1:80/a   | 2        | 127.0.0.1:80/a:2
                    """)
    void images_haveNamesInTwoParts(String name, String tag, String reference) {
        assertThat(StoredImages.reference(name, tag)).hasToString(reference);
    }

    @Test
    void unknownFilter_isRefused() throws Exception {
        Routes routes = new Routes();
        routes.add(
                "GET",
                "/list",
                exchange -> exchange.json(200, Filters.of(exchange, "label").values("x")));
        assertThat(ask(routes, "GET /list?filters=%7B%22x%22:%5B%5D%7D HTTP/1.1\r\n\r\n"))
                .contains("HTTP/1.1 400")
                .contains("invalid filter 'x'");
    }
}
