package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.dockerjava.api.model.HealthCheck;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.testcontainers.Testcontainers;
import org.testcontainers.containers.DockerComposeContainer;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.Network;
import org.testcontainers.containers.wait.strategy.Wait;
import org.testcontainers.images.builder.Transferable;
import org.testcontainers.nginx.NginxContainer;
import org.testcontainers.postgresql.PostgreSQLContainer;
import org.testcontainers.utility.DockerImageName;

/** What Testcontainers' own manual shows first. */
class ContainersTest {
    private static final String REGISTRY = System.getProperty("registry") + "/";

    /** Only a hang reaches this. A busy host can exceed Testcontainers' own limit of a minute. */
    private static final Duration START_LIMIT = Duration.ofMinutes(10);

    private static PostgreSQLContainer postgres() {
        return new PostgreSQLContainer(
                DockerImageName.parse(REGISTRY + "postgres:15")
                        .asCompatibleSubstituteFor("postgres"));
    }

    private static GenericContainer<?> redis() {
        return new GenericContainer<>(DockerImageName.parse(REGISTRY + "redis:7"))
                .withExposedPorts(6379);
    }

    /** Starts it, and says how long that took. */
    private static void start(String what, GenericContainer<?> container) {
        long before = System.nanoTime();
        container.withStartupTimeout(START_LIMIT).start();
        System.err.printf("started %s in %.1f s%n", what, (System.nanoTime() - before) / 1e9);
    }

    private static int count(PostgreSQLContainer server, String table) throws SQLException {
        try (Connection connection =
                        DriverManager.getConnection(
                                server.getJdbcUrl(), server.getUsername(), server.getPassword());
                Statement statement = connection.createStatement();
                ResultSet rows = statement.executeQuery("SELECT count(*) FROM " + table)) {
            assertTrue(rows.next());
            return rows.getInt(1);
        }
    }

    @Test
    void postgres_runsScriptsAndQueries() throws Exception {
        String script = "CREATE TABLE numbers AS SELECT generate_series(1, 1000) AS number;";
        for (String what : new String[] {"the first PostgreSQL", "the second PostgreSQL"}) {
            try (PostgreSQLContainer server =
                    postgres()
                            .withDatabaseName("shop")
                            .withCopyToContainer(
                                    Transferable.of(script),
                                    "/docker-entrypoint-initdb.d/numbers.sql")) {
                start(what, server);
                assertEquals(1000, count(server, "numbers"));
            }
        }
    }

    @Test
    void redis_answers() throws IOException {
        try (GenericContainer<?> server = redis()) {
            start("Redis", server);
            try (Socket socket = new Socket(server.getHost(), server.getMappedPort(6379));
                    BufferedReader answers =
                            new BufferedReader(
                                    new InputStreamReader(
                                            socket.getInputStream(), StandardCharsets.US_ASCII))) {
                socket.getOutputStream()
                        .write("SET a b\r\nGET a\r\n".getBytes(StandardCharsets.US_ASCII));
                assertEquals("+OK", answers.readLine());
                assertEquals("$1", answers.readLine());
                assertEquals("b", answers.readLine());
            }
        }
    }

    @Test
    void nginx_servesWhatWasCopied() throws Exception {
        try (NginxContainer server =
                new NginxContainer(
                                DockerImageName.parse(REGISTRY + "nginx:1")
                                        .asCompatibleSubstituteFor("nginx"))
                        .withCopyToContainer(
                                Transferable.of("copied"), "/var/www/html/page.html")) {
            start("Nginx", server);
            URI page = server.getBaseUrl("http", 80).toURI().resolve("/page.html");
            HttpResponse<String> response =
                    HttpClient.newHttpClient()
                            .send(
                                    HttpRequest.newBuilder(page).build(),
                                    HttpResponse.BodyHandlers.ofString());
            assertEquals("copied", response.body());
        }
    }

    @Test
    void containersOfOneNetwork_findEachOther() throws Exception {
        try (Network network = Network.newNetwork();
                GenericContainer<?> server =
                        redis().withNetwork(network).withNetworkAliases("cache");
                GenericContainer<?> client =
                        redis().withNetwork(network).withCommand("sleep", "1000")) {
            start("the server of a network", server);
            client.withExposedPorts();
            start("its client", client);
            assertEquals(
                    "PONG\n",
                    client.execInContainer("redis-cli", "-h", "cache", "ping").getStdout());
        }
    }

    @Test
    void containerThatIsWell_reachesAPortOfTheTests() throws Exception {
        HealthCheck check =
                new HealthCheck()
                        .withTest(List.of("CMD-SHELL", "redis-cli ping"))
                        .withInterval(1_000_000_000L);
        try (ServerSocket service = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
                GenericContainer<?> client =
                        redis().withCreateContainerCmdModifier(order -> order.withHealthcheck(check))
                                .waitingFor(Wait.forHealthcheck())) {
            Testcontainers.exposeHostPorts(service.getLocalPort());
            Thread greeter =
                    new Thread(() -> {
                        try (Socket guest = service.accept()) {
                            guest.getOutputStream()
                                    .write("hello\n".getBytes(StandardCharsets.US_ASCII));
                        } catch (IOException e) {
                            // The test is over.
                        }
                    });
            greeter.start();
            start("what is well", client);
            assertTrue(client.isHealthy());
            String address = "/dev/tcp/host.testcontainers.internal/" + service.getLocalPort();
            assertEquals(
                    "hello\n",
                    client.execInContainer("bash", "-c", "cat <" + address).getStdout());
        }
    }

    @Test
    void reuse_findsTheContainerAgain() {
        try (GenericContainer<?> first = redis().withReuse(true)) {
            start("a container to reuse", first);
            GenericContainer<?> second = redis().withReuse(true);
            second.start();
            assertEquals(first.getContainerId(), second.getContainerId());
        }
    }

    @Test
    void compose_exposesAService(@TempDir Path folder) throws IOException {
        String text = "version: '2.4'\nservices:\n  cache:\n    image: " + REGISTRY + "redis:7\n";
        Path file = Files.writeString(folder.resolve("compose.yml"), text);
        try (DockerComposeContainer<?> all = new DockerComposeContainer<>(file.toFile())) {
            all.withExposedService(
                            "cache_1", 6379, Wait.forListeningPort().withStartupTimeout(START_LIMIT))
                    .start();
            int port = all.getServicePort("cache_1", 6379);
            try (Socket socket = new Socket(all.getServiceHost("cache_1", 6379), port)) {
                socket.getOutputStream().write("PING\r\n".getBytes(StandardCharsets.US_ASCII));
                byte[] answer = socket.getInputStream().readNBytes(5);
                assertEquals("+PONG", new String(answer, StandardCharsets.US_ASCII));
            }
        }
    }
}
