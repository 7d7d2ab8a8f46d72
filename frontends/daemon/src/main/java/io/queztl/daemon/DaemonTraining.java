package io.queztl.daemon;

import io.queztl.api.Node;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.AotCache;
import io.queztl.base.process.QueztlProgram;
import io.queztl.cluster.ClusterHost;
import io.queztl.cluster.access.AccessStore;
import io.queztl.images.tar.TarWriter;
import io.queztl.images.tree.FileNode;
import io.queztl.node.DaemonClient;
import io.queztl.node.LocalNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;

/**
 * The training run for a daemon's AOT cache, in a temporary folder. For voters it forms a cluster
 * of three nodes in this process, on loopback addresses. It runs no VM.
 */
final class DaemonTraining {
    private static final List<String> ROUTES =
            List.of("/v1/cluster", "/v1/vms", "/v1/networks", "/metrics");
    private static final List<String> DOCKER_ROUTES =
            List.of("/_ping", "/version", "/info", "/containers/json", "/images/json", "/networks");

    private static final String CONTAINER =
            """
            {"Image": "training", "Cmd": ["/init"], "Env": ["A=1"], "Labels": {"a": "1"},
             "Volumes": {"/data": {}}, "ExposedPorts": {"80/tcp": {}},
             "HostConfig": {"PortBindings": {"80/tcp": [{"HostPort": ""}]}}}
            """;

    /** A file that the JVM's option names; the cache is built only if it exists. */
    private final Path marker = Path.of(System.getProperty(QueztlProgram.TRAINING));

    private final String subnet =
            "127.%d.%d."
                    .formatted(
                            ThreadLocalRandom.current().nextInt(1, 100),
                            ThreadLocalRandom.current().nextInt(256));

    /** Returns the folders of a node, which are not the user's. */
    Home home(int node) throws IOException {
        Path folder = DataFolder.createPrivate(marker.resolveSibling("n" + node));
        return new Home(
                Map.of(
                        "XDG_RUNTIME_DIR",
                        folder.toString(),
                        "XDG_DATA_HOME",
                        folder.toString(),
                        "XDG_CACHE_HOME",
                        folder.toString(),
                        "QUEZTL_CLUSTER_TIME_SCALE",
                        "20"));
    }

    /** Exercises the running daemon of node 1. */
    void run(Path socket) throws IOException, InterruptedException {
        Node first = new DaemonClient(home(1)).service(Node.class);
        if (AotCache.trainsVoter()) {
            inCluster(first, socket);
        } else {
            var _ = first.list(true);
            getAll(socket);
            createContainer(socket.resolveSibling("docker-engine"));
        }
        Files.createFile(marker);
    }

    private void inCluster(Node first, Path socket) throws IOException, InterruptedException {
        first.cluster().init("n1", address(1));
        try (ClusterHost second = new ClusterHost(new LocalNode(home(2)), _ -> List.of(), _ -> {});
                ClusterHost third =
                        new ClusterHost(new LocalNode(home(3)), _ -> List.of(), _ -> {})) {
            int number = 2;
            for (ClusterHost host : List.of(second, third)) {
                Tasks tasks = new Tasks(home(number));
                host.start(
                        new AccessStore(home(number)),
                        tasks,
                        new TaskRoutes(tasks, new DaemonPart()).service(Caller.LOCAL));
                host.node()
                        .cluster()
                        .join(
                                first.cluster().token(Duration.ofHours(1)),
                                "n" + number,
                                address(number++),
                                _ -> {});
            }
            getAll(socket);
        }
    }

    private static void getAll(Path socket) throws IOException {
        for (String route : ROUTES) {
            get(socket, route);
        }
        for (String route : DOCKER_ROUTES) {
            get(socket.resolveSibling("docker-engine"), route);
        }
    }

    /** Does what the engine does for a container before its start, and after its end. */
    private static void createContainer(Path engine) throws IOException {
        ByteArrayOutputStream layer = new ByteArrayOutputStream();
        TarWriter tar = new TarWriter(layer);
        tar.add("data", new FileNode(FileNode.Kind.DIRECTORY, 0755), _ -> {});
        tar.add("init", new FileNode(FileNode.Kind.FILE, 0755).holding(0, 1), out -> out.write(0));
        tar.finish();
        send(engine, "POST /images/create?fromSrc=-&repo=training", layer.toByteArray());
        get(engine, "/images/training/json");
        send(engine, "POST /containers/create?name=c", CONTAINER.getBytes(StandardCharsets.UTF_8));
        get(engine, "/containers/c/json");
        get(engine, "/containers/json?all=1");
        get(engine, "/containers/c/logs?stdout=1");
        send(engine, "POST /containers/c/wait", new byte[0]);
        send(engine, "DELETE /containers/c?v=1", new byte[0]);
    }

    private NodeAddress address(int node) {
        return new NodeAddress(subnet + node, NodeAddress.DEFAULT_PORT);
    }

    private static void get(Path socket, String route) throws IOException {
        send(socket, "GET " + route, new byte[0]);
    }

    private static void send(Path socket, String request, byte[] body) throws IOException {
        try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
            String head =
                    "%s HTTP/1.1\r\nHost: queztl\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n"
                            .formatted(request, body.length);
            OutputStream out = Channels.newOutputStream(channel);
            out.write(head.getBytes(StandardCharsets.US_ASCII));
            out.write(body);
            Channels.newInputStream(channel).transferTo(OutputStream.nullOutputStream());
        }
    }
}
