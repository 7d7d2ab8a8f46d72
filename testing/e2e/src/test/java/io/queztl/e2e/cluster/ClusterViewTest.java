package io.queztl.e2e.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.control.Operation;
import io.queztl.testkit.LongTest;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Commands on one node for VMs on another. */
@Timeout(1200)
class ClusterViewTest extends ClusterFixture {
    @TempDir Path folder = Path.of("");

    private void run(int on, String name, String node, String script) throws Exception {
        node(on).done("run", "-d", "--name", name, "--node", node, "-m", "128M", "--exec", script);
    }

    @Test
    void vmOnAnotherNode_isRunListedEnteredAndStopped() throws Exception {
        run(1, "web", "node2", "trap 'exit 7' TERM; echo up; sleep 9999 & wait");

        assertThat(node(3).done("ps"))
                .containsPattern("NAME +NODE +PID.*\nweb +node2 +[0-9]+ ")
                .contains("(stock)  trap 'exit 7' TERM");
        assertThat(node(3).done("exec", "web", "echo", "inside")).isEqualTo("inside\n");
        node(3).refused(12, "on node 'node2'", "run", "-d", "--name", "web", "--exec", "true");
        node(1).done("stop", "web");
        assertThat(node(3).done("wait", "web")).isEqualTo("7\n");
        assertThat(node(1).done("logs", "web")).contains("up\n");
        assertThat(node(3).done("logs", "-t", "--since=1h", "web"))
                .containsPattern("^20\\S+Z up\n");
    }

    @Test
    @LongTest
    void otherCommands_reachAVmAndItsSnapshots() throws Exception {
        run(1, "db", "node2", "sleep 100000");
        Path file = Files.writeString(folder.resolve("in"), "data");

        node(3).done("cp", file.toString(), "db:/tmp/copy");
        node(3).done("pause", "db");
        assertThat(node(1).done("inspect", "db")).contains("\"paused\"", "\"node2\"");
        node(1).done("resume", "db");
        assertThat(node(1).done("top", "-d", "1")).containsPattern("db +node2 +[0-9]+ +[0-9]+%");
        assertThat(node(1).done("stats")).containsPattern("db +node2 +[0-9]+ +[0-9]+%");
        assertThat(node(1).done("__complete", "shell", "d")).isEqualTo("db\n");
        assertThat(node(1).done("__complete", "migrate", "db", "").lines()).contains("node3");
        assertThat(node(1).done("df", "-v")).doesNotContain(" db ");
        assertThat(node(2).done("df", "-v")).containsPattern("vms +db .* running");
        node(3).done("shell", "db");
        assertThat(node(1).done("stats", "--json", "db")).startsWith("{");
        assertThat(node(1).done("update", "db", "--limit", "cpu=0.5")).contains("50 %");

        node(1).done("snapshot", "db", "view-saved");
        assertThat(node(3).done("snapshot", "ls")).containsPattern("view-saved +node2 +db");
        node(3).done("restore", "-d", "--name", "copy", "view-saved");
        assertThat(node(1).done("exec", "copy", "cat", "/tmp/copy")).isEqualTo("data");
        run(1, "db-1", "node3", "sleep 100000");
        assertThat(node(1).done("fork", "db")).isEqualTo("db-2\n");
        node(1).refused(12, "on node 'node2'", "snapshot", "db-1", "view-saved");
        node(1).refused(12, "--from-other-vm", "restore", "--into", "db-1", "view-saved");
        node(1).done("restore", "--into", "db-1", "--from-other-vm", "view-saved");
        assertThat(node(1).done("snapshot", "ls")).containsPattern("view-saved +node3 +db");
        assertThat(node(1).done("exec", "db-1", "cat", "/tmp/copy")).isEqualTo("data");
        node(3).done("restore", "--into", "db", "view-saved");
        node(3).refused(12, "is on node 'node2'", "snapshot", "check", "view-saved");
        node(3).done("snapshot", "rm", "view-saved");

        node(3).done("restart", "-t", "0", "db");
        node(3).done("stop", "--force", "copy");
        run(3, "copy", "node1", "true");
        node(2).done("wait", "copy");
        assertThat(node(3).done("prune", "-f").lines()).containsExactlyInAnyOrder("copy", "copy-1");
        assertThat(node(3).done("events", "--no-follow")).containsPattern("remove +copy +on node1");
    }

    @Test
    @LongTest
    void callsOnEachNode_duringMigrations_allSucceed() throws Exception {
        run(1, "busy", "node1", "sleep 100000");
        AtomicBoolean over = new AtomicBoolean();
        List<Future<Integer>> callers = new ArrayList<>();
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (int number = 1; number <= 3; number++) {
                Node node = api(number);
                callers.add(threads.submit(() -> callUntil(over, node)));
            }
            try {
                for (int i = 1; i <= Integer.getInteger("queztl.test.migrations", 3); i++) {
                    node(3).done("migrate", "busy", "node" + (i % 3 + 1));
                }
            } finally {
                over.set(true);
            }
        }
        for (Future<Integer> caller : callers) {
            assertThat(caller.get()).isPositive();
        }
    }

    private static int callUntil(AtomicBoolean over, Node node) throws Exception {
        int rounds = 0;
        for (; !over.get(); rounds++) {
            assertThat(node.get("busy").active()).isTrue();
            assertThat(node.call("busy", new Operation.Info()).name()).isEqualTo("busy");
            assertThat(node.list(false)).extracting(VmInfo::name).containsExactly("busy");
            OutputStream none = OutputStream.nullOutputStream();
            assertThat(node.exec("busy", Operation.Exec.script("exit 4"), null, none, none))
                    .isEqualTo(4);
            Thread.sleep(50);
        }
        return rounds;
    }

    @Test
    @LongTest
    void followersOnEachNode_surviveMigrations() throws Exception {
        String count = "i=0; while [ ! -e /tmp/end ]; do echo $i; i=$((i+1)); sleep 0.02; done";
        run(1, "count", "node1", count + "; exit 3");
        record Follower(Process process, Path out) {}
        List<Follower> followers = new ArrayList<>();
        for (String line :
                List.of("1 logs -f", "2 logs -f", "3 logs -f", "1 console", "1 wait", "3 wait")) {
            Path out = Files.createTempFile(folder, "out", "");
            ProcessBuilder command =
                    node(line.charAt(0) - '0').builder((line.substring(2) + " count").split(" "));
            followers.add(new Follower(command.redirectOutput(out.toFile()).start(), out));
        }
        try {
            for (Follower follower : followers.subList(0, 4)) {
                await("the first output").until(() -> Files.size(follower.out()) > 0);
            }
            for (String target : List.of("node2", "node3", "node1", "node2")) {
                node(3).done("migrate", "count", target);
            }
            assertThat(followers).allMatch(follower -> follower.process().isAlive());
            node(1).run("exec", "count", "touch", "/tmp/end");
            for (Follower follower : followers) {
                assertThat(follower.process().waitFor()).isZero();
            }
        } finally {
            followers.forEach(follower -> follower.process().destroyForcibly());
        }

        String log = node(1).done("logs", "count");
        assertThat(log.lines())
                .containsExactlyElementsOf(
                        IntStream.range(0, (int) log.lines().count())
                                .mapToObj(Integer::toString)
                                .toList());
        List<String> expected = List.of(log, log, log, log, "3\n", "3\n");
        for (int i = 0; i < followers.size(); i++) {
            assertThat(Files.readString(followers.get(i).out(), UTF_8)).isEqualTo(expected.get(i));
        }
    }
}
