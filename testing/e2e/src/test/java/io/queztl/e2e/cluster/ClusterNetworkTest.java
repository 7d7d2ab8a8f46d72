package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.ErrorCode;
import io.queztl.limits.Ports;
import io.queztl.limits.UnixSockets;
import io.queztl.node.DaemonClient;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** Named networks and published ports that span a cluster. */
class ClusterNetworkTest extends ClusterFixture {
    private static final int CONFLICT = ErrorCode.CONFLICT.exitStatus();
    private static final int PATIENCE_MILLIS = 300_000;
    private static final String ECHO = "nc -ll -p 7 -e cat";
    private static final String IDLE = "sleep 100000";

    private static String[] run(String name, String script, String... more) {
        List<String> line =
                new ArrayList<>(
                        List.of(
                                "run", "-d", "-m", "128M", "--agent", "--name", name, "--exec",
                                script));
        line.addAll(List.of(more));
        return line.toArray(String[]::new);
    }

    private static Socket connect(String host, int port) throws IOException {
        Socket socket = new Socket(host, port);
        socket.setSoTimeout(PATIENCE_MILLIS);
        socket.setTcpNoDelay(true);
        return socket;
    }

    private static boolean echoes(Socket socket) throws IOException {
        socket.getOutputStream().write("hello".getBytes(StandardCharsets.US_ASCII));
        return new String(socket.getInputStream().readNBytes(5), StandardCharsets.US_ASCII)
                .equals("hello");
    }

    private void awaitEcho(String host, int port) throws Exception {
        await("an echo at " + host + ":" + port)
                .until(() -> {
                    try (Socket socket = connect(host, port)) {
                        return echoes(socket);
                    } catch (IOException e) {
                        return false;
                    }
                });
    }

    private void awaitEchoByName(String vm, String name) throws Exception {
        String script = "(echo hello; sleep 0.5) | nc -w 5 %s 7".formatted(name);
        await("an echo of " + name)
                .until(() -> node(1).run("exec", vm, "sh", "-c", script).out().equals("hello\n"));
    }

    @Test
    void portOnOneNode_leadsToAVmOnAnother_whichFindsAThirdByName() throws Exception {
        int port = Ports.reserve();
        node(3).done("network", "create", "lab");
        String relay = "nc -ll -p 7 -e nc www 7";
        node(1).done(run("web", ECHO, "--node", "node3", "--network", "lab,alias=www"));
        node(1).done(run("relay", relay, "--node", "node2", "--network", "lab", "-p", port + ":7"));
        awaitEcho("127.0.0.1", port);
    }

    @Test
    @LongTest
    void vmsOnTwoNodes_findEachOtherByName_andPortsAnswerOnEveryNode() throws Exception {
        int own = Ports.reserve();
        int everywhere = Ports.reserve();
        node(3).done("network", "create", "lab");
        node(1).done(
                        run(
                                "web",
                                ECHO,
                                "--node",
                                "node2",
                                "--network",
                                "lab,alias=www",
                                "-p",
                                own + ":7",
                                "-p",
                                "0.0.0.0:" + everywhere + ":7"));
        node(2).done(run("client", IDLE, "--node", "node3", "--network", "lab"));

        awaitEcho("127.0.0.1", own);
        for (int i = 1; i <= 3; i++) {
            awaitEcho(cluster().host(i), everywhere);
        }
        awaitEchoByName("client", "www");
        assertThat(node(1).done("network", "inspect", "lab"))
                .contains("\"web\"", "\"client\"", "\"scope\":\"cluster\"");
        node(3).refused(
                        CONFLICT,
                        "VM 'web' has it",
                        run("second", IDLE, "-p", "0.0.0.0:" + everywhere + ":7"));

        try (Socket open = connect("127.0.0.1", own)) {
            assertThat(echoes(open)).isTrue();
            node(1).done("migrate", "web", "node1");
            assertThat(echoes(open)).isTrue();
        }
        awaitEchoByName("client", "web");
    }

    @Test
    @LongTest
    void streamsToAPortAndToAnotherVm_surviveMigrations() throws Exception {
        int port = Ports.reserve();
        node(1).done("network", "create", "lab");
        node(1).done(run("web", ECHO, "--node", "node1", "--network", "lab", "-p", port + ":7"));
        awaitEcho("127.0.0.1", port);
        // One connection, which ends for good if it breaks.
        String count =
                "i=0; while :; do i=$((i+1)); echo $i; sleep 0.02; done | nc web 7 >/tmp/echoed";
        node(1).done(run("client", count, "--node", "node3", "--network", "lab"));

        AtomicBoolean done = new AtomicBoolean();
        AtomicLong rounds = new AtomicLong();
        FutureTask<Long> stream = new FutureTask<>(() -> stream(port, done, rounds));
        Thread.ofPlatform().daemon().start(stream);
        try {
            for (int i = 1; i <= Integer.getInteger("queztl.test.migrations", 4); i++) {
                node(1).done("migrate", "web", "node" + (i % 3 + 1));
                try (Socket fresh = connect("127.0.0.1", port)) {
                    assertThat(echoes(fresh)).isTrue();
                }
                long before = rounds.get();
                await("the stream").until(() -> rounds.get() > before || stream.isDone());
            }
        } finally {
            done.set(true);
        }
        System.out.printf(
                "longest round trip: %d ms of %d%n", stream.get() / 1_000_000, rounds.get());
        long before = echoed().size();
        await("more echoes").until(() -> echoed().size() > before + 1);
        List<String> lines = echoed();
        for (int i = 0; i < lines.size() - 1; i++) {
            assertThat(lines.get(i)).isEqualTo(String.valueOf(i + 1));
        }
    }

    private List<String> echoed() throws Exception {
        return node(3).done("exec", "client", "cat", "/tmp/echoed").lines().toList();
    }

    /**
     * Has random blocks echoed on one connection; returns the longest round trip in nanoseconds.
     */
    private static long stream(int port, AtomicBoolean done, AtomicLong rounds) throws Exception {
        Random random = new Random(1);
        long longest = 0;
        try (Socket socket = connect("127.0.0.1", port)) {
            InputStream in = socket.getInputStream();
            while (!done.get()) {
                byte[] block =
                        new byte[1 + random.nextInt(random.nextInt(10) == 0 ? 100_000 : 1000)];
                random.nextBytes(block);
                long start = System.nanoTime();
                socket.getOutputStream().write(block);
                assertThat(in.readNBytes(block.length)).isEqualTo(block);
                longest = Math.max(longest, System.nanoTime() - start);
                rounds.incrementAndGet();
                Thread.sleep(5);
            }
        }
        return longest;
    }

    @Test
    @LongTest
    void localVm_joinsAndLeavesNetworks_andTakesItsAddressAndPortAlong() throws Exception {
        int port = Ports.reserve();
        node(1).done("network", "create", "lab", "--internal", "--subnet", "10.78.0.0/24");
        node(1).done(run("web", ECHO, "--local", "--network", "lab", "-p", port + ":7"));
        node(1).done(run("client", IDLE, "--node", "node2", "--net", "user"));
        assertThat(node(3).done("network", "connect", "lab", "client")).isEqualTo("10.78.0.2\n");
        awaitEchoByName("client", "web");
        node(3).refused(CONFLICT, "is in use by web, client", "network", "rm", "lab");
        String members = node(3).done("network", "inspect", "lab");

        try (Socket open = connect("127.0.0.1", port)) {
            assertThat(echoes(open)).isTrue();
            node(1).done("migrate", "web", "node3");
            node(1).done("migrate", "client", "node1");
            assertThat(echoes(open)).isTrue();
        }
        awaitEcho("127.0.0.1", port);
        awaitEchoByName("client", "web");
        assertThat(node(2).done("network", "inspect", "lab")).isEqualTo(members);
        assertThat(node(2).done("ps")).contains("127.0.0.1:" + port + "->7/tcp");

        node(2).done("network", "disconnect", "lab", "client");
        assertThat(node(2).done("network", "inspect", "lab")).doesNotContain("client");
        node(2).done("rm", "-f", "web");
        node(2).done(run("next", ECHO, "--node", "node1", "-p", port + ":7"));
        awaitEcho("127.0.0.1", port);
        node(2).done("network", "rm", "lab");
        assertThat(node(3).done("network", "ls")).doesNotContain("lab");
    }

    @Test
    @LongTest
    void killedLinkAndDaemon_startEachOtherAgain_andTheLinkEndsWhenItsNodeLeaves()
            throws Exception {
        try (TestCluster own = TestCluster.start(2)) {
            int port = Ports.reserve();
            own.node(1).done("network", "create", "lab");
            own.node(1)
                    .done(
                            run(
                                    "web",
                                    ECHO,
                                    "--node",
                                    "node2",
                                    "--network",
                                    "lab",
                                    "-p",
                                    port + ":7"));
            awaitEcho("127.0.0.1", port);
            try (Socket open = connect("127.0.0.1", port)) {
                assertThat(echoes(open)).isTrue();
                ProcessHandle link = own.processes(2, "LinkEntry").getFirst();
                link.destroyForcibly();
                link.onExit().join();
                assertThat(echoes(open)).isTrue();
                own.killDaemon(1);
                own.killDaemon(2);
                assertThat(echoes(open)).isTrue();
            }
            for (int node = 1; node <= 2; node++) {
                int number = node;
                // Without a command, which would start the daemon itself.
                Path socket = DaemonClient.rpcSocket(own.home(number));
                await("a new daemon").until(() -> UnixSockets.listens(socket));
            }
            await("a quorum").until(() -> own.node(2).run("rm", "-f", "web").status() == 0);
            // Refused until the new daemons have exchanged heartbeats and dropped the VM's record.
            await("the leave").until(() -> own.node(2).run("cluster", "leave").status() == 0);
            await("the link's exit").until(() -> own.processes(2, "LinkEntry").isEmpty());
            assertThat(own.node(2).done("network", "inspect", "lab")).doesNotContain("scope");
        }
    }
}
