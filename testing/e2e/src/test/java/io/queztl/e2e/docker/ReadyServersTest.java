package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Real servers from ready snapshots, with clients in other containers. */
@LongTest
@Timeout(3600)
class ReadyServersTest extends DockerFixture {
    private static final Path SCRIPTS = Launcher.ROOT.resolve("testing/e2e/containers/servers");
    private static final String IMAGE = "ready-servers";

    @ParameterizedTest
    @CsvSource({
        "mariadb, 3306, false",
        "mongodb, 27017, true",
        "kafka, 9092, true",
        "rabbitmq, 5672, false",
        "mariadb, 3306, true",
        "rabbitmq, 5672, true"
    })
    void threeCopiesAtOnce_eachReturnWhatTheirClientHasStored(
            String server, int port, boolean announces) throws Exception {
        importImage();
        done("network", "create", "peers");
        String options =
                "run -d -l io.queztl.ready=true -v /data --network peers --expose %d%s"
                        .formatted(port, announces ? "" : " -l io.queztl.ready.announces=false");
        List<Future<String>> copies = new ArrayList<>();
        try (ExecutorService clients = Executors.newVirtualThreadPerTaskExecutor()) {
            for (int i = 0; i < 3; i++) {
                String name = "copy" + i;
                copies.add(
                        clients.submit(() -> {
                            run(options + " --name " + name, "server.sh", server);
                            return run(
                                    "run --rm --network peers", "client.sh", server + " " + name);
                        }));
            }
        }
        for (int i = 0; i < copies.size(); i++) {
            String name = "copy" + i;
            assertThat(copies.get(i))
                    .as("%s", docker("", "logs", "--tail=20", name))
                    .succeedsWithin(Duration.ZERO)
                    .isEqualTo(name);
            String reason = done("inspect", "-f", "{{.ReadySnapshot.Reason}}", name).strip();
            System.out.printf(
                    "%s, %s: %s%n", server, name, reason.isEmpty() ? "from a snapshot" : reason);
        }
        if (!announces) {
            // The twin of a slow server may have outlasted the first starts.
            done("rm", "-fv", "copy0", "copy1", "copy2");
            run(options + " --name later", "server.sh", server);
            assertThat(done("inspect", "-f", "{{.ReadySnapshot.Reason}}", "later")).isBlank();
            assertThat(run("run --rm --network peers", "client.sh", server + " later"))
                    .isEqualTo("later");
        }
    }

    private void importImage() throws Exception {
        Prerequisites.require(Files.exists(Tool.find("micromamba")), "micromamba is not installed");
        if (docker("", "image", "inspect", IMAGE).status() != 0) {
            done(
                    "import",
                    ComposeFixture.archive("servers", SCRIPTS.resolve("archive.sh")).toString(),
                    IMAGE);
            keepImagesForClass();
        }
    }

    private String run(String options, String script, String arguments) throws Exception {
        List<String> words = new ArrayList<>(List.of(options.split(" ")));
        words.addAll(
                List.of(IMAGE, "bash", "-c", Files.readString(SCRIPTS.resolve(script)), script));
        words.addAll(List.of(arguments.split(" ")));
        return done(words.toArray(String[]::new)).strip();
    }
}
