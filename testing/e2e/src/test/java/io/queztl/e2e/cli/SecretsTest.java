package io.queztl.e2e.cli;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.ServedNodes;
import io.queztl.e2e.support.ThroughLauncher;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.e2e.support.Tool;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.limits.Subnets;
import io.queztl.store.cluster.MemberFile;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Uses each kind of secret with debug logs on, and then searches all that Queztl has written. */
@Timeout(900)
@ThroughLauncher
@WhenChanged({
    "base",
    "cli.report",
    "cluster.backup",
    "cluster.member",
    "guests.registry",
    "store.access"
})
class SecretsTest {
    /** The files whose purpose is to store a secret. */
    private static final String STORES =
            ".*/queztl/(daemon/token|remotes/\\w+\\.json|cluster/member\\.json|schedules/book\\.json)";

    @TempDir Path folder = Path.of("");

    private final String subnet = Subnets.reserve();
    private final Map<String, String> secrets = new LinkedHashMap<>();
    private final String registryPassword = secret("the registry's password");
    private final String bearer = secret("the registry's token");
    private final String resticPassword = secret("restic's password");
    private final String awsKey = secret("a variable of restic");
    private final String guestsOwn = UUID.randomUUID().toString();
    private final StringBuilder printed = new StringBuilder();
    private final Set<String> received = ConcurrentHashMap.newKeySet();
    private HttpServer server;
    private String host;

    private String secret(String kind) {
        return known(kind, UUID.randomUUID().toString().replace("-", ""));
    }

    private String known(String kind, String secret) {
        assertThat(secret).as(kind).hasSizeGreaterThanOrEqualTo(22);
        secrets.put(kind, secret);
        return secret;
    }

    private static String base64(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(UTF_8));
    }

    @BeforeEach
    void startServer() throws IOException {
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", this::serve);
        server.start();
        host = "127.0.0.1:" + server.getAddress().getPort();
    }

    /** Is a registry that issues a token and has no images, and an empty server for restic. */
    private void serve(HttpExchange exchange) throws IOException {
        try (exchange) {
            String given = exchange.getRequestHeaders().getFirst("Authorization");
            received.add(String.valueOf(given));
            String path = exchange.getRequestURI().getPath();
            if (path.equals("/token")) {
                exchange.sendResponseHeaders(200, 0);
                exchange.getResponseBody()
                        .write("{\"token\":\"%s\"}".formatted(bearer).getBytes(UTF_8));
            } else if (path.startsWith("/v2/") && !("Bearer " + bearer).equals(given)) {
                exchange.getResponseHeaders()
                        .add(
                                "WWW-Authenticate",
                                "Bearer realm=\"http://%s/token\"".formatted(host));
                exchange.sendResponseHeaders(401, -1);
            } else {
                exchange.sendResponseHeaders(404, -1);
            }
        }
    }

    @AfterEach
    void stop() {
        server.stop(0);
        // Twice, since 'cluster serve' and the link may just have started a daemon.
        for (String node : List.of("a", "b", "a", "b")) {
            OwnFolders.endProcesses(folder.resolve(node));
        }
    }

    private ProcessBuilder command(String node, String line) throws IOException {
        ProcessBuilder builder =
                new OwnFolders(Files.createDirectories(folder.resolve(node)))
                        .builder(line.split(" ", -1));
        builder.environment().remove("REGISTRY_AUTH_FILE");
        builder.environment()
                .putAll(
                        Map.of(
                                "QUEZTL_DEBUG",
                                "1",
                                "QUEZTL_STANDBY",
                                "off",
                                "QUEZTL_LLVM",
                                "fetch",
                                "QUEZTL_CLUSTER_TIME_SCALE",
                                ServedNodes.timeScale(),
                                "DOCKER_CONFIG",
                                folder.toString(),
                                "RESTIC_CACHE_DIR",
                                folder.resolve("restic-cache").toString(),
                                "RESTIC_PASSWORD",
                                resticPassword,
                                "AWS_SECRET_ACCESS_KEY",
                                awsKey));
        return builder;
    }

    /** Returns the standard output, which is not searched. */
    private String done(String node, String line) throws Exception {
        Queztl.Result result = Tool.result(command(node, line));
        printed.append(result.err());
        assertThat(result.status()).as("%s: %s", line, result).isZero();
        return result.out().strip();
    }

    private void refused(String line, String message) throws Exception {
        Queztl.Result result = Tool.result(command("a", line));
        printed.append(result.out()).append(result.err());
        assertThat(result.status()).as("%s: %s", line, result).isNotZero();
        assertThat(result.err()).contains(message);
    }

    @Test
    void secrets_areInNoLog_andNotInTheReport() throws Exception {
        Prerequisites.require(Files.exists(Tool.find("restic")), "restic is not installed");
        Files.writeString(
                folder.resolve("config.json"),
                "{\"auths\":{\"%s\":{\"auth\":\"%s\"}}}"
                        .formatted(host, base64("ana:" + registryPassword)));
        foundCluster();
        useTokens();
        joinCluster();
        logIn();
        backUp();
        Path archive = folder.resolve("report.tar.gz");
        assertThat(done("a", "doctor --report " + archive)).isEqualTo(archive.toString());

        String report = Tool.run("tar", "-xzOf", archive.toString());
        assertThat(Tool.run("tar", "-tzf", archive.toString()))
                .contains("vms/tiny/spec.json", "audit.jsonl", "events.jsonl")
                .doesNotContain("missing.txt");
        assertThat(report).contains("cluster.join", subnet + 2).doesNotContain(guestsOwn);
        assertHasNoSecret("the report", report);
        assertHasNoSecret("what commands printed", printed.toString());
        List<Path> files = filesOfNodes();
        assertThat(files)
                .map(file -> String.valueOf(file.getFileName()))
                .contains("serve.log", "daemon.log", "link.log", "log", "events");
        for (Path file : files) {
            assertHasNoSecret(file.toString(), Files.readString(file, ISO_8859_1));
        }
    }

    private void foundCluster() throws Exception {
        ProcessBuilder serve =
                command(
                        "a",
                        "cluster serve --name a --address %s1 --peers %1$s1".formatted(subnet));
        serve.environment().put("QUEZTL_CLUSTER_SECRET", secret("the cluster's secret"));
        Path log = folder.resolve("a/serve.log");
        Process process = serve.redirectErrorStream(true).redirectOutput(log.toFile()).start();
        await("the cluster's founding")
                .failFast("cluster serve has ended", () -> !process.isAlive())
                .until(() -> MemberFile.exists(home("a")));
    }

    private Home home(String node) {
        return new Home(Map.of("XDG_DATA_HOME", folder.resolve(node).toString()));
    }

    private void useTokens() throws Exception {
        String[] console = done("a", "web").split("/#", 2);
        known("the node's token", console[1]);
        String token = known("a named token", done("a", "token create ana --role admin"));
        String wrong = secret("a wrong token");
        refused("remote add lab %s --token %s".formatted(console[0], wrong), "wrong token");
        refused("remote add lab %s %s".formatted(console[0], token), "unexpected argument '***'");
        done("a", "remote add lab %s --token %s".formatted(console[0], token));
        refused("--remote lab token revoke " + token, "there is no token '***'");
    }

    private void joinCluster() throws Exception {
        String token = done("a", "--remote lab cluster token");
        known("a join token", token.split("\\.", -1)[3]);
        refused("--remote lab cluster join " + token, "in a cluster already");
        done("b", "cluster join %s --name b --address %s2".formatted(token, subnet));
        done("a", "network create lab"); // starts the link
        for (String node : List.of("a", "b")) {
            String key = Objects.requireNonNull(MemberFile.read(home(node))).key().reveal();
            known("the key of node " + node, key.substring(key.length() - 32));
        }
    }

    /** Through the command line, the daemon, and Docker's API. */
    private void logIn() throws Exception {
        refused("image pull %s/app:1".formatted(host), "app:1");
        refused("--remote lab image pull %s/app:2".formatted(host), "app:2");
        String password = secret("a Docker client's password");
        String socket = done("a", "docker").replace("unix://", "");
        try (SocketChannel engine = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
            String login = base64("{\"username\":\"bo\",\"password\":\"%s\"}".formatted(password));
            String request =
                    "POST /images/create?fromImage=%s/app&tag=3 HTTP/1.1\r\nHost: docker\r\n"
                            + "X-Registry-Auth: %s\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
            Channels.newOutputStream(engine).write(request.formatted(host, login).getBytes(UTF_8));
            printed.append(new String(Channels.newInputStream(engine).readAllBytes(), UTF_8));
        }
        assertThat(received)
                .contains(
                        "Basic " + base64("ana:" + registryPassword),
                        "Basic " + base64("bo:" + password),
                        "Bearer " + bearer);
    }

    private void backUp() throws Exception {
        done(
                "a",
                "--remote lab run -d --node a --name tiny -m 16M --label a=%s --append %1$s --kernel %s"
                        .formatted(guestsOwn, TinyKernel.PRINT_AND_HALT.write(folder)));
        done("a", "backup schedule tiny --every 1h --to restic:" + folder.resolve("backups"));
        String password = secret("the password in a place's URL");
        refused(
                "--remote lab backup rm old --from restic:rest:http://ana:%s@%s/"
                        .formatted(password, host),
                "rest:http://ana@" + host);
        assertThat(received).contains("Basic " + base64("ana:" + password));
        printed.append(done("a", "backup schedule --json"));
    }

    /** Includes Raft's log and the audit log. */
    private List<Path> filesOfNodes() throws IOException {
        List<Path> all = new ArrayList<>();
        for (String node : List.of("a", "b")) {
            OwnFolders.endProcesses(folder.resolve(node));
            try (Stream<Path> files = Files.walk(folder.resolve(node))) {
                files.filter(file -> Files.isRegularFile(file) && !file.toString().matches(STORES))
                        .forEach(all::add);
            }
        }
        return all;
    }

    private void assertHasNoSecret(String place, String text) {
        secrets.forEach((kind, secret) -> {
            List<String> forms = new ArrayList<>(List.of(secret));
            // Within a longer text, its Base64 depends on where it begins.
            for (int shift = 0; shift < 3; shift++) {
                String part = base64(secret.substring(shift, shift + 18));
                forms.add(part);
                forms.add(part.replace('+', '-').replace('/', '_'));
            }
            assertThat(text.lines().filter(line -> forms.stream().anyMatch(line::contains)))
                    .as("lines of %s with %s", place, kind)
                    .isEmpty();
        });
    }
}
