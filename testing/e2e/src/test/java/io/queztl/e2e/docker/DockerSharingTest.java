package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.limits.Ports;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Containers that share ports, sockets and folders with each other and with the host. */
@Timeout(value = 15, unit = TimeUnit.MINUTES)
class DockerSharingTest extends DockerFixture {
    private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");

    /** Repeats a request until a port has been shared. */
    private static void awaitAnswer(String expected, Callable<String> request) {
        await("the answer " + expected).until(request, answer -> answer.contains(expected));
    }

    private String get(String container, String url) throws Exception {
        return docker("", "exec", container, "wget", "-qO-", url).out();
    }

    @Test
    void networkOfAnotherContainer_hasItsPortsOnLocalhost() throws Exception {
        String serve = "echo %s >/index.html; exec httpd -f -p 127.0.0.1:%d -h /";
        done("create", "--name", "db", image, "sh", "-c", serve.formatted("rows", 5432));
        done(
                "create",
                "--name",
                "app",
                "--network",
                "container:db",
                image,
                "sh",
                "-c",
                "wget -qO- localhost:5432; " + serve.formatted("page", 80));
        assertThat(docker("", "start", "app").err()).contains("non running container");
        assertThat(docker("", "create", "--network", "container:db", "-p", "80", image).err())
                .contains("conflicting options");
        done("start", "db");
        awaitAnswer("rows", () -> get("db", "localhost:5432"));
        done("start", "app");
        awaitAnswer("page", () -> get("db", "localhost"));
        assertThat(done("logs", "app"))
                .as("the port is there when the command starts")
                .isEqualTo("rows\n");
        done("rm", "-f", "app", "db");
    }

    @Test
    @LongTest
    void networkOfTheHost_sharesPortsInBothDirections() throws Exception {
        HttpServer server = HttpServer.create(new InetSocketAddress(LOOPBACK, 0), 0);
        byte[] page = "of the host\n".getBytes(StandardCharsets.UTF_8);
        server.createContext(
                "/",
                exchange -> {
                    try (exchange) {
                        exchange.sendResponseHeaders(200, page.length);
                        exchange.getResponseBody().write(page);
                    }
                });
        server.start();
        int port = Ports.reserve();
        try {
            done(
                    "run",
                    "-d",
                    "--name",
                    "c",
                    "--network",
                    "host",
                    image,
                    "sh",
                    "-c",
                    "wget -qO /index.html localhost:%d && exec httpd -f -p %d -h /"
                            .formatted(server.getAddress().getPort(), port));
            awaitAnswer("of the host", () -> fetch(port));
        } finally {
            done("rm", "-f", "c");
            server.stop(0);
        }
    }

    private static String fetch(int port) throws IOException {
        try (Socket socket = new Socket(LOOPBACK, port)) {
            socket.getOutputStream()
                    .write("GET / HTTP/1.0\r\n\r\n".getBytes(StandardCharsets.UTF_8));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        } catch (SocketException e) {
            return "";
        }
    }

    private String compose(String... arguments) throws Exception {
        List<String> words =
                new ArrayList<>(
                        List.of(
                                Tool.find("docker-compose").toString(),
                                "-p",
                                "shop",
                                "-f",
                                "src/test/resources/io/queztl/e2e/docker/sharing/compose.yaml"));
        words.addAll(List.of(arguments));
        ProcessBuilder builder = builder().command(words);
        builder.environment()
                .putAll(Map.of("IMAGE", image, "DATA", folder.resolve("rows").toString()));
        Queztl.Result result = Tool.result(builder);
        assertThat(result.status()).as(result.err()).isZero();
        return result.out().strip();
    }

    @Test
    void composeProject_comesUpUnmodified_andLeavesOnlyItsFolder() throws Exception {
        Prerequisites.require(Files.exists(Tool.find("docker-compose")), "docker-compose");
        Prerequisites.require(Files.exists(Path.of("/usr/bin/curl")), "curl");
        Path page =
                Files.writeString(
                        Files.createDirectory(folder.resolve("rows")).resolve("index.html"),
                        "rows");
        compose("up", "-d");
        String ids = compose("ps", "-q");
        compose("up", "-d");
        assertThat(compose("ps", "-q")).as("nothing is created again").isEqualTo(ids);

        String proxy = compose("ps", "-q", "proxy");
        awaitAnswer("rows", () -> get(proxy, "db:8080"));
        assertThat(get(proxy, "10.77.0.2:8080")).isEqualTo("rows");
        assertThat(get(proxy, "db:5432")).as("it listens on loopback").isEmpty();
        assertThat(
                        fetch(
                                Integer.parseInt(
                                        compose("port", "db", "8080").replaceFirst("(?s).*:", ""))))
                .endsWith("rows");
        assertThat(done("exec", proxy, "ip", "-4", "address"))
                .containsPattern("10\\.77\\.0\\.(129|130)/24");
        assertThat(
                        done(
                                "exec",
                                "-u",
                                "1000",
                                proxy,
                                "/usr/bin/curl",
                                "-s",
                                "--unix-socket",
                                "/var/run/docker.sock",
                                "http://engine/containers/json"))
                .contains(proxy);

        compose("down", "-v", "-t", "1");
        assertThat(
                        done("ps", "-aq")
                                + done("volume", "ls", "-q")
                                + done("network", "ls", "-qf", "type=custom"))
                .isEmpty();
        assertThat(page).hasContent("rows");
    }

    @Test
    @LongTest
    void detachKeys_closeTheConnection_andTheProgramContinues() throws Exception {
        Prerequisites.require(
                Files.isDirectory(Path.of("/usr/lib/python3/dist-packages/docker")),
                "python3-docker");
        String script =
                """
                import docker, sys, time
                api = docker.from_env(timeout=600).api
                def leave(stream, line, keys):
                    stream._sock.sendall(line + keys)
                    while stream._sock.recv(4096): pass
                def await_file(name):
                    while api.exec_start(api.exec_create(c, ["ls", name]), demux=True)[0] is None: time.sleep(.2)
                c = api.create_container(sys.argv[1], "sh", tty=True, stdin_open=True)
                api.start(c)
                leave(api.attach_socket(c, dict(stdin=1, stdout=1, stream=1)), b"sleep 1; ls; touch /a\\n", b"\\x10\\x11")
                e = api.exec_create(c, "sh", tty=True, stdin=True, detach_keys="ctrl-x,x")
                leave(api.exec_start(e, tty=True, socket=True), b"sleep 1; ls; touch /b\\n", b"\\x18x")
                await_file("/a"); await_file("/b")
                print(api.inspect_container(c)["State"]["Running"], api.exec_inspect(e)["Running"])
                api.remove_container(c, force=True)
                """;
        assertThat(python(script).out()).isEqualTo("True True\n");
    }
}
