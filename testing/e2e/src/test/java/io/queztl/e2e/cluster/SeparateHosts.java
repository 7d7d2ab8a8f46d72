package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Namespace;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.guests.stock.StockGuest;
import io.queztl.limits.Evidence;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Three hosts, counted from 1: network namespaces with a cable between each two, in which an
 * ordinary user runs Queztl. The cable between 1 and 3 has a delay of 5 ms in each direction. The
 * hosts share no folder, and reach nothing else.
 */
final class SeparateHosts implements AutoCloseable {
    static final int USER = 65534;

    private static final String DELAY_MILLIS = "5";
    private static final String ROUND_TRIP =
            """
            import socket, sys, time
            def once():
                begun = time.monotonic()
                refused = socket.socket().connect_ex((sys.argv[1], 1))
                assert refused == 111, refused
                return time.monotonic() - begun
            print(1000 * min(once() for _ in range(5)))
            """;

    /** Listens on ports of loopback in namespaces, and connects to the same ports outside. */
    private static final String RELAY =
            """
            import ctypes, socket, sys, threading
            def enter(namespace):
                assert ctypes.CDLL(None).setns(namespace.fileno(), 0) == 0
            def copy(source, target):
                try:
                    while data := source.recv(1 << 16):
                        target.sendall(data)
                except OSError:
                    pass
                try:
                    target.shutdown(socket.SHUT_RDWR)
                except OSError:
                    pass
            def serve(server):
                while True:
                    near = server.accept()[0]
                    far = socket.create_connection(server.getsockname())
                    for ends in (near, far), (far, near):
                        ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                        threading.Thread(target=copy, args=ends).start()
            outside, servers = open("/proc/self/ns/net"), []
            for name in sys.argv[1].split():
                enter(open("/run/netns/" + name))
                servers += [socket.create_server(("127.0.0.1", int(port))) for port in sys.argv[2].split()]
            enter(outside)
            for server in servers:
                threading.Thread(target=serve, args=[server]).start()
            print(flush=True)
            """;

    private final String timeScale;
    private final Path folder;
    private final List<Namespace> namespaces = new ArrayList<>();
    private String aot = "off";
    private @Nullable Process delayLine;
    private @Nullable Process relay;

    /** Creates hosts whose time limits suit a busy machine. */
    SeparateHosts() throws IOException {
        this("5");
    }

    SeparateHosts(String timeScale) throws IOException {
        this.timeScale = timeScale;
        folder = Evidence.newFolder();
        Files.setPosixFilePermissions(folder, PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    static String address(int host) {
        return "192.0.2." + host;
    }

    /** Builds the network, and installs Queztl where the user can read it. */
    void setUp() throws Exception {
        Prerequisites.require(
                Files.exists(Tool.find("setpriv")),
                "there is no command setpriv (package util-linux)");
        Prerequisites.require(Files.exists(Tool.find("python3")), "there is no command python3");
        for (int host = 1; host <= 3; host++) {
            namespaces.add(Namespace.create());
            namespace(host).run("ip", "address", "add", address(host) + "/32", "dev", "lo");
        }
        cable(1, 2);
        cable(2, 3);
        delayedCable();
        for (int host = 1; host <= 3; host++) {
            connect(host, true);
        }
        double roundTrip =
                Double.parseDouble(
                        namespace(1).run("python3", "-c", ROUND_TRIP, address(3)).strip());
        System.out.printf("a round trip between hosts 1 and 3 takes %.1f ms%n", roundTrip);
        assertThat(roundTrip).isGreaterThanOrEqualTo(10);
        install();
    }

    /**
     * Replaces the installation by the package, with AOT caches for its new place. Their training
     * takes a minute, which pays in a test that starts hundreds of processes.
     */
    void installPackage() throws Exception {
        String installed = folder.resolve("queztl").toString();
        Tool.run("rm", "-r", installed);
        Tool.run(
                "cp", "-a", Launcher.ofPackage().script().resolveSibling("").toString(), installed);
        Tool.run(Launcher.ROOT + "/scripts/train-aot.sh", installed);
        Tool.run("chmod", "-R", "a+rX", installed);
        aot = "";
    }

    /** Plugs in both cables of a host, or pulls them. */
    void connect(int host, boolean up) throws Exception {
        for (int other = 1; other <= 3; other++) {
            if (other == host) {
                continue;
            }
            namespace(host).run("ip", "link", "set", "to" + other, up ? "up" : "down");
            if (up) {
                namespace(host)
                        .run(
                                "ip",
                                "route",
                                "add",
                                address(other),
                                "dev",
                                "to" + other,
                                "src",
                                address(host));
            }
        }
    }

    /** Lets all hosts reach servers that the test runs on these ports of its own loopback. */
    void relay(Set<String> ports) throws IOException {
        String names = namespaces.stream().map(Namespace::name).collect(Collectors.joining(" "));
        relay =
                new ProcessBuilder("python3", "-c", RELAY, names, String.join(" ", ports))
                        .redirectError(ProcessBuilder.Redirect.INHERIT)
                        .start();
        assertThat(relay.getInputStream().read()).as("the relay's first line").isEqualTo('\n');
    }

    /** Returns a path that all hosts can read. */
    Path shared(String name) {
        return folder.resolve(name);
    }

    /** Returns a host's Home, for reading its files. */
    Home home(int host) {
        return new Home(Map.of("XDG_DATA_HOME", folder(host).toString()));
    }

    Namespace namespace(int host) {
        return namespaces.get(host - 1);
    }

    private void cable(int host, int other) throws Exception {
        namespace(host)
                .run(
                        "ip",
                        "link",
                        "add",
                        "name",
                        "to" + other,
                        "type",
                        "veth",
                        "peer",
                        "name",
                        "to" + host,
                        "netns",
                        namespace(other).name());
    }

    private void delayedCable() throws Exception {
        cable(1, 3);
        if (netem(1, "to3") && netem(3, "to1")) {
            return;
        }
        namespace(1).run("ip", "link", "delete", "to3");
        delayLine =
                new ProcessBuilder(
                                namespace(1)
                                        .inside(
                                                Queztl.java(
                                                        DelayLine.class,
                                                        "to3",
                                                        "to1",
                                                        DELAY_MILLIS)))
                        .redirectError(ProcessBuilder.Redirect.INHERIT)
                        .start();
        namespace(1).await("ip", "link", "set", "to1", "netns", namespace(3).name());
    }

    private boolean netem(int host, String device) throws Exception {
        List<String> command =
                List.of(
                        "tc",
                        "qdisc",
                        "add",
                        "dev",
                        device,
                        "root",
                        "netem",
                        "delay",
                        DELAY_MILLIS + "ms");
        return new ProcessBuilder(namespace(host).inside(command))
                        .redirectError(ProcessBuilder.Redirect.DISCARD)
                        .start()
                        .waitFor()
                == 0;
    }

    /** Lays out the checkout's build like a package; the checkout may be in a private folder. */
    private void install() throws Exception {
        Path installed =
                Files.createDirectories(folder.resolve("queztl/scripts")).resolve("..").normalize();
        Queztl.run("--version");
        Tool.run(
                "cp",
                "-RL",
                Launcher.ROOT + "/target/dist",
                Launcher.ROOT + "/queztl",
                installed.toString());
        Tool.run(
                "cp",
                Launcher.ROOT + "/scripts/jdk.sh",
                Launcher.ROOT + "/scripts/environment.sh",
                installed + "/scripts");
        Files.createSymbolicLink(
                installed.resolve("runtime"), Path.of(System.getProperty("java.home")));
        Tool.run("chmod", "-R", "a+rX", installed.toString());
        // The hosts cannot reach a mirror, so each starts with the stock kernel in its cache.
        Path stock =
                Objects.requireNonNull(
                        StockGuest.obtain(CacheFolder.of(new Home(System.getenv())), _ -> {})
                                .kernel()
                                .getParent());
        for (int host = 1; host <= 3; host++) {
            Path cache = Files.createDirectories(folder(host).resolve(".cache/queztl"));
            Tool.run("cp", "-RLp", stock.toString(), cache.toString());
            Files.createDirectory(runtimeFolder(host));
            Tool.run("chmod", "700", folder(host).toString());
            Tool.run("chown", "-R", USER + ":" + USER, folder(host).toString());
        }
    }

    private Path folder(int host) {
        return folder.resolve("host" + host);
    }

    private Path runtimeFolder(int host) {
        return folder(host).resolve("run");
    }

    /** Forms a cluster of the nodes {@code n1} to {@code n3}. */
    void formCluster() throws Exception {
        on(1).done("cluster", "init", "--name=n1", "--address", address(1));
        for (int host = 2; host <= 3; host++) {
            String token = on(1).done("cluster", "token").strip();
            on(host).done("cluster", "join", token, "--name=n" + host, "--address", address(host));
        }
    }

    /** Kills a host's processes and empties its runtime folder. The next command boots it. */
    void switchOff(int host) {
        // A daemon and its link process start each other again.
        await("the end of host " + host)
                .until(() -> {
                    List<ProcessHandle> left = processes(host);
                    left.forEach(ProcessHandle::destroyForcibly);
                    return left.isEmpty();
                });
        FileTrees.deleteQuietly(runtimeFolder(host).resolve("queztl"));
    }

    /** Runs commands on a host. */
    OwnFolders on(int host) {
        String home = folder(host).toString();
        return new OwnFolders(
                folder(host),
                namespace(host)
                        .inside(
                                List.of(
                                        "setpriv",
                                        "--reuid=" + USER,
                                        "--regid=" + USER,
                                        "--clear-groups",
                                        "/usr/bin/env",
                                        "-i",
                                        "-C",
                                        home,
                                        "PATH=/usr/bin:/bin",
                                        "HOME=" + home,
                                        "XDG_RUNTIME_DIR=" + runtimeFolder(host),
                                        "XDG_DATA_HOME=" + home,
                                        "QUEZTL_AOT=" + aot,
                                        "QUEZTL_CLUSTER_TIME_SCALE=" + timeScale,
                                        folder.resolve("queztl/queztl").toString())));
    }

    /** Returns the processes of a host. */
    List<ProcessHandle> processes(int host) throws IOException, InterruptedException {
        return Tool.run("ip", "netns", "pids", namespace(host).name())
                .lines()
                .flatMap(pid -> ProcessHandle.of(Long.parseLong(pid)).stream())
                .filter(each -> delayLine == null || each.pid() != delayLine.pid())
                .toList();
    }

    /** Returns a host's daemon, if one runs. */
    List<ProcessHandle> daemons(int host) throws IOException, InterruptedException {
        return processes(host).stream().filter(SeparateHosts::isDaemon).toList();
    }

    private static boolean isDaemon(ProcessHandle process) {
        try {
            return Files.readString(
                            Path.of("/proc/" + process.pid(), "cmdline"),
                            StandardCharsets.ISO_8859_1)
                    .contains("\0daemon\0");
        } catch (IOException e) {
            return false; // gone
        }
    }

    @Override
    public void close() throws IOException {
        try {
            for (int host = 1; host <= namespaces.size(); host++) {
                switchOff(host);
            }
        } finally {
            Stream.of(delayLine, relay)
                    .filter(Objects::nonNull)
                    .forEach(process -> process.destroyForcibly().onExit().join());
            for (Namespace namespace : namespaces) {
                namespace.close();
            }
        }
    }
}
