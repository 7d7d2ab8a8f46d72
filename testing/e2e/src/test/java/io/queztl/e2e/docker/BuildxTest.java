package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Builds with Docker's buildx and Compose plugins installed, and no variable but DOCKER_HOST. */
@Timeout(600)
class BuildxTest extends BuildxFixture {
    @Test
    void context_givesTheImageOfTheClassicBuilder() throws Exception {
        Random random = new Random(1);
        GeneratedContext.write(context, random, true);
        for (int i = 0; i < 300; i++) {
            byte[] bytes = new byte[i % 100 == 50 ? 3_000_000 : random.nextInt(70_000)];
            random.nextBytes(bytes);
            Files.write(write("many/%d/%d".formatted(i % 7, i), ""), bytes);
        }
        Files.createLink(context.resolve("many/hard"), context.resolve("many/1/1"));
        Files.createSymbolicLink(context.resolve("to many"), Path.of("many/2"));
        write(".dockerignore", "# comment\n/many/3\n!many/3/10\n**/2?\n");
        write(
                "Dockerfile",
                """
                FROM scratch
                COPY ["to many", "/linked"]
                COPY many/hard many/4/1* /some/
                COPY --parents many/./**/1? /parents/
                COPY --link --chmod=go-r . /all
                """);
        assertThat(progress("build --no-cache -t buildx:1 --label a=b ."))
                .contains("[5/6] COPY --link", "naming to docker.io/library/buildx:1");
        assertThat(progress("build -t buildx:1 --label a=b .")).contains("CACHED");
        assertThat(done("build", "-q", "--label", "a=b", "."))
                .isEqualTo(done("inspect", "-f", "{{.Id}}", "buildx:1"));
        Tool.run(
                classic(
                        "build",
                        "--no-cache",
                        "-t",
                        "classic:1",
                        "--label",
                        "a=b",
                        context.toString()));
        assertThat(saved("buildx:1").facts)
                .containsKeys("/all/many/3/10", "/linked/2", "/parents/5/12", "Labels a")
                .doesNotContainKeys("/all/many/3/3", "/all/many/0/21")
                .isEqualTo(saved("classic:1").facts);
    }

    @Test
    void secret_reachesTheCommand_andIsStoredNowhere() throws Exception {
        String secret = "it's-" + UUID.randomUUID();
        Files.writeString(folder.resolve("token"), secret);
        write(
                "Dockerfile",
                """
                FROM IMAGE
                USER 7
                RUN --mount=type=secret,id=token,uid=7 --mount=type=secret,id=token,env=TOKEN \\
                    --mount=type=secret,id=absent <<END
                echo "shown: $TOKEN" $(ls /run/secrets) $(stat -c '%u %a %s' /run/secrets/token)
                [ "$TOKEN" = "$(cat /run/secrets/token)" ]
                END
                """);
        assertThat(progress("build --pull --no-cache -t secret:1 --secret id=token,src=../token ."))
                .contains("shown: **** token 7 400 " + secret.length())
                .doesNotContain(secret);
        assertThat(saved("secret:1").facts).doesNotContainKey("/run/secrets");
        Files.delete(folder.resolve("token"));
        // The folders of the test and the daemon, and the build cache. Disks are sparse.
        String search =
                "tar -cSf - --warning=none \"$1\" \"$4\" $(find \"$2\" -type f -mmin -10) | grep -acF -- \"$3\"";
        Path steps = CacheFolder.of(new Home(System.getenv())).root().resolve("images/steps");
        assertThat(
                        Tool.result(
                                        new ProcessBuilder(
                                                "sh",
                                                "-c",
                                                search,
                                                "sh",
                                                folder.toString(),
                                                steps.toString(),
                                                secret,
                                                own.folder().toString()))
                                .out())
                .isEqualTo("0\n");
    }

    @Test
    void cancelledBuild_leavesNoContainerAndNoSecret() throws Exception {
        write(
                "Dockerfile",
                "FROM IMAGE\nRUN --mount=type=secret,id=HOME echo started; sleep 600\n");
        Process build = builder("build", "--no-cache", "--secret", "id=HOME", ".").start();
        assertThat(build.errorReader().lines().anyMatch(line -> line.endsWith(" started")))
                .isTrue();
        Path secrets = file(".build-secrets");
        assertThat(secrets).isDirectoryContaining("glob:**/step-*");
        build.descendants().forEach(ProcessHandle::destroyForcibly);
        build.destroyForcibly().waitFor();
        await("the end of the build")
                .until(() ->
                        done("ps", "-aq").isEmpty()
                                && !Tool.run("ls", secrets.toString()).contains("step-"));
    }

    @Test
    void composeProject_isBuilt() throws Exception {
        write("extra/named", "1");
        write("shared", "2");
        write(
                "Dockerfile",
                "FROM scratch AS one\nCOPY shared /one\nFROM scratch AS two\nCOPY shared /two\n");
        write(
                "compose.yaml",
                """
                name: shop
                services:
                  one:
                    build: {context: ., target: one}
                  two:
                    build: {context: ., target: two, args: {UNUSED: x}}
                  top:
                    build:
                      context: .
                      additional_contexts: {base: "service:one", extra: ./extra, tools: "docker-image://IMAGE"}
                      dockerfile_inline: |
                        FROM base
                        COPY --from=extra named /
                        COPY --from=tools /bin/busybox /
                """);
        progress("compose build");
        assertThat(saved("shop-two").facts).containsKey("/two").doesNotContainKey("/one");
        assertThat(saved("shop-top").facts).containsKeys("/one", "/named", "/busybox");
    }

    @Test
    void standardInput_isAContextOrADockerfile() throws Exception {
        write("Dockerfile", "FROM scratch\nCOPY Dockerfile /file\n");
        Path archive = folder.resolve("context.tar.gz");
        Tool.run("tar", "-czf", archive.toString(), "-C", context.toString(), ".");
        Tool.run(builder("build", "-t", "piped:1", "-").redirectInput(archive.toFile()));
        assertThat(saved("piped:1").facts).containsKey("/file");
        assertThat(docker("FROM scratch\nLABEL c=d\n", "build", "-t", "piped:2", "-").status())
                .isZero();
        assertThat(saved("piped:2").facts).containsKey("Labels c");
    }

    @Test
    void output_givesTheFilesToTheClient_andLeavesNoImage() throws Exception {
        String large = "x".repeat(300_000);
        write("files/deep/large", large);
        write("files/empty", "");
        Files.createSymbolicLink(context.resolve("files/link"), Path.of("deep/large"));

        String label = "exported=" + UUID.randomUUID();
        write("Dockerfile", "FROM scratch\nCOPY files /\nLABEL " + label + "\n");
        Path out = folder.resolve("out");
        done("build", "-o", out.toString(), ".");
        assertThat(out.toFile().list()).containsExactlyInAnyOrder("deep", "empty", "link");
        assertThat(out.resolve("link")).isSymbolicLink().hasContent(large);
        done("build", "-o", "type=tar,dest=" + out + ".tar", ".");
        assertThat(Tool.run("tar", "tf", out + ".tar"))
                .isEqualTo("deep/\ndeep/large\nempty\nlink\n");
        assertThat(done("images", "-aq", "--filter=label=" + label)).isEmpty();
        String kept = done("build", "-q", ".").strip();
        assertThat(done("images", "-aq", "--filter=label=" + label)).hasLineCount(1);
        done("rmi", kept);
    }

    @Test
    void impossibleBuilds_sayWhy() throws Exception {
        write("Dockerfile", "FROM IMAGE\nRUN --mount=type=secret,id=key,required true\n");
        write("runs", "FROM scratch\nRUN --mount=type=ssh,required true\n");
        write("missing", "FROM scratch\nCOPY none /\n");
        String[][] cases = {
            {"build .", "line 2: RUN failed: secret key: not found"},
            {"build -f missing .", "stat none: file does not exist"},
            {"build -f none .", "Cannot locate specified Dockerfile: none"},
            {"build --check .", "--check are not supported"},
            {"build --platform linux/arm64 .", "linux/arm64"},
            {"build --platform linux/arm64 -f runs .", "FROM --platform=$BUILDPLATFORM"},
            {"build --platform linux/amd64,linux/arm64 .", "--push"},
            {"build --platform windows/amd64 .", "name one of Linux"},
            {"build -f runs .", "SSH agent default: not found"},
            {"build --build-arg SOURCE_DATE_EPOCH=today .", "expected seconds"},
            {"builder prune -f --filter parents=1", "expected until, id or type"}
        };
        for (String[] each : cases) {
            Queztl.Result result = docker("", each[0].split(" "));
            assertThat(result.status()).as(each[0]).isNotZero();
            assertThat(result.err()).contains(each[1]);
        }
    }
}
