package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.SimpleFileServer;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.limits.Ports;
import io.queztl.testkit.LongTest;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Builds and imports from URLs, with a Git server and a web server on the loopback address. */
@Timeout(300)
class RemoteContextTest extends DockerFixture {
    private static final String FILES =
            """
            mkdir served; cd served
            commit() { git add .; git -c user.name=test -c user.email=test@example.org commit -qm test; }
            (git init -q part; cd part; echo part >file; commit)
            git init -q app; cd app; mkdir web
            git -c protocol.file.allow=always submodule -q add ../part web/part
            printf 'FROM scratch\\nCOPY . /src\\n' >web/Dockerfile
            echo ignored | tee web/.dockerignore >web/ignored
            echo true >web/run; chmod 700 web/run; ln -s run web/link; ln -s "$PWD/web" outside
            commit; git tag v1; touch web/later; commit
            tar -czf ../web.tgz -C web .
            printf 'FROM scratch\\nLABEL lone=yes\\n' >../lone
            """;

    private boolean buildx;

    @Override
    public ProcessBuilder builder(String... arguments) {
        ProcessBuilder builder = super.builder(arguments);
        builder.environment().put("DOCKER_BUILDKIT", buildx ? "1" : "0");
        return builder;
    }

    /** Without buildx, Docker's command line would fetch the context itself. */
    private Queztl.Result build(String url) throws Exception {
        return buildx
                ? docker("", "build", "-t", "remote", url)
                : python(
                        "import docker; docker.from_env().images.build(path='%s', tag='remote', rm=True)"
                                .formatted(url));
    }

    private String filesOfBuild(String url) throws Exception {
        Queztl.Result result = build(url);
        assertThat(result.status()).as(result.toString()).isZero();
        return files("remote");
    }

    private String files(String name) throws Exception {
        String archive = folder.resolve("files.tar").toString();
        String container = done("create", name, "none").strip();
        done("export", "-o", archive, container);
        done("rm", container);
        return Tool.run(new ProcessBuilder("tar", "-tvf", archive));
    }

    @Test
    void repositoryArchiveAndDockerfile_areFetchedByTheEngine() throws Exception {
        Tool.run(new ProcessBuilder("sh", "-ec", FILES).directory(folder.toFile()));
        Path served = folder.resolve("served");
        HttpServer web =
                SimpleFileServer.createFileServer(
                        new InetSocketAddress("127.0.0.1", 0),
                        served,
                        SimpleFileServer.OutputLevel.NONE);
        web.start();
        int port = Ports.reserve();
        Path log = folder.resolve("git.log");
        Process git =
                new ProcessBuilder(
                                "git",
                                "daemon",
                                "--verbose",
                                "--export-all",
                                "--listen=127.0.0.1",
                                "--port=" + port,
                                "--base-path=" + served)
                        .redirectErrorStream(true)
                        .redirectOutput(log.toFile())
                        .start();
        try {
            await("the Git server")
                    .failFast(() -> !git.isAlive())
                    .until(() -> Files.readString(log).contains("Ready"));
            checkRepository("git://127.0.0.1:%d/app".formatted(port));
            checkDownloads("http://127.0.0.1:" + web.getAddress().getPort());
        } finally {
            git.descendants().forEach(ProcessHandle::destroy);
            git.destroy();
            web.stop(0);
        }
    }

    private void checkRepository(String url) throws Exception {
        assertThat(filesOfBuild(url + "#v1:web"))
                .containsPattern("-rwxr-xr-x .*src/run\n")
                .contains("src/link -> run", "src/part/file")
                .doesNotContain("later", "src/ignored", ".git");
        assertThat(filesOfBuild(url + "#:web")).contains("src/later");
        assertThat(build(url + "#v1:outside").toString()).contains("has no folder 'outside'");
        assertThat(build(url + "#--quiet").toString()).contains("git fetch failed");
    }

    private void checkDownloads(String server) throws Exception {
        assertThat(filesOfBuild(server + "/web.tgz"))
                .contains("src/later")
                .doesNotContain("src/ignored");
        assertThat(filesOfBuild(server + "/lone")).doesNotContain("src");
        assertThat(done("inspect", "-f", "{{.Config.Labels.lone}}", "remote")).isEqualTo("yes\n");
        assertThat(build(server + "/missing").toString()).contains("returned HTTP status 404");
        done("import", server + "/web.tgz", "imported");
        assertThat(files("imported")).contains("part/file");
    }

    @Test
    @LongTest
    void buildx_givesTheSameImages() throws Exception {
        DockerPlugins.install(folder);
        buildx = true;
        repositoryArchiveAndDockerfile_areFetchedByTheEngine();
    }
}
