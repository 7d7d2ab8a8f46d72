package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.linux.HostFolder;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The Dev Containers CLI, from npm, with buildx and Compose. */
@LongTest
@Timeout(1800)
class DevContainersTest extends DockerFixture {
    private static final String RELEASE = "@devcontainers/cli@0.93.0";

    private Path program = Path.of("");
    private Path workspace = Path.of("");

    @BeforeEach
    void install() throws Exception {
        DockerPlugins.install(folder);
        program = Npm.project(folder, RELEASE).resolve("node_modules/.bin/devcontainer");
        workspace = folder.resolve("app");
        write(
                "Dockerfile",
                """
                FROM %s
                RUN busybox --install -s /bin && mkdir -p /home/dev && chown 1234:1234 /home/dev \\
                    && echo dev:x:1234:1234::/home/dev:/bin/sh >>/etc/passwd \\
                    && printf 'root:x:0:\\ndev:x:1234:\\n' >/etc/group
                """
                        .formatted(image));
    }

    private void write(String name, String text) throws IOException {
        Path file = workspace.resolve(".devcontainer").resolve(name);
        Files.createDirectories(file.getParent());
        Files.writeString(file, text);
    }

    private Queztl.Result devcontainer(String command, String... arguments) throws Exception {
        ProcessBuilder builder =
                builder()
                        .command(
                                program.toString(),
                                command,
                                "--docker-path",
                                client(),
                                "--workspace-folder",
                                workspace.toString());
        builder.command().addAll(List.of(arguments));
        Map<String, String> environment = builder.environment();
        environment.remove("DOCKER_BUILDKIT");
        environment.put("TMPDIR", folder.toString());
        // The CLI asks its makers' server about features. The test's registry refuses that instead.
        environment.keySet().removeIf(name -> name.matches("(?i).*_proxy"));
        environment.put("https_proxy", "http://" + image.substring(0, image.indexOf('/')));
        return Tool.result(builder);
    }

    private String succeed(String command, String... arguments) throws Exception {
        Queztl.Result result = devcontainer(command, arguments);
        assertThat(result.status()).as(result.toString()).isZero();
        return result.out();
    }

    @Test
    void dockerfileWithAFeature_isBuiltStartedAndFoundAgain() throws Exception {
        write(
                "greeting/devcontainer-feature.json",
                """
                {"id": "greeting", "version": "1.0.0", "options": {"word": {"type": "string", "default": "none"}}}
                """);
        write("greeting/install.sh", "#!/bin/sh\necho $WORD >/greeting\n");
        write(
                "devcontainer.json",
                """
                {"build": {"dockerfile": "Dockerfile"}, "features": {"./greeting": {"word": "hello"}},
                 "remoteUser": "dev", "containerEnv": {"A": "b"}, "init": true,
                 "capAdd": ["SYS_PTRACE"], "securityOpt": ["seccomp=unconfined"],
                 "mounts": ["source=history,target=/history,type=volume"],
                 "postCreateCommand": "echo created >>log", "postStartCommand": "echo started >>log"}
                """);
        if (HostFolder.user() == 0) { // the CLI gives the remote user the ids of any other user
            Files.setAttribute(workspace, "unix:uid", 1234);
        }
        String first = succeed("up");
        assertThat(succeed("exec", "sh", "-c", "echo $A $PWD $HOME $(cat /greeting)"))
                .isEqualTo("b /workspaces/app /home/dev hello\n");
        assertThat(devcontainer("exec", "sh", "-c", "exit 3").status()).isEqualTo(3);

        String id = done("ps", "-q").strip();
        done("stop", id);
        assertThat(succeed("up")).isEqualTo(first).contains(id);
        assertThat(workspace.resolve("log")).hasContent("created\nstarted\nstarted\n");
        succeed("build", "--image-name", "prebuilt");
        assertThat(done("inspect", "prebuilt")).contains("devcontainer.metadata");
        done("rm", "-f", id);
    }

    @Test
    void composeProject_sharesTheNetworkOfItsDatabase() throws Exception {
        write(
                "compose.yaml",
                """
                services:
                  app:
                    build: .
                    command: sleep 1000
                    volumes: ["..:/workspace:cached"]
                    network_mode: service:db
                  db:
                    image: %s
                    command: httpd -f -p 5432 -h /etc
                    restart: unless-stopped
                """
                        .formatted(image));
        write(
                "devcontainer.json",
                """
                {"dockerComposeFile": "compose.yaml", "service": "app", "workspaceFolder": "/workspace"}
                """);
        assertThat(succeed("up")).contains("\"composeProjectName\":\"app_devcontainer\"");
        succeed(
                "exec",
                "timeout",
                "120",
                "sh",
                "-c",
                "until wget -q http://localhost:5432/passwd; do sleep 1; done");
        assertThat(workspace.resolve("passwd")).content().startsWith("root:");
        done("compose", "-p", "app_devcontainer", "down", "-t", "1");
        assertThat(done("ps", "-aq")).isEmpty();
    }
}
