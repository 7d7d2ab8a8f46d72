package io.queztl.e2e.storage;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.docker.ComposeFixture;
import io.queztl.e2e.docker.DockerFixture;
import io.queztl.e2e.docker.DockerPlugins;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Tool;
import io.queztl.limits.Ports;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The project {@code testing/e2e/compose/uploads} after the loss of its host. */
@LongTest
class ComposeBackupTest extends BackupFixture {
    private static final Path PROJECTS = Launcher.ROOT.resolve("testing/e2e/compose");

    private @Nullable Process minio;

    @AfterEach
    void stopMinio() {
        if (minio != null) {
            minio.destroyForcibly().onExit().join();
        }
    }

    /** Starts MinIO on loopback, and returns a place in a bucket that does not exist yet. */
    private String startMinio() throws Exception {
        Path program = Launcher.ROOT.resolve("target/minio/bin/minio");
        Prerequisites.require(
                Files.exists(program) && Files.exists(Tool.find("restic")),
                "restic or MinIO is not installed");
        String address = "127.0.0.1:" + Ports.reserve();
        Path log = folder.resolve("minio.log");
        ProcessBuilder builder =
                new ProcessBuilder(program.toString(), "server", "--address", address, "minio");
        builder.environment()
                .putAll(
                        Map.of(
                                "HOME", folder.toString(),
                                "MINIO_BROWSER", "off",
                                "MINIO_UPDATE", "off",
                                "MINIO_ROOT_USER", variable("AWS_ACCESS_KEY_ID"),
                                "MINIO_ROOT_PASSWORD", variable("AWS_SECRET_ACCESS_KEY")));
        builder.directory(folder.toFile()).redirectErrorStream(true);
        minio = builder.redirectOutput(log.toFile()).start();
        await("MinIO").until(() -> Files.readString(log).contains("API: http://" + address));
        return "restic:s3:http://" + address + "/backups";
    }

    private String variable(String name) {
        return requireNonNull(home.environment().get(name));
    }

    /** Runs Docker's client in a project's folder, with the words of a line and more. */
    private String docker(String project, String line, String... more) throws Exception {
        ProcessBuilder builder = DockerFixture.client(queztl("docker"), folder, line.split(" "));
        builder.command().addAll(List.of(more));
        builder.environment().remove("DOCKER_BUILDKIT");
        return Tool.run(builder.directory(PROJECTS.resolve(project).toFile())).strip();
    }

    private String exec(String service, String script) throws Exception {
        return docker("uploads", "compose exec -T %s sh -c".formatted(service), script);
    }

    private String page(String path) throws Exception {
        String url = "http://" + docker("uploads", "compose port web 8000") + path;
        return Tool.run("curl", "-fsS", "--noproxy", "*", "--max-time", "60", url).strip();
    }

    @Test
    void project_comesBackRunningByOneCommand_fromAFolderAndFromS3() throws Exception {
        List<String> places = List.of(place, startMinio());
        DockerPlugins.install(folder);
        docker("images", "import", ComposeFixture.debian().toString(), "debian:12");
        docker("images", "compose build postgres");
        docker("uploads", "compose up -d --wait");
        exec("worker", "psql -c \"CREATE TABLE orders AS SELECT 'tea' AS item\"");
        exec("worker", "echo photo >/uploads/photo");
        for (String each : places) {
            assertThat(queztl("backup create --project uploads --to %s", each)).hasLineCount(3);
        }

        for (String each : places) {
            replaceHost();
            assertThat(queztl("backup restore --project uploads --start --from %s", each).lines())
                    .containsExactly("uploads-db-1", "uploads-web-1", "uploads-worker-1");

            await("a healthy web server")
                    .until(() -> "healthy".equals(node.get("uploads-web-1").health()));
            assertThat(page("/photo")).isEqualTo("photo");
            // The worker asks only once, so it has started after the database.
            await("the worker").until(() -> page("/starts").lines().count() == 2);
            assertThat(page("/starts").lines()).containsExactly("0 tables", "1 tables");
            exec("worker", "psql -Atc 'TABLE orders' >/uploads/orders");
            assertThat(page("/orders")).isEqualTo("tea");

            String containers = docker("uploads", "compose ps -q");
            docker("uploads", "compose up -d --wait --pull never --no-recreate");
            assertThat(docker("uploads", "compose ps -q")).hasLineCount(3).isEqualTo(containers);
        }
    }
}
