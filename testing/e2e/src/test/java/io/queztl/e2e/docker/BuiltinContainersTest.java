package io.queztl.e2e.docker;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.Prerequisites;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Ryuk and sshd, with the requests of Testcontainers' clients. Docker's newest command line sends
 * them: it has the library of the client for Go, which parses every address.
 */
@Timeout(900)
class BuiltinContainersTest extends DockerFixture {
    private static final Path NEWEST = Launcher.ROOT.resolve("target/docker-cli/bin/docker");
    private static final String SESSION = "0123456789abcdef";
    private static final String LABEL = "org.testcontainers.sessionId=" + SESSION;
    private static final String RYUK = "reaper_" + SESSION;

    private Queztl.Result attempt(String words, String... more) throws Exception {
        Prerequisites.require(Files.exists(NEWEST), "conda-forge's docker-cli is not installed");
        List<String> line = new ArrayList<>(List.of(NEWEST.toString()));
        line.addAll(List.of(words.split(" ", -1)));
        line.addAll(List.of(more));
        return Tool.result(builder().command(line));
    }

    private String newest(String words, String... more) throws Exception {
        Queztl.Result result = attempt(words, more);
        assertThat(result.status()).as(result.toString()).isZero();
        return result.out().strip();
    }

    private int port(String container, int inside) throws Exception {
        return Integer.parseInt(newest("port " + container + " " + inside).replaceFirst(".*:", ""));
    }

    @Test
    void ryuk_isAContainerLikeOthers() throws Exception {
        String create =
                "create --name %s -l %s -p 8080 testcontainers/ryuk:0.14.0".formatted(RYUK, LABEL);
        String id = newest(create);
        assertThat(attempt(create).err()).contains("is already in use by container");
        assertThat(attempt("create --name " + RYUK, image).err()).contains("is already in use");
        assertThat(newest("ps -q")).isEmpty();
        newest("start " + RYUK);

        assertThat(newest("logs " + id)).matches(".* Started!");
        assertThat(
                        newest(
                                "ps -q --no-trunc -f label=%s -f name=%s -f id=%s -f status=running"
                                        .formatted(LABEL, RYUK, id)))
                .isEqualTo(id);
        assertThat(newest("ps -q -f label=other")).isEmpty();
        assertThat(newest("ps -q --no-trunc -f label=org.testcontainers.ryuk=true")).isEqualTo(id);
        assertThat(newest("inspect -f {{.Config.Env}} " + id)).startsWith("[PATH=");
        assertThat(newest("ps --format", "{{.Ports}} {{.Networks}}"))
                .isEqualTo("127.0.0.1:%d->8080/tcp bridge".formatted(port(id, 8080)));
        assertThat(
                        newest(
                                "inspect " + id + " -f",
                                "{{range .NetworkSettings.Networks}}{{.IPAddress}} {{.Gateway}}{{end}}"))
                .isEqualTo("10.87.0.1 127.0.0.1");
        assertThat(newest("info -f {{.ContainersRunning}}")).isEqualTo("1");
        assertThat(newest("top " + id)).contains("/bin/ryuk");
        assertThat(newest("stats --no-stream")).contains(RYUK);
        assertThat(newest("diff " + id)).isEmpty();
        assertThat(attempt("exec " + id + " ls").status()).isEqualTo(126);
        newest("network create tests");
        newest("network connect tests " + id);
        assertThat(newest("ps -q --no-trunc -f network=tests")).isEqualTo(id);

        newest("pause " + id);
        assertThat(newest("ps --format {{.State}}")).isEqualTo("paused");
        newest("unpause " + id);
        newest("restart " + id);
        assertThat(newest("logs " + id)).hasLineCount(2);
        newest("rename " + id + " renamed");
        newest("kill renamed");
        assertThat(newest("wait renamed")).isEqualTo("137");
        assertThat(newest("container prune -f")).contains(id);
        assertThat(attempt("inspect " + id).status()).isNotZero();
    }

    @Test
    void ryukOfDotNet_removesItsSession_andThenItself() throws Exception {
        String label = "org.testcontainers.resource-reaper-session=" + SESSION;
        newest("create -l " + label, image);
        newest("run -d -e PASSWORD=root -l " + label + " testcontainers/sshd:1.3.0");
        String ryuk = "testcontainers-ryuk-" + SESSION;
        newest(
                "run -d --rm -e RYUK_RECONNECTION_TIMEOUT=100ms --name "
                        + ryuk
                        + " testcontainers/ryuk:0.14.0");
        try (Socket tests = new Socket(InetAddress.getLoopbackAddress(), port(ryuk, 8080))) {
            tests.getOutputStream().write(("label=" + label + "\n").getBytes(US_ASCII));
            assertThat(tests.getInputStream().readNBytes(4)).asString().isEqualTo("ACK\n");
        }
        await("the end of Ryuk").until(() -> newest("ps -aq -f name=" + ryuk).isEmpty());
        assertThat(newest("ps -aq")).isEmpty();
    }

    /** Such a client looks for published ports at the gateway that the engine names. */
    @Test
    void clientInAContainer_reachesRyuk() throws Exception {
        newest(
                "run -d -e RYUK_CONNECTION_TIMEOUT=1h --name "
                        + RYUK
                        + " testcontainers/ryuk:0.14.0");
        String gateway =
                newest(
                        "-H %s inspect %s -f {{.NetworkSettings.Networks.bridge.Gateway}}"
                                .formatted(host().replace("docker-engine", "docker-inner"), RYUK));
        String client =
                "echo label=%s | busybox nc %s %d".formatted(LABEL, gateway, port(RYUK, 8080));
        assertThat(
                        newest(
                                "run --rm -v /var/run/docker.sock:/var/run/docker.sock",
                                image,
                                "sh",
                                "-c",
                                client))
                .isEqualTo("ACK");
    }

    /** The clients for Go and Rust name no session, or connect once for each port. */
    @Test
    void sshd_forwardsThePortsOfEachConnection() throws Exception {
        String password = "a-password-that-is-random";
        newest("run -d --name sshd -e PASSWORD=%s testcontainers/sshd:1.3.0".formatted(password));
        newest(
                "run -d -e RYUK_CONNECTION_TIMEOUT=1h -e RYUK_RECONNECTION_TIMEOUT=1h --name "
                        + RYUK
                        + " testcontainers/ryuk:0.14.0");
        String address = newest("inspect sshd -f {{.NetworkSettings.Networks.bridge.IPAddress}}");
        newest("network create tests");
        newest(
                "run -d --name box --network tests --add-host host.testcontainers.internal:"
                        + address,
                image,
                "sleep",
                "1000");
        Path answer =
                Files.writeString(folder.resolve("password"), "#!/bin/sh\necho " + password + "\n");
        assertThat(answer.toFile().setExecutable(true)).isTrue();
        List<Process> clients = new ArrayList<>();
        try {
            for (int port : List.of(7001, 7002)) {
                ProcessBuilder ssh =
                        new ProcessBuilder(
                                "ssh -NF none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o PubkeyAuthentication=no -R %d:127.0.0.1:%d -p %d root@127.0.0.1"
                                        .formatted(port, port(RYUK, 8080), port("sshd", 22))
                                        .split(" ", -1));
                ssh.environment().put("SSH_ASKPASS", answer.toString());
                ssh.environment().put("SSH_ASKPASS_REQUIRE", "force");
                clients.add(
                        ssh.redirectErrorStream(true)
                                .redirectOutput(folder.resolve(port + ".log").toFile())
                                .start());
                String client =
                        "until (echo label=%s; sleep 1) | busybox nc host.testcontainers.internal %d | grep ACK; do :; done"
                                .formatted(LABEL, port);
                assertThat(newest("exec box sh -c", client)).isEqualTo("ACK");
            }
        } finally {
            clients.forEach(Process::destroyForcibly);
        }
        assertThat(newest("wait sshd")).isEqualTo("0");
    }
}
