package io.queztl.e2e.daemon;

import static io.queztl.e2e.support.RawHttp.ask;
import static io.queztl.e2e.support.RawHttp.request;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.RawHttp;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The daemon under slow clients and input past its limits. */
@Timeout(600)
class DaemonLimitsTest extends DaemonFixture {
    private static final int CONNECTIONS = 1024;

    private final List<SocketChannel> held = new ArrayList<>();

    private SocketAddress rest;
    private SocketAddress docker;
    private SocketAddress tcp;
    private String token;

    @BeforeEach
    void findListeners() throws Exception {
        tcp = new InetSocketAddress("127.0.0.1", URI.create(daemon.address()).getPort());
        rest = UnixDomainSocketAddress.of(file("queztld"));
        docker = UnixDomainSocketAddress.of(file("docker-engine"));
        token = "Authorization: Bearer " + daemon.token();
    }

    @AfterEach
    void leave() throws Exception {
        for (SocketChannel each : held) {
            each.close();
        }
        held.clear();
    }

    private static void assertAnswer(SocketAddress server, String request, int status, String words)
            throws Exception {
        assertThat(ask(server, request)).startsWith("HTTP/1.1 " + status).contains(words);
    }

    private static void awaitStatus(SocketAddress server, String request, int status) {
        await("status " + status)
                .until(() -> ask(server, request).startsWith("HTTP/1.1 " + status));
    }

    /** Begins as many requests as the listener serves, each with half a body. */
    private void fill(SocketAddress server, String path) throws Exception {
        String whole = request("POST " + path, "{}", "Expect: 100-continue");
        for (int i = 0; i < CONNECTIONS; i++) {
            SocketChannel client = RawHttp.open(server, whole.substring(0, whole.length() - 2));
            held.add(client);
            assertThat(RawHttp.readUntil(client, "\r\n\r\n")).startsWith("HTTP/1.1 100");
            RawHttp.send(client, "{");
        }
    }

    @Test
    void slowClients_blockNobodyElse() throws Exception {
        for (int i = 0; i < CONNECTIONS + 100; i++) {
            held.add(
                    RawHttp.open(
                            tcp,
                            i % 100 == 0
                                    ? "GET /xterm/xterm.mjs HTTP/1.1\r\nHost: q\r\n\r\n".repeat(20)
                                    : "GET /hea"));
        }
        assertAnswer(tcp, request("GET /v1/vms", "", token), 200, "[]");
        leave();

        fill(rest, "/v1/vms");
        assertAnswer(rest, request("GET /v1/vms", ""), 503, "1024 connections");
        assertAnswer(tcp, request("GET /v1/vms", "", token), 200, "[]");
        leave();
        awaitStatus(rest, request("GET /v1/vms", ""), 200);

        fill(docker, "/containers/create");
        // A ping can take the last place from one of those requests, which is then refused.
        await("a full listener")
                .until(() -> {
                    if (ask(docker, request("GET /_ping", "")).startsWith("HTTP/1.1 503")) {
                        return true;
                    }
                    held.add(
                            RawHttp.open(
                                    docker,
                                    request("POST /containers/create", "{}")
                                            .replaceFirst("[}]$", "")));
                    assertThat(held).hasSizeLessThan(CONNECTIONS + 100);
                    return false;
                });
        assertAnswer(rest, request("GET /v1/vms", ""), 200, "[]");
        leave();
        awaitStatus(docker, request("GET /_ping", ""), 200);
        assertThat(daemon.log()).doesNotContain("status 500");
    }

    @Test
    void inputPastALimit_getsA4xxWithASentence() throws Exception {
        for (SocketAddress api : List.of(rest, docker)) {
            String create = api == rest ? "POST /v1/vms" : "POST /containers/create";
            assertAnswer(
                    api,
                    request(create, "").replace("Length: 0", "Length: 17000000"),
                    413,
                    "16 MiB");
            assertAnswer(
                    api,
                    request(create, "{\"a\":[" + "{},".repeat(200_000) + "{}]}"),
                    400,
                    "100000 values");
            assertAnswer(api, request(create, "[".repeat(40)), 400, "32 levels");
            assertAnswer(
                    api,
                    request(create, "{\"labels\":{\"a\":\"" + "x".repeat(600_000) + "\"}}"),
                    400,
                    "512 KiB");
            assertAnswer(api, request(create, "{\"name\":\"caf\u00e9\"}"), 400, "not valid UTF-8");
            assertAnswer(
                    api, request(create + "?" + "a&".repeat(2000), "{}"), 400, "1000 parameters");
            assertAnswer(api, request(create + "?a=" + "a".repeat(300_000), "{}"), 414, "KiB");
            assertAnswer(api, request(create, "{}", "X: " + "a".repeat(300_000)), 431, "KiB");
        }
        String image = "a.".repeat(5000) + "a";
        assertAnswer(rest, request("POST /v1/images", "{\"image\":\"" + image + "\"}"), 400, "255");
        assertAnswer(docker, request("POST /images/create?fromImage=" + image, ""), 400, "255");
        assertAnswer(
                docker,
                request("GET /_ping", "", "A: b\r\n".repeat(300) + "A: b"),
                431,
                "200 headers");
        assertAnswer(docker, request("POST /images/load", "x".repeat(2000)), 400, "archive");
        assertAnswer(
                docker,
                request("POST /volumes/create", "{\"Name\":\"" + "a".repeat(128) + "\"}"),
                201,
                "Name");
        assertAnswer(
                docker,
                request("POST /volumes/create", "{\"Name\":\"" + "a".repeat(129) + "\"}"),
                400,
                "name");
        assertAnswer(
                docker,
                request("POST /networks/create", "{\"Name\":\"" + "a".repeat(64) + "\"}"),
                400,
                "name");
        assertAnswer(rest, request("POST /v1/vms", ""), 400, "empty");
        assertAnswer(rest, request("GET /v1/vms?all=true", ""), 200, "[]");

        byte[] utf16 =
                "{\"start\":false,\"memory\":\"1.5G\",\"labels\":{\"a\":\"\u00e9\"}}"
                        .getBytes(StandardCharsets.UTF_16);
        assertAnswer(
                rest,
                request("POST /v1/vms", new String(utf16, StandardCharsets.ISO_8859_1)),
                201,
                "1610612736");
        assertThat(daemon.log()).doesNotContain("status 500");
    }

    @Test
    @OwnDaemon(options = "--log=json")
    void status500_isLogged() throws Exception {
        Files.writeString(folder.resolve("queztl/volumes"), "a file in place of the folder");
        assertAnswer(docker, request("POST /volumes/create", "{\"Name\":\"a\"}"), 500, "message");
        assertThat(daemon.log().lines())
                .allMatch(line -> line.startsWith("{"))
                .anyMatch(line -> line.contains("POST /volumes/create failed with status 500"));
    }
}
