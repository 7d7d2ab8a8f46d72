import java.io.InputStream;
import java.net.URI;
import java.sql.Connection;
import java.sql.Statement;
import java.util.Arrays;
import java.util.Locale;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.wait.strategy.Wait;
import org.testcontainers.postgresql.PostgreSQLContainer;
import org.testcontainers.utility.DockerImageName;

/**
 * Times ordinary Testcontainers code, which knows nothing of the engine: until start() returns, and
 * until the server has answered. The arguments are the server and the engine's name. Only
 * tomcat-http has a label, which has the twin serve a page.
 */
class Starts {
    private static final int ROUNDS = 3;
    private static final String PAGE = "/tomcat.css";

    public static void main(String[] arguments) throws Exception {
        double[] started = new double[1 + ROUNDS];
        double[] answered = new double[1 + ROUNDS];
        for (int round = 0; round <= ROUNDS; round++) {
            // Lets the engine finish what it does after a container.
            Thread.sleep(round == 0 ? 0 : 3000);
            try (GenericContainer<?> server = server(arguments[0])) {
                server.getDockerImageName();
                long begun = System.nanoTime();
                server.start();
                started[round] = (System.nanoTime() - begun) / 1e9;
                use(server);
                answered[round] = (System.nanoTime() - begun) / 1e9;
            }
        }
        System.out.printf(
                Locale.ROOT,
                "%-11s %-7s started %5.2f s, answered %5.2f s (the first time %.1f s)%n",
                arguments[0],
                arguments[1],
                median(started),
                median(answered),
                answered[0]);
    }

    private static double median(double[] seconds) {
        return Arrays.stream(seconds).skip(1).sorted().toArray()[ROUNDS / 2];
    }

    private static GenericContainer<?> server(String name) {
        DockerImageName image = DockerImageName.parse("localhost/ready-" + name.split("-")[0] + ":1");
        if (name.equals("tomcat-http")) {
            return new GenericContainer<>(image)
                    .withLabel("io.queztl.ready", "http:8080" + PAGE)
                    .withExposedPorts(8080)
                    .waitingFor(Wait.forHttp(PAGE));
        }
        GenericContainer<?> server = name.equals("postgres")
                ? new PostgreSQLContainer(image.asCompatibleSubstituteFor("postgres"))
                : new GenericContainer<>(image)
                        .withExposedPorts(8080)
                        .waitingFor(Wait.forLogMessage(".*Server startup in.*", 1));
        // The first start waits for its snapshot, so that all later ones have it.
        return server.withLabel("io.queztl.ready", "true");
    }

    private static void use(GenericContainer<?> server) throws Exception {
        if (server instanceof PostgreSQLContainer database) {
            try (Connection connection = database.createConnection("");
                    Statement statement = connection.createStatement()) {
                // This would fail in a database that an earlier round has used.
                statement.execute("create table t as select 1");
            }
        } else {
            URI page = URI.create("http://127.0.0.1:" + server.getMappedPort(8080) + PAGE);
            try (InputStream in = page.toURL().openStream()) {
                in.readAllBytes();
            }
        }
    }
}
