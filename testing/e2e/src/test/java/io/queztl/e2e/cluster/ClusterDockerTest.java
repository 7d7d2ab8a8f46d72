package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.e2e.docker.DockerFixture;
import io.queztl.e2e.support.EchoClient;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.testkit.LongTest;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Docker's client uses the engine of node 1, while its containers migrate to other nodes. */
@LongTest
@Timeout(3600)
class ClusterDockerTest extends ClusterFixture {
    /** Prints numbers until the file {@code /stop} exists. */
    private static final String COUNT =
            "i=0; until [ -e /stop ]; do i=$((i + 1)); echo $i; sleep 0.05; done; echo end >&2; exit 7";

    @TempDir Path folder = Path.of("");
    private final List<Process> processes = new ArrayList<>();
    private String image = "";

    @BeforeEach
    void pull() throws Exception {
        HttpServer registry = ExampleImages.serve(Path.of("/bin/busybox"));
        try {
            image = "127.0.0.1:%d/example:1".formatted(registry.getAddress().getPort());
            docker("pull", "-q", image);
        } finally {
            registry.stop(0);
        }
    }

    @AfterEach
    void endClients() {
        processes.forEach(Process::destroyForcibly);
    }

    private ProcessBuilder client(int node, String... arguments) throws Exception {
        Path socket = RuntimeFolder.of(cluster().home(node)).path().resolve("docker-engine");
        return DockerFixture.client("unix://" + socket, folder, arguments);
    }

    /** Starts the client; its output goes to a file, and its errors to {@code FILE.err}. */
    private Process start(int node, String file, String... arguments) throws Exception {
        Process process =
                client(node, arguments)
                        .redirectOutput(folder.resolve(file).toFile())
                        .redirectError(folder.resolve(file + ".err").toFile())
                        .start();
        processes.add(process);
        return process;
    }

    private String read(String file) throws Exception {
        return Files.readString(folder.resolve(file), StandardCharsets.UTF_8);
    }

    private String docker(String... arguments) throws Exception {
        int status = start(1, "last", arguments).waitFor();
        assertThat(status).as("%s: %s", List.of(arguments), read("last.err")).isZero();
        return read("last");
    }

    private String refused(String... arguments) throws Exception {
        assertThat(start(1, "last", arguments).waitFor()).isPositive();
        return read("last.err");
    }

    private void awaitOutput(String file) throws Exception {
        int length = read(file).length();
        await("more output in " + file).until(() -> read(file).length() > length);
    }

    private static void assertCounts(String output) {
        List<String> lines = output.lines().toList();
        assertThat(lines)
                .isNotEmpty()
                .isEqualTo(
                        IntStream.rangeClosed(1, lines.size()).mapToObj(String::valueOf).toList());
    }

    @Test
    void streamsAndAutoRemoval_followAContainerThroughMigrations() throws Exception {
        Process run =
                start(
                        1, "run", "run", "--rm", "-m", "128m", "--name", "counter", image, "sh",
                        "-c", COUNT);
        awaitOutput("run");
        Process early = start(1, "early", "logs", "-f", "counter");
        Process wait = start(1, "wait", "wait", "counter");
        Process exec = client(1, "exec", "-i", "counter", "cat").start();
        processes.add(exec);
        EchoClient echo = new EchoClient("exec", exec.getInputStream(), exec.getOutputStream());
        await("the exec").until(() -> echo.lines() > 0);

        node(1).done("migrate", "counter", "node2");
        Process late = start(1, "late", "logs", "-f", "counter");
        awaitOutput("late");
        for (String target : List.of("node1", "node3")) {
            node(1).done("migrate", "counter", target);
            awaitOutput("run");
        }
        echo.stop();
        exec.getOutputStream().close();
        assertThat(exec.waitFor()).isZero();
        assertThat(docker("logs", "--tail", "2", "counter")).hasLineCount(2);

        docker("exec", "-d", "counter", "touch", "/stop");
        assertThat(run.waitFor()).as(read("run.err")).isEqualTo(7);
        assertThat(List.of(early.waitFor(), late.waitFor(), wait.waitFor())).containsOnly(0);
        assertCounts(read("run"));
        assertThat(List.of(read("early"), read("late"))).containsOnly(read("run"));
        assertThat(read("late.err")).isEqualTo("end\n");
        assertThat(read("wait")).isEqualTo("7\n");
        assertThat(docker("ps", "-aq")).isEmpty();
    }

    @Test
    void migratedContainer_isStillManagedByItsEngine() throws Exception {
        node(2).done(
                        "run",
                        "-d",
                        "-m",
                        "128M",
                        "--name",
                        "foreign",
                        "--node",
                        "node2",
                        "--exec",
                        "sleep 100000");
        String options =
                "run -d -m 128m --name web --label app=web --restart on-failure --health-cmd true --health-interval 1s";
        List<String> line = new ArrayList<>(List.of(options.split(" ")));
        line.addAll(List.of(image, "sh", "-c", "busybox rm -f /stop; " + COUNT));
        docker(line.toArray(String[]::new));
        start(1, "events", "events", "--format", "{{.Action}} {{.Actor.Attributes.name}}");
        node(1).done("migrate", "web", "node2");

        assertThat(docker("ps", "--format", "{{.Names}} {{.State}}")).isEqualTo("web running\n");
        assertThat(docker("ps", "-q", "--filter", "label=app=other")).isEmpty();
        assertThat(start(3, "third", "ps", "-aq").waitFor()).isZero();
        assertThat(read("third")).isEmpty();
        assertThat(refused("create", "--name", "web", image)).contains("already in use");
        assertThat(refused("commit", "web")).contains("node2");
        assertThat(docker("top", "web")).contains("/stop");

        Path file = Files.writeString(folder.resolve("in"), "text\n".repeat(100_000));
        docker("cp", file.toString(), "web:/copied");
        docker("cp", "web:/copied", folder.resolve("out").toString());
        assertThat(folder.resolve("out")).hasSameTextualContentAs(file);
        assertThat(refused("cp", file.toString(), "web:/no/such/folder/")).isNotEmpty();

        docker("exec", "-d", "web", "touch", "/stop");
        String state = "{{.RestartCount}} {{.State.Status}} {{.State.Health.Status}}";
        await("the restart")
                .until(() -> docker("inspect", "-f", state, "web").equals("1 running healthy\n"));
        docker("stop", "-t", "0", "web");
        assertThat(docker("ps", "-q")).isEmpty();
        docker("start", "web");
        assertThat(refused("rm", "web")).contains("container is running");
        docker("kill", "web");
        assertThat(docker("container", "prune", "-f")).contains("Deleted Containers");
        assertThat(refused("inspect", "--type", "container", "web")).contains("No such container");
        await("the events").until(() -> read("events").contains("destroy web\n"));
        assertThat(read("events")).contains("die web\n").doesNotContain("foreign");
    }
}
