package io.queztl.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.limits.Evidence;
import io.queztl.limits.Subnets;
import io.queztl.linux.DurableFiles;
import io.queztl.node.LocalNode;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Nodes that run {@code queztl cluster serve} on loopback. They know each other by the names a, b,
 * c and d in a hosts file of their own, and a node has a new address at each start, like a pod.
 */
public final class ServedNodes implements AutoCloseable {
    public static final String SECRET = "the secret of a test's own cluster";

    /** A guest that prints numbers, so that a restart or a pause would show. */
    public static final String COUNTER =
            "n=0; while :; do n=$((n + 1)); echo number $n; sleep 0.2; done";

    private static final int PROBES = 7440;

    private final Path folder = Evidence.newFolder();
    private final String subnet = Subnets.reserve();
    private final Map<String, String> addresses = new TreeMap<>();
    private final Map<String, Process> processes = new TreeMap<>();
    private int starts;

    public ServedNodes() throws IOException {}

    /** Runs commands on a node. */
    public OwnFolders on(String node) throws IOException {
        List<String> launcher =
                Queztl.LAUNCHER.command(List.of("-Djdk.net.hosts.file=" + folder.resolve("hosts")));
        launcher.add(1, "QUEZTL_CLUSTER_TIME_SCALE=" + timeScale());
        return new OwnFolders(Files.createDirectories(folder.resolve(node)), launcher);
    }

    public static String timeScale() {
        return System.getenv().getOrDefault("QUEZTL_CLUSTER_TIME_SCALE", "5");
    }

    public void start(String... nodes) throws IOException {
        for (String node : nodes) {
            startWith(node, SECRET);
        }
    }

    public void startWith(String node, String secret) throws IOException {
        addresses.put(node, subnet + ++starts);
        StringBuilder hosts = new StringBuilder();
        addresses.forEach((name, address) -> hosts.append(address + " " + name + "\n"));
        DurableFiles.writeUnsynced(folder.resolve("hosts"), hosts.toString());
        ProcessBuilder builder =
                on(node).builder(
                                "cluster",
                                "serve",
                                "--name=" + node,
                                "--address=" + node,
                                "--peers=a,b,c",
                                "--probes=%s:%d".formatted(addresses.get(node), PROBES));
        builder.environment().put("QUEZTL_CLUSTER_SECRET", secret);
        builder.redirectErrorStream(true).redirectOutput(folder.resolve(node + ".log").toFile());
        processes.put(node, builder.start());
    }

    /** Sends SIGTERM to nodes at the same time, and awaits their orderly end. */
    public void stop(String... nodes) throws Exception {
        Stream.of(nodes).map(this::process).forEach(Process::destroy);
        for (String node : nodes) {
            await("the end of " + node).until(() -> !process(node).isAlive());
            assertThat(process(node).exitValue()).as(log(node)).isZero();
            OwnFolders.endProcesses(folder.resolve(node)); // as the end of a container does
        }
    }

    /** Kills all processes of a node, and deletes its files. */
    public void destroy(String node) {
        OwnFolders.endProcesses(folder.resolve(node));
        FileTrees.deleteQuietly(folder.resolve(node));
    }

    public Process process(String node) {
        return Objects.requireNonNull(processes.get(node));
    }

    /** Returns whether a probe of a node succeeds. */
    public boolean probe(String node, String path) {
        try (Socket socket = new Socket(addresses.get(node), PROBES)) {
            socket.getOutputStream()
                    .write(("GET " + path + " HTTP/1.0\r\n\r\n").getBytes(StandardCharsets.UTF_8));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8)
                    .startsWith("HTTP/1.1 200");
        } catch (IOException e) {
            return false;
        }
    }

    public void awaitReady(String... nodes) throws Exception {
        for (String node : nodes) {
            await(node + " to be ready").until(() -> probe(node, "/readyz"));
        }
    }

    /** Asks the daemon of a running node. */
    public ClusterStatus status(String node) {
        String own = folder.resolve(node).toString();
        Home home = new Home(Map.of("XDG_RUNTIME_DIR", own, "XDG_DATA_HOME", own));
        return Objects.requireNonNull(new LocalNode(home).cluster().status());
    }

    /** Waits until a node has a quorum, and sees exactly these nodes, all ready for VMs. */
    public void awaitMembers(String node, String... members) throws Exception {
        awaitReady(members);
        await(node + " to see " + List.of(members))
                .until(() -> {
                    ClusterStatus status = status(node);
                    return status.quorum()
                            && status.nodes().stream().allMatch(n -> n.reachable() && !n.drained())
                            && status.nodes().stream()
                                    .map(NodeInfo::name)
                                    .toList()
                                    .equals(List.of(members));
                });
    }

    /** Returns the output of a node's last start. */
    public String log(String node) throws IOException {
        return Files.readString(folder.resolve(node + ".log"));
    }

    /** Returns how far the {@link #COUNTER} has got, and checks that it has never started over. */
    public static int count(String log) {
        List<Integer> numbers =
                Pattern.compile("number (\\d+)\r?\n")
                        .matcher(log)
                        .results()
                        .map(each -> Integer.valueOf(each.group(1)))
                        .toList();
        assertThat(numbers).isEqualTo(IntStream.rangeClosed(1, numbers.size()).boxed().toList());
        return numbers.size();
    }

    @Override
    public void close() {
        processes.values().forEach(process -> process.destroyForcibly().onExit().join());
        processes.keySet().forEach(node -> OwnFolders.endProcesses(folder.resolve(node)));
    }
}
