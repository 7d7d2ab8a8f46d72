package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.LocalRegistry;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * What pipelines ask of a builder: caches that cross runners, other platforms, and their outputs.
 */
@Timeout(900)
class BuildPipelineTest extends BuildxFixture {
    private static final String ID = "{{.Id}}";

    /** Each run of a RUN writes other files, so the same id shows that none has run. */
    private static final String TWO_STAGES =
            """
            FROM IMAGE AS compile
            RUN cat /proc/sys/kernel/random/uuid >/program
            FROM IMAGE
            COPY --from=compile /program /program
            RUN cat /proc/sys/kernel/random/uuid >/dependencies
            COPY main /main
            ENV A=1
            """;

    private static final String CROSS =
            """
            FROM --platform=$BUILDPLATFORM scratch AS compile
            ARG TARGETARCH
            COPY <<END /program
            for $TARGETARCH
            END
            FROM scratch
            COPY --from=compile /program /
            """;

    /** Sends SSH_AGENTC_REQUEST_IDENTITIES. */
    private static final String ASK_AGENT =
            """
            #include <stdio.h>
            #include <stdlib.h>
            #include <string.h>
            #include <sys/socket.h>
            #include <sys/un.h>
            int main(void) {
                struct sockaddr_un agent = {AF_UNIX};
                char reply[9];
                int s = socket(AF_UNIX, SOCK_STREAM, 0);
                strcpy(agent.sun_path, getenv("SSH_AUTH_SOCK"));
                if (connect(s, (void *)&agent, sizeof agent) || send(s, "\\0\\0\\0\\1\\13", 5, 0) != 5
                        || recv(s, reply, 9, MSG_WAITALL) != 9)
                    return perror("agent"), 1;
                printf("%d keys at %s\\n", reply[8], agent.sun_path);
            }
            """;

    private void forget(String name) throws Exception {
        done("rmi", name);
        done("builder", "prune", "-af");
    }

    private String skopeo(String line) throws Exception {
        Prerequisites.require(Files.exists(Tool.find("skopeo")), "skopeo is not installed");
        return Tool.run(builder().command(("skopeo " + line).split(" "))).strip();
    }

    @Test
    void cacheFrom_onAnEmptyStore_runsNoStep() throws Exception {
        write("Dockerfile", TWO_STAGES);
        write("main", "one");
        try (LocalRegistry registry = LocalRegistry.start(folder)) {
            String app = registry.host() + "/app:1";
            String remote = "type=registry,ref=" + registry.host() + "/app:cache";
            assertThat(
                            progress(
                                    "build --push -t %s --cache-to=type=inline --cache-to=%s,mode=max --cache-to=type=local,dest=../cache ."
                                            .formatted(app, remote)))
                    .doesNotContain("not applied");
            String id = inspect(app, ID);
            String program = saved(app).facts.get("/program");
            for (String source : List.of(app, "type=local,src=../cache", remote)) {
                forget(app);
                progress("build -t %s --cache-from=%s .".formatted(app, source));
                assertThat(inspect(app, ID)).as(source).isEqualTo(id);
            }

            // Only mode=max has the steps of the first stage.
            progress("build -t first:1 --target=compile --cache-from=%s .".formatted(remote));
            assertThat(saved("first:1").facts).containsEntry("/program", program);
            done("rmi", "first:1");

            List<String> layers = List.of(inspect(app, "{{join .RootFS.Layers \" \"}}").split(" "));
            write("main", "two");
            done("builder", "prune", "-af");
            Tool.run(classic("build", "-t", "next:1", "--cache-from", app, context.toString()));
            assertThat(inspect("next:1", "{{join .RootFS.Layers \" \"}}").split(" "))
                    .hasSameSizeAs(layers)
                    .containsSequence(layers.subList(0, layers.size() - 1))
                    .doesNotContain(layers.getLast());
            done("rmi", app, "next:1");
        }
    }

    @Test
    void damagedCache_isLeftOut() throws Exception {
        write("Dockerfile", "FROM scratch\nCOPY main /main\n");
        write("main", UUID.randomUUID().toString());
        progress("build -t whole:1 --cache-to=type=local,dest=../cache .");
        Map<String, String> facts = saved("whole:1").facts;
        forget("whole:1");
        try (Stream<Path> blobs = Files.list(folder.resolve("cache/blobs/sha256"))) {
            for (Path blob : blobs.toList()) {
                byte[] bytes = Files.readAllBytes(blob);
                if (bytes[0] != '{') {
                    bytes[bytes.length / 2] ^= 1;
                    Files.delete(blob);
                    Files.write(blob, bytes);
                }
            }
        }
        assertThat(
                        progress(
                                "build -t whole:1 --cache-from=type=local,src=../cache --cache-from="
                                        + image
                                        + " ."))
                .contains("is damaged", "has no steps");
        assertThat(saved("whole:1").facts).isEqualTo(facts);
        done("rmi", "whole:1");
    }

    @Test
    void createdBuilder_pushesAnIndex_andLoadsOnRequest() throws Exception {
        write("Dockerfile", CROSS);
        progress("buildx create --name ci --use --bootstrap --driver docker-container");
        try (LocalRegistry registry = LocalRegistry.start(folder)) {
            String both = registry.host() + "/cross:1";
            progress(
                    "buildx build --platform linux/amd64,linux/arm64 --annotation index:a=b --push -t "
                            + both
                            + " .");
            assertThat(done("images", "-q", both)).isEmpty();
            assertThat(skopeo("inspect --raw --tls-verify=false docker://" + both))
                    .contains("\"a\":\"b\"");
            assertThat(
                            skopeo(
                                    "--override-arch arm64 inspect --tls-verify=false -f {{.Architecture}} docker://"
                                            + both))
                    .isEqualTo("arm64");

            // The index as a base: each platform gets its own image.
            write("derived", "FROM " + both + "\nCOPY derived /\n");
            progress(
                    "buildx build -f derived --platform linux/amd64,linux/arm64 -o ../files -o type=oci,dest=../oci.tar .");
            assertThat(folder.resolve("files/linux_arm64/program")).hasContent("for arm64");
            assertThat(folder.resolve("files/linux_amd64/program")).hasContent("for amd64");
            skopeo("copy --all oci-archive:../oci.tar oci:../copied");

            progress("buildx build --platform linux/arm64 --load -t loaded:1 .");
            assertThat(inspect("loaded:1", "{{.Architecture}}")).isEqualTo("arm64");
            done("rmi", "loaded:1");
        } finally {
            progress("buildx rm ci");
        }
        assertThat(done("ps", "-aq")).isEmpty();
    }

    @Test
    void sourceDateEpoch_givesTheSameImageAgain() throws Exception {
        write("Dockerfile", "FROM IMAGE\nWORKDIR /new\nCOPY main deep/er/\n");
        Path main = write("main", "one");
        String build =
                "build --no-cache --build-arg SOURCE_DATE_EPOCH=1700000000 -o type=image,name=dated:1%s .";
        progress(build.formatted(""));
        String id = inspect("dated:1", ID);
        assertThat(inspect("dated:1", "{{.Created}}")).isEqualTo("2023-11-14T22:13:20Z");
        Instant second = Instant.now().plusSeconds(1);
        await("another second").until(() -> Instant.now().isAfter(second));
        progress(build.formatted(""));
        assertThat(inspect("dated:1", ID)).isEqualTo(id);
        Map<String, String> facts = saved("dated:1").facts;
        done("rmi", "dated:1");

        progress(build.formatted(",rewrite-timestamp=true"));
        id = inspect("dated:1", ID);
        Files.setLastModifiedTime(main, FileTime.from(second));
        progress(build.formatted(",rewrite-timestamp=true"));
        assertThat(inspect("dated:1", ID)).isEqualTo(id);
        assertThat(saved("dated:1").facts).isEqualTo(facts);
        done("rmi", "dated:1");
    }

    @Test
    void prune_keepsWhatIsRecent_orFits() throws Exception {
        write("Dockerfile", "FROM scratch\nARG NAME\nCOPY $NAME /\n");
        done("builder", "prune", "-af");
        String build = "build -o type=cacheonly --build-arg NAME=%s .";
        for (String name : List.of("old", "new")) {
            write(name, name.repeat(1 << 20));
            progress(build.formatted(name));
        }
        done("image", "prune", "-f");
        done("builder", "prune", "-f", "--filter=until=1h");
        Tool.run(classic("builder", "prune", "-f", "--keep-storage=100mb"));
        assertThat(progress(build.formatted("old"))).contains("CACHED");
        done("builder", "prune", "-f", "--max-used-space=5mb");
        assertThat(progress(build.formatted("old"))).containsPattern("COPY .*\n#\\d+ CACHED");
        assertThat(progress(build.formatted("new"))).doesNotContainPattern("COPY .*\n#\\d+ CACHED");
    }

    @Test
    void version2_withoutASession_sendsBuildKitsProgress() throws Exception {
        write("Dockerfile", "FROM scratch\nCOPY --chmod=600 Dockerfile /\n");
        write("wrong", "FROM scratch\nCOPY none /\n");
        String request =
                "tar -c . | curl -sS --unix-socket \"${DOCKER_HOST#unix://}\" --data-binary @- 'http://localhost/build?version=2&%s'";
        assertThat(Tool.run(builder().command("sh", "-c", request.formatted("t=traced:1"))))
                .contains("moby.buildkit.trace", "moby.image.id", inspect("traced:1", ID));
        assertThat(Tool.run(builder().command("sh", "-c", request.formatted("dockerfile=wrong"))))
                .contains("errorDetail", "stat none");
        done("rmi", "traced:1");
    }

    @Test
    void step_reachesTheClientsSshAgent_andTheHost() throws Exception {
        Prerequisites.require(Files.exists(Tool.find("ssh-keygen")), "ssh-keygen is not installed");
        Tool.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", folder + "/key");
        Tool.run(
                builder()
                        .command(
                                "cc",
                                "-static",
                                "-o",
                                "ask",
                                "-xc",
                                write("ask.c", ASK_AGENT).toString()));
        try (LocalRegistry server = LocalRegistry.start(folder)) {
            write(
                    "Dockerfile",
                    """
                    FROM IMAGE
                    USER 7
                    RUN --mount=type=ssh,uid=7 --mount=type=ssh,id=absent --mount=target=/in \\
                        /in/ask && busybox wget -O - http://packages:%s/v2/ && echo
                    """
                            .formatted(server.host().replaceFirst(".*:", "")));
            assertThat(
                            progress(
                                    "build --no-cache -t agent:1 --ssh default=../key --add-host packages:host-gateway ."))
                    .contains("1 keys at /run/buildkit/ssh_agent.0", " {}");
        }
        assertThat(inspect("agent:1", "{{.RootFS.Layers}}"))
                .isEqualTo(inspect(image, "{{.RootFS.Layers}}"));
        done("rmi", "agent:1");
    }

    @Test
    @LongTest
    void manyLayers_becomeAsManyAsDockerTakes_orOne() throws Exception {
        StringBuilder text = new StringBuilder("FROM scratch\n");
        IntStream.range(0, 130).forEach(i -> text.append("COPY main /").append(i).append('\n'));
        write("Dockerfile", text.toString());
        write("main", "one");
        progress("build -t many:1 .");
        assertThat(inspect("many:1", "{{len .RootFS.Layers}}")).isEqualTo("125");
        Tool.run(classic("build", "--squash", "-t", "many:2", context.toString()));
        assertThat(inspect("many:2", "{{len .RootFS.Layers}}")).isEqualTo("1");
        assertThat(saved("many:1").facts).containsKeys("/0", "/124", "/129");
        assertThat(saved("many:2").facts).containsAllEntriesOf(saved("many:1").facts);
        done("rmi", "many:1", "many:2");
    }
}
