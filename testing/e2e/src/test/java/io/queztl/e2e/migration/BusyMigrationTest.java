package io.queztl.e2e.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import io.queztl.e2e.cluster.ClusterFixture;
import io.queztl.e2e.support.EchoClient;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.GuestProgram;
import io.queztl.testkit.Soak;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * A busy guest with two vCPUs ({@code testing/e2e/suites/busy.c}) migrates around three nodes,
 * every third time by post-copy. {@code -Dqueztl.test.migrations=N} sets how often.
 */
@Soak
@Timeout(6 * 3600)
class BusyMigrationTest extends ClusterFixture {
    private static final int MIGRATIONS = Integer.getInteger("queztl.test.migrations", 50);
    private static final String NETWORK = "busy";
    private static final String GATEWAY = "10.78.0.1";
    private static final String PEER = "10.78.0.9";
    private static final int STATUS = 42;
    private static final List<String> WORKERS = List.of("chain0", "chain1", "disk", "peer", "host");
    private static final Pattern PORT = Pattern.compile("([0-9.]+):([0-9]+)->5000/tcp");

    @TempDir Path folder = Path.of("");
    private final List<Process> processes = new ArrayList<>();

    /** The hash chain of one thread of {@code busy.c}. */
    private static final class Chain {
        private static final int WORDS = 512;
        private static final int PAGES = 1024;
        private static final int STEPS = 1024;

        private final long[][] memory = new long[PAGES][WORDS];
        private long hash;

        Chain(long seed) {
            hash = seed;
        }

        String nextLine() {
            for (int step = 0; step < STEPS; step++) {
                long[] page = memory[(int) (hash & (PAGES - 1))];
                for (long word : page) {
                    hash = hash * 31 + word;
                }
                hash = (hash ^ hash >>> 29) * 6364136223846793005L + 1442695040888963407L;
                hash ^= hash >>> 32;
                for (int i = 0; i < WORDS; i++) {
                    page[i] = hash * (2L * i + 1) + i;
                }
            }
            return "%016x".formatted(hash);
        }
    }

    @AfterEach
    void cleanUp() throws Exception {
        processes.forEach(Process::destroyForcibly);
        System.out.print(node(1).run("logs", "--tail", "20", "busy").out());
    }

    @Test
    void busyGuest_losesNothingInManyMigrations() throws Exception {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            FutureTask<Long> echoed = new FutureTask<>(() -> echoOnce(server));
            Thread.ofPlatform().daemon().start(echoed);
            startGuests(server.getLocalPort());
            // Node 1 has the VM at first; nodes 2 and 3 reach it through their daemons.
            Process logs = start(1, "logs", "logs", "-f", "busy");
            Process farLogs = start(3, "far-logs", "logs", "-f", "busy");
            Process wait = start(2, "wait", "wait", "busy");
            Process exec =
                    node(1).builder("exec", "-i", "busy", "cat")
                            .redirectError(ProcessBuilder.Redirect.INHERIT)
                            .start();
            processes.add(exec);
            await("the guest's server").until(() -> read("logs").contains(" listening\n"));

            try (Socket socket = publishedPort()) {
                List<EchoClient> clients =
                        List.of(
                                new EchoClient(
                                        "port", socket.getInputStream(), socket.getOutputStream()),
                                new EchoClient(
                                        "exec", exec.getInputStream(), exec.getOutputStream()));
                awaitProgress(clients);
                for (int count = 1; count <= MIGRATIONS; count++) {
                    migrate(count);
                    awaitProgress(clients);
                    assertThat(List.of(logs, farLogs, wait)).allMatch(Process::isAlive);
                }
                for (EchoClient client : clients) {
                    client.stop();
                    System.out.println(client);
                }
            }
            exec.getOutputStream().close();
            assertThat(exec.getInputStream()).isEmpty();
            assertThat(exec.waitFor()).isZero();

            node(2).run("exec", "busy", "touch", "/stop");
            assertThat(List.of(wait.waitFor(), logs.waitFor(), farLogs.waitFor())).containsOnly(0);
            checkOutput(read("logs"));
            assertThat(read("wait")).isEqualTo(STATUS + "\n");
            assertThat(read("far-logs")).isEqualTo(read("logs"));
            assertThat(node(2).done("logs", "busy")).isEqualTo(read("logs"));
            assertThat(echoed.get()).isPositive();
        }
    }

    private static long echoOnce(ServerSocket server) throws IOException {
        try (Socket guest = server.accept()) {
            guest.setTcpNoDelay(true);
            return guest.getInputStream().transferTo(guest.getOutputStream());
        }
    }

    private void startGuests(int hostPort) throws Exception {
        Path program = GuestProgram.compile("busy", folder);
        Files.setPosixFilePermissions(program, PosixFilePermissions.fromString("rwxr-xr-x"));
        node(1).done("network", "create", NETWORK, "--subnet", "10.78.0.0/24");
        HttpServer registry = ExampleImages.serve(Path.of("/bin/busybox"));
        String image = "127.0.0.1:%d/example:1".formatted(registry.getAddress().getPort());
        try {
            run(
                    "peer",
                    "--node node2 --net %s,ip=%s %s".formatted(NETWORK, PEER, image),
                    "echo",
                    program);
            await("the peer").until(() -> node(1).done("logs", "peer").contains("listening"));
            run(
                    "busy",
                    "--node node1 -c 2 -p 0:5000 --net %s,host-access=loopback %s"
                            .formatted(NETWORK, image),
                    "work %s %s %d".formatted(PEER, GATEWAY, hostPort),
                    program);
        } finally {
            registry.stop(0);
        }
    }

    private void run(String name, String options, String arguments, Path program) throws Exception {
        List<String> line = new ArrayList<>(List.of("run", "-d", "-m", "192M", "--name", name));
        line.addAll(List.of(options.split(" ")));
        line.addAll(
                List.of(
                        "sh",
                        "-c",
                        "until [ -e /go ]; do sleep 0.2; done; exec /busy " + arguments));
        node(1).done(line.toArray(String[]::new));
        node(1).done("cp", program.toString(), name + ":/busy");
        node(1).done("exec", name, "touch", "/go");
    }

    private Process start(int node, String file, String... arguments) throws IOException {
        Process process =
                node(node)
                        .builder(arguments)
                        .redirectOutput(folder.resolve(file).toFile())
                        .redirectError(ProcessBuilder.Redirect.INHERIT)
                        .start();
        processes.add(process);
        return process;
    }

    private String read(String file) throws IOException {
        return Files.readString(folder.resolve(file));
    }

    private Socket publishedPort() throws Exception {
        String details = node(1).done("inspect", "busy");
        Matcher port = PORT.matcher(details);
        assertThat(port.find()).as(details).isTrue();
        Socket socket = new Socket(port.group(1), Integer.parseInt(port.group(2)));
        socket.setTcpNoDelay(true);
        return socket;
    }

    /** Each node asks in turn, and each gets post-copy migrations. */
    private void migrate(int count) throws Exception {
        int target = 1 + (count + count / 6) % 3;
        List<String> line = new ArrayList<>(List.of("migrate", "busy", "node" + target, "--json"));
        line.add("--linger=6h"); // The connection to the host must last for the whole test.
        if (count % 3 == 2) {
            line.add("--post-copy");
        }
        String result = node(1 + count / 2 % 3).done(line.toArray(String[]::new));
        System.out.printf("%d %s: %s%n", count, line, result.strip());
    }

    /** Waits until each connection and each thread of the guest has done more work. */
    private void awaitProgress(List<EchoClient> clients) throws Exception {
        int length = read("logs").length();
        for (EchoClient client : clients) {
            long before = client.lines();
            await(client.toString()).until(() -> client.lines() > before + 1);
        }
        for (String worker : WORKERS) {
            await("the guest's thread " + worker)
                    .until(() -> {
                        String output = read("logs");
                        assertThat(output.lines().filter(line -> line.contains("FAILED")))
                                .isEmpty();
                        return output.indexOf(" " + worker + " ", length) >= 0;
                    });
        }
    }

    private static void checkOutput(String output) {
        Map<String, Chain> chains = Map.of("chain0", new Chain(1), "chain1", new Chain(2));
        Map<String, Integer> counts = new HashMap<>();
        List<String> lines = output.lines().toList();
        for (int i = 0; i < lines.size(); i++) {
            String[] words = lines.get(i).split(" ", -1);
            assertThat(words[0]).as(lines.get(i)).isEqualTo(String.valueOf(i + 1));
            assertThat(words[1]).as(lines.get(i)).isNotEqualTo("FAILED");
            counts.merge(words[1], 1, Integer::sum);
            Chain chain = chains.get(words[1]);
            if (chain != null) {
                assertThat(words[2]).as(lines.get(i)).isEqualTo(chain.nextLine());
            }
        }
        assertThat(lines.getLast()).endsWith(" done");
        System.out.println("lines of output: " + counts);
    }
}
