package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.json.Json;
import io.queztl.e2e.support.Queztl;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import io.queztl.testkit.oracle.DockerSchema;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What Docker's API accepts is applied, and what it describes is complete. */
@Timeout(value = 15, unit = TimeUnit.MINUTES)
class DockerApiTest extends DockerFixture {
    /** Sends a request without a client; returns the head and the body of the answer. */
    private String ask(String request, String body) throws Exception {
        String text =
                "%s HTTP/1.1\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s"
                        .formatted(request, body.length(), body);
        try (SocketChannel channel =
                SocketChannel.open(
                        UnixDomainSocketAddress.of(host().substring("unix://".length())))) {
            channel.write(ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)));
            return new String(
                    Channels.newInputStream(channel).readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    private @Nullable Object json(String request, String body) throws Exception {
        String answer = ask(request, body);
        assertThat(answer).startsWith("HTTP/1.1 20");
        return Json.parse(answer.split("\r\n\r\n", 2)[1]);
    }

    /** Whether a field is there. What is null or empty has no members that could be missing. */
    private static boolean has(@Nullable Object value, List<String> path) {
        if (path.isEmpty() || value == null) {
            return true;
        }
        if (value instanceof List<?> list) {
            return list.stream().allMatch(each -> has(each, path));
        }
        List<String> rest = path.subList(1, path.size());
        return value instanceof Map<?, ?> members
                && (path.getFirst().equals("*")
                        ? members.values().stream().allMatch(each -> has(each, rest))
                        : members.containsKey(path.getFirst())
                                && has(members.get(path.getFirst()), rest));
    }

    private String inspect(String name, String template) throws Exception {
        return done("inspect", "-f", template, name).strip();
    }

    @Test
    @LongTest
    void inspect_hasEveryMemberOfTheSchema() throws Exception {
        String create =
                "{\"Image\":\"%s\",\"Cmd\":[\"/bin/busybox\",\"sleep\",\"1000\"],\"Volumes\":{\"/v\":{}}}";
        assertThat(ask("POST /containers/create?name=c", create.formatted(image)))
                .contains("\"Warnings\":[]");
        done("network", "create", "n");
        done("network", "connect", "n", "c");
        done("start", "c");
        String exec =
                ask("POST /containers/c/exec", "{\"Cmd\":[\"true\"]}")
                        .replaceFirst("(?s).*\"Id\":\"(\\w+).*", "$1");
        String volume = inspect("c", "{{range .Mounts}}{{.Name}}{{end}}");
        Map<String, String> requests =
                Map.of(
                        "/containers/{id}/json", "c",
                        "/containers/json", "",
                        "/images/{name}/json", image,
                        "/images/json", "",
                        "/networks/{id}", "n",
                        "/networks", "",
                        "/volumes/{name}", volume,
                        "/volumes", "",
                        "/exec/{id}/json", exec);
        DockerSchema schema = DockerSchema.load();
        List<String> missing = new ArrayList<>();
        for (Map.Entry<String, String> each : requests.entrySet()) {
            Object answer =
                    json("GET " + each.getKey().replaceFirst("\\{\\w+}", each.getValue()), "");
            assertThat(schema.response("GET " + each.getKey())).isNotEmpty();
            for (String field : schema.response("GET " + each.getKey())) {
                // Clients take State.Health for a health check. For the mounts in a list, version
                // 1.41 of the schema names the type of a request by mistake.
                boolean exempt =
                        field.startsWith("State.Health.")
                                || field.matches(
                                        "Mounts\\.(Target|ReadOnly|Consistency|\\w+Options\\..*)");
                if (!exempt && !has(answer, List.of(field.split("\\.")))) {
                    missing.add(each.getKey() + " " + field);
                }
            }
        }
        assertThat(missing).isEmpty();
        assertThat(
                        inspect(
                                "c",
                                "{{.HostConfig.LogConfig.Type}} {{.HostConfig.RestartPolicy.Name}}"))
                .isEqualTo("json-file no");
        Queztl.Result unknown = docker("", "exec", "-u", "nosuch", "c", "id");
        assertThat(unknown.status()).isEqualTo(126);
        assertThat(unknown.err()).contains("nosuch");
        done("rm", "-fv", "c");
        assertThat(done("volume", "ls", "-q")).isEmpty();
    }

    @Test
    void pythonClient_runsAContainer() throws Exception {
        Prerequisites.require(
                Files.isDirectory(Path.of("/usr/lib/python3/dist-packages/docker")),
                "python3-docker");
        String script =
                """
                import docker, sys
                client = docker.from_env(timeout=600)
                print(client.containers.run(sys.argv[1], "/bin/busybox echo hi"))
                """;
        assertThat(python(script).out()).isEqualTo("b'hi\\n'\n");
    }

    /** Podman drops it, and so is no oracle for this. */
    @Test
    void commit_keepsTheStopSignal() throws Exception {
        done("create", "--name", "base", "--stop-signal", "SIGQUIT", image, "true");
        String committed = done("commit", "base").strip();
        done("create", "--name", "copy", committed);

        assertThat(inspect("copy", "{{.Config.StopSignal}}")).isEqualTo("SIGQUIT");
        done("rm", "base", "copy");
        done("rmi", committed);
    }

    @Test
    void labelForDiskVolumes_givesADiskThatTheNextContainerTakesOver() throws Exception {
        String label = "--label=io.queztl.volumes=";
        assertThat(docker("", "create", label + "tape", image, "true").err())
                .contains("expected folder or disk");
        done(
                "run",
                "--name",
                "first",
                label + "disk",
                "-v",
                "/db",
                image,
                "sh",
                "-c",
                "grep ' /db ' /proc/mounts >/db/kind");
        assertThat(done("run", "--rm", "--volumes-from", "first", image, "cat", "/db/kind"))
                .contains("/db ext4");
        done("rm", "-v", "first");
    }

    @Test
    void anonymousVolumes_liveAsInDocker() throws Exception {
        done("create", "--name", "base", image, "true");
        done("commit", "-c", "VOLUME /db", "base", "database");
        Path source = Files.createDirectory(folder.resolve("source"));
        done(
                "run",
                "--name",
                "old",
                "-v",
                source + ":/app",
                "-v",
                "/app/deps",
                "database",
                "sh",
                "-c",
                "echo rows >/db/table; touch /app/deps/x; ln -s / /db/root");
        assertThat(source.resolve("deps/x")).doesNotExist();
        assertThat(inspect("old", "{{range .Mounts}}{{.Type}}:{{.Destination}} {{end}}"))
                .isEqualTo("bind:/app volume:/app/deps volume:/db");
        done("cp", "old:/db", folder.resolve("copy").toString());
        assertThat(folder.resolve("copy/table")).hasContent("rows");
        assertThat(docker("", "cp", "old:/db/root/etc/passwd", "-").err())
                .contains("Could not find");

        done("create", "--name", "new", "--volumes-from", "old:ro", "database", "cat", "/db/table");
        done("rm", "-v", "old");
        assertThat(done("start", "-a", "new")).isEqualTo("rows\n");
        done("rm", "new", "base");
        assertThat(done("volume", "ls", "-q").lines())
                .hasSize(2)
                .allMatch(name -> name.matches("[0-9a-f]{64}"));
        String named = "0123456789abcdef".repeat(2);
        done("volume", "create", named);
        done("volume", "prune", "-f");
        assertThat(done("volume", "ls", "-q").lines()).containsExactly(named);
        done("rmi", "database");
    }

    @Test
    void options_areAppliedOrNamed() throws Exception {
        Path mistyped = folder.resolve("mistyped");
        assertThat(
                        docker(
                                        "",
                                        "create",
                                        "-v",
                                        "/v",
                                        "--mount",
                                        "type=bind,src=%s,dst=/d".formatted(mistyped),
                                        image,
                                        "true")
                                .err())
                .contains("bind source path does not exist");
        assertThat(mistyped).doesNotExist();
        assertThat(docker("", "create", "--pid", "host", image, "true").err())
                .contains("--pid host (HostConfig.PidMode) is not supported");
        assertThat(ask("GET /_ping?a%0D%0Ab=1", ""))
                .contains("\r\nWarning: 299 - \"unknown query parameter 'a??b'");
        Queztl.Result run =
                docker(
                        "",
                        "run",
                        "--rm",
                        "--label",
                        "of=test",
                        "--log-driver",
                        "syslog",
                        "-v",
                        "/v",
                        "--mac-address",
                        "02:00:00:00:00:07",
                        "--ulimit",
                        "nofile=100:200",
                        "--group-add",
                        "3000",
                        "--cap-drop",
                        "ALL",
                        "--security-opt",
                        "no-new-privileges",
                        "--dns",
                        "192.0.2.1",
                        "--domainname",
                        "lab.test",
                        "--mount",
                        "type=tmpfs,dst=/t,tmpfs-mode=1770",
                        image,
                        "sh",
                        "-c",
                        "stat -c %a /t; cat /sys/class/net/eth0/address /proc/sys/kernel/domainname;"
                                + " ulimit -Hn; id -G | grep -o 3000; grep -E 'CapEff|NoNewPrivs' /proc/self/status; grep nameserver /etc/resolv.conf");
        assertThat(run.out().lines())
                .as(run.err())
                .containsExactly(
                        "1770",
                        "02:00:00:00:00:07",
                        "lab.test",
                        "200",
                        "3000",
                        "CapEff:\t0000000000000000",
                        "NoNewPrivs:\t1",
                        "nameserver 192.0.2.1");
        assertThat(run.err().lines())
                .singleElement()
                .asString()
                .startsWith("WARNING: --log-driver syslog");
        assertThat(done("volume", "ls", "-q")).isEmpty();
        await("the container's events")
                .untilAsserted(() ->
                        assertThat(
                                        events(
                                                "--filter=label=of=test",
                                                "--format={{.Action}} {{.Actor.Attributes.image}}"))
                                .containsExactly(
                                        "create " + image,
                                        "start " + image,
                                        "die " + image,
                                        "destroy " + image));
    }

    @Test
    @LongTest
    void restartPolicy_isCountedAndShown() throws Exception {
        done(
                "run",
                "-d",
                "--name",
                "c",
                "--restart",
                "on-failure:1",
                image,
                "/bin/busybox",
                "false");
        assertThat(
                        await("the last exit")
                                .until(
                                        () -> inspect("c", "{{.State.Status}} {{.RestartCount}}"),
                                        state -> state.startsWith("exited")))
                .isEqualTo("exited 1");

        done("update", "--restart", "always", "c");
        await("a restart")
                .failFast(() -> assertThat(inspect("c", "{{.State.Running}}")).isEqualTo("true"))
                .until(() -> ask("DELETE /containers/c", "").contains("container is restarting"));
        done("stop", "c");
        assertThat(inspect("c", "{{.State.Status}}")).isEqualTo("exited");
        done("rm", "c");
    }
}
