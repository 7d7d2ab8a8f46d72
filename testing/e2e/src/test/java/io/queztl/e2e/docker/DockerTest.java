package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.base.QueztlVersion;
import io.queztl.e2e.support.Journey;
import io.queztl.e2e.support.LocalRegistry;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.TarAttributes;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Docker's command line, as it is, with the engine of the daemon. */
@Timeout(1800)
class DockerTest extends DockerFixture {
    /** What Docker 20.10 says, and what this engine does. */
    private static final Map<String, String> OTHER_WORDS =
            Map.of(
                    "Container ID is not running",
                    "container ID is not running",
                    "Cannot kill",
                    "cannot kill",
                    "You cannot remove a running container ID. Stop the container before attempting removal",
                    "cannot remove container \"/site\": container is running: stop the container before removing",
                    "web missing >/dev/null 2>&1\nstatus 126",
                    "web missing >/dev/null 2>&1\nstatus 127");

    @Test
    @Journey("the docker command line")
    void run_hasStreamsAndStatus() throws Exception {
        String script = "cat; echo \"$A in $PWD\"; echo wrong >&2; exit 3";
        Queztl.Result result =
                docker(
                        "typed\n", "run", "-i", "--rm", "-e", "A=b", "-w", "/tmp", image, "sh",
                        "-c", script);
        assertThat(result).isEqualTo(new Queztl.Result(3, "typed\nb in /tmp\n", "wrong\n"));
        assertThat(done("run", "-t", "--rm", image, "sh", "-c", "echo $TERM >/dev/tty"))
                .isEqualTo("xterm\r\n");
        assertThat(done("ps", "-aq")).isEmpty();
        assertThat(docker("", "ps", "--filter", "nonsense=1").err()).contains("nonsense");
    }

    /** Busybox's cat holds the lock of its output pipe while sendfile waits for the terminal. */
    @Test
    void execAndCopy_workBesideALockedOutputPipe_andWithDash() throws Exception {
        String script =
                "exec 3<>/dev/ptmx; (while usleep 20000; do echo line; done >&3 & sleep 1; kill $!; : >/idle) &"
                        + " cat <&3";
        String libraries = Path.of("/lib/x86_64-linux-gnu").toRealPath() + ":/host:ro";
        done("run", "-d", "--name", "locked", "-v", libraries, image, "sh", "-c", script);
        done("exec", "locked", "sh", "-c", "until [ -e /idle ]; do usleep 20000; done");
        assertThat(done("logs", "locked")).startsWith("line");

        done("cp", "-L", "/bin/dash", "locked:/dash");
        done(
                "exec",
                "locked",
                "sh",
                "-c",
                "mkdir -p /lib /lib64; ln -s /host /lib/x86_64-linux-gnu; ln -s /host/ld-linux-x86-64.so.2 /lib64;"
                        + " echo data >/file; ln -sf /dash /bin/sh");
        done("cp", "locked:/file", folder.resolve("copied").toString());
        assertThat(folder.resolve("copied")).hasContent("data\n");
        done("rm", "-f", "locked");
    }

    /** The answer to a request that the command line does not make. */
    private String get(String path) throws IOException {
        try (SocketChannel engine =
                SocketChannel.open(UnixDomainSocketAddress.of(file("docker-engine")))) {
            String request = "GET %s HTTP/1.1\r\nConnection: close\r\n\r\n".formatted(path);
            engine.write(StandardCharsets.US_ASCII.encode(request));
            return new String(
                    Channels.newInputStream(engine).readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    @Test
    void version_hasAComponentForQueztl() throws Exception {
        assertThat(done("version"))
                .containsPattern("Queztl:\\s+Version:\\s+\\Q" + QueztlVersion.TEXT);
    }

    @Test
    void images_byTheFilterOfOlderClients_areThoseOfThatName() throws Exception {
        assertThat(get("/v1.32/images/json?filter=" + image)).contains(image);
        assertThat(get("/v1.32/images/json?filter=missing")).endsWith("\r\n\r\n[]\n");
    }

    @Test
    @LongTest
    void testsThatHaveEnded_leaveNeitherImagesNorProjects() throws Exception {
        String session = "org.testcontainers.sessionId=" + UUID.randomUUID();
        String project = "com.docker.compose.project=shop";
        Path context = Files.createDirectory(folder.resolve("context"));
        Files.writeString(context.resolve("Dockerfile"), "FROM " + image + "\n");
        String built = done("build", "-q", "--label", session, context.toString()).strip();
        done("create", "-l", session, built, "true");
        done("create", "-l", project, image, "true");
        String other = done("create", image, "true");
        String ryuk = "testcontainers-ryuk-" + session.replaceFirst(".*=", "");
        done("create", "--name", ryuk, "testcontainers/ryuk");
        done("start", ryuk);
        int port = Integer.parseInt(done("port", ryuk, "8080").strip().replaceFirst(".*:", ""));
        try (Socket tests = new Socket(InetAddress.getLoopbackAddress(), port)) {
            String lines = "label=%s\nlabel=%s\n".formatted(session, project);
            tests.getOutputStream().write(lines.getBytes(StandardCharsets.US_ASCII));
            assertThat(tests.getInputStream().readNBytes(8)).asString().isEqualTo("ACK\nACK\n");
        }
        await("the end of Ryuk")
                .until(() -> done("inspect", "-f", "{{.State.Running}}", ryuk).contains("false"));
        done("rm", ryuk);
        assertThat(done("ps", "-aq", "--no-trunc")).isEqualTo(other);
        assertThat(done("images", "-q", "--no-trunc")).doesNotContain(built);
        assertThat(done("images", "-q", image)).isNotEmpty();
        done("rm", other.strip());
    }

    @Test
    @LongTest
    void everydayCommands_printWhatTheyDoWithDocker() throws Exception {
        Prerequisites.require(
                Files.exists(Tool.find("docker-compose")), "there is no docker-compose");
        Path client = Path.of(debiansClient());
        assumeTrue(
                Tool.run(client.toString(), "--version").contains(" 20.10."),
                "the words to compare with are those of Debian 12's client");
        Path here = Files.createDirectory(folder.resolve("everyday"));
        OwnFolders alone = new OwnFolders(here);
        ProcessBuilder builder = alone.builder("docker").directory(here.toFile());
        // No images but its own.
        builder.environment().put("XDG_CACHE_HOME", here.resolve("cache").toString());
        builder.environment().put("DOCKER_CONFIG", here.resolve("config").toString());
        builder.environment().merge("PATH", client.getParent() + ":", (old, first) -> first + old);
        try {
            builder.environment().put("DOCKER_HOST", Tool.run(builder).strip());
            Path script = Path.of("containers/everyday.sh").toAbsolutePath();
            String expected = Files.readString(script.resolveSibling("everyday.txt"));
            for (Map.Entry<String, String> each : OTHER_WORDS.entrySet()) {
                expected = expected.replace(each.getKey(), each.getValue());
            }
            assertThat(Tool.run(builder.command(script.toString()))).isEqualTo(expected);
        } finally {
            alone.stopAll();
        }
    }

    @Test
    @LongTest
    void everydayCommands_doWhatTheyDo() throws Exception {
        String loop = "trap 'echo bye; exit 7' TERM; echo up; while :; do sleep 0.1; done";
        Path page = Files.writeString(folder.resolve("page"), "hello\n");
        String[] create = {
            "create",
            "--name",
            "a",
            "-l",
            "k=v",
            "--health-cmd",
            "cat /tmp/in",
            "--health-interval",
            "500ms",
            "-v",
            page + ":/etc/page:ro",
            image,
            "sh",
            "-c",
            loop
        };
        String id = done(create).strip();
        done("cp", page.toString(), "a:/tmp/in");
        assertThat(done("start", "a")).isEqualTo("a\n");
        assertThat(done("exec", "-e", "X=1", "a", "sh", "-c", "cat /tmp/in; echo $X"))
                .isEqualTo("hello\n1\n");
        assertThat(done("exec", "a", "cat", "/etc/page")).isEqualTo("hello\n");
        assertThat(docker("", "exec", "a", "sh", "-c", "exit 5").status()).isEqualTo(5);
        assertThat(docker("more", "exec", "-i", "a", "cat").out()).isEqualTo("more");
        assertThat(done("ps", "-q", "--no-trunc", "--filter", "label=k=v")).isEqualTo(id + "\n");
        assertThat(done("ps", "-q", "--filter", "label=k=other")).isEmpty();
        await("health").until(() -> !done("ps", "-q", "--filter", "health=healthy").isEmpty());
        assertThat(done("ps", "--format", "{{.Status}}")).endsWith("(healthy)\n");
        assertThat(done("inspect", "-f", "{{(index .State.Health.Log 0).Output}}", "a"))
                .isEqualTo("hello\n\n");
        assertThat(done("top", "a")).contains("echo up").doesNotContain("queztl");
        done("pause", "a");
        assertThat(done("inspect", "-f", "{{.State.Status}}", "a")).isEqualTo("paused\n");
        done("unpause", "a");
        done("stop", "a");
        assertThat(done("inspect", "-f", "{{.State.ExitCode}}", "a")).isEqualTo("7\n");
        assertThat(done("logs", "a")).isEqualTo("up\nbye\n");
        assertThat(done("logs", "--tail", "1", "a")).isEqualTo("bye\n");
        done("update", "-m", "300m", "--cpus", "0.5", "--restart", "on-failure:2", "a");
        assertThat(done("inspect", "-f", "{{.HostConfig.Memory}}", "a")).isEqualTo("314572800\n");
        assertThat(own.done("inspect", "a")).contains("\"memoryBytes\" : 381681664");
        done("cp", "a:/tmp/in", folder.resolve("out").toString());
        assertThat(folder.resolve("out")).hasContent("hello\n");
        done("commit", "--change", "CMD [\"cat\", \"/tmp/in\"]", "a", "copy:1");
        done("rm", "a");
        assertThat(done("run", "--rm", "copy:1")).isEqualTo("hello\n");
        done("rmi", "copy:1");
        assertThat(docker("", "inspect", "a").err()).contains("No such object");
    }

    @Test
    @LongTest
    void update_ofAVmThatRunHasMade_keepsWhatItDoesNotName() throws Exception {
        own.done("run", "-d", "-c=2", "-m=256M", "--limit=disk=10M", "--name=a", image, "cat");
        assertThat(done("inspect", "-f", "{{.HostConfig.Memory}}", "a")).isEqualTo("268435456\n");
        done("stop", "-t", "0", "a");
        done("update", "-m", "300m", "a");
        assertThat(own.done("inspect", "a"))
                .contains(
                        "\"cpus\" : 2", "\"memoryBytes\" : 381681664", "\"diskBytes\" : 10485760");
        done("rm", "a");
    }

    @Test
    @LongTest
    void running_isRenamedComparedAndCopied() throws Exception {
        done("network", "create", "lab");
        String change = "echo new >/etc/new; echo more >>/etc/passwd; rm /bin/sh; exec sleep 1000";
        done(
                "run",
                "-d",
                "--name",
                "a",
                "--network",
                "lab",
                image,
                "/bin/busybox",
                "sh",
                "-c",
                change);
        done("run", "-d", "--name", "b", "--network", "lab", image, "sleep", "1000");
        await("the change")
                .until(() -> docker("", "exec", "a", "test", "-e", "/bin/sh").status() != 0);
        done("exec", "b", "ping", "-c", "1", "a");
        // The image has no ping: only programs of exec find the guest's tools.
        done("run", "--rm", "--net=lab", "--link=a:db", image, "/bin/busybox", "ping", "-c1", "db");
        assertThat(docker("", "exec", "b", "ping", "-c", "1", "db").status()).isOne();
        assertThat(docker("", "rename", "a", "b").status()).isOne();
        done("rename", "a", "c");
        assertThat(done("ps", "--format", "{{.Names}}")).isEqualTo("b\nc\n");
        done("exec", "b", "ping", "-c", "1", "c");
        assertThat(docker("", "exec", "b", "ping", "-c", "1", "a").status()).isOne();

        assertThat(done("diff", "c"))
                .isEqualTo("C /bin\nD /bin/sh\nC /etc\nA /etc/new\nC /etc/passwd\n");
        done("commit", "c", "copy:1");
        assertThat(done("run", "--rm", "copy:1", "/bin/busybox", "cat", "/etc/new"))
                .isEqualTo("new\n");
        String files = folder.resolve("all.tar").toString();
        done("export", "-o", files, "c");
        String command = "CMD [\"/bin/busybox\", \"cat\", \"/etc/new\"]";
        done("import", "--change", command, files, "again:1");
        assertThat(done("run", "--rm", "again:1")).isEqualTo("new\n");
        done("exec", "b", "true");
        done("rm", "-f", "b", "c");
        done("network", "rm", "lab");
        done("rmi", "copy:1", "again:1");
    }

    /** A client that is told another one sends its tests to strangers. */
    @Test
    @LongTest
    void addresses_areOfLoopbackOrOfOwnNetworks_andTheSocketIsPrivate() throws Exception {
        done("network", "create", "--subnet", "10.77.0.0/24", "lab");
        done("run", "-d", "--name=a", "-p=80", image, "sleep", "1000");
        done("run", "-d", "--name=b", "-p=80", "--net=lab", image, "sleep", "1000");
        String told =
                done("inspect", "a", "b")
                        + done("network", "inspect", "bridge", "lab")
                        + done("port", "a")
                        + done("ps")
                        + done("info", "--format", "{{json .}}");
        assertThat(
                        Pattern.compile("\\b\\d+(\\.\\d+){3}\\b")
                                .matcher(told)
                                .results()
                                .map(MatchResult::group))
                .contains("127.0.0.1", "10.77.0.1")
                .allMatch(
                        address -> address.matches("127\\..*|10\\.77\\.0\\..*|10\\.87\\.0\\.[02]"));
        for (String place : List.of("queztl", "queztl/docker-engine")) {
            assertThat(
                            PosixFilePermissions.toString(
                                    Files.getPosixFilePermissions(own.folder().resolve(place))))
                    .endsWith("------");
        }
        done("rm", "-f", "a", "b");
        done("network", "rm", "lab");
    }

    /** It is there at once, and goes on with its disk later. */
    @Test
    @LongTest
    void container_isAVmOfAPool() throws Exception {
        own.done("pool", "-m", "1G", "-n", "2", image);
        try (Stream<Path> files = Files.walk(file("pools"))) {
            List<Path> waiting = files.filter(file -> file.toString().endsWith(".sock")).toList();
            String script = "echo one >>/file; cat /file";
            assertThat(done("run", "--name", "pooled", image, "sh", "-c", script))
                    .isEqualTo("one\n");
            Queztl.Result read = docker("typed", "run", "-i", "--rm", image, "cat");
            assertThat(read.out()).as(read.toString()).isEqualTo("typed");
            assertThat(waiting).hasSize(2).noneMatch(Files::exists);
            own.done("pool", "rm", image);
            assertThat(done("start", "-a", "pooled")).isEqualTo("one\none\n");
            done("rm", "pooled");
        } finally {
            own.run("pool", "rm", image);
        }
    }

    /** An archive with a program that may listen on any port, whoever runs it. */
    private static void capable(Path archive) throws IOException {
        ByteBuffer value = ByteBuffer.allocate(20).order(ByteOrder.LITTLE_ENDIAN);
        value.putInt(0x2000001).putInt(1 << 10); // linux/capability.h
        Path program = Path.of("/bin/busybox");
        try (TarArchiveOutputStream tar = DiskFolder.archive(Files.newOutputStream(archive))) {
            TarAttributes.write(Map.of("security.capability", value.array()), tar);
            TarArchiveEntry entry = new TarArchiveEntry("cat");
            entry.setMode(0755);
            entry.setSize(Files.size(program));
            tar.putArchiveEntry(entry);
            Files.copy(program, tar);
            tar.closeArchiveEntry();
        }
    }

    @Test
    @LongTest
    void build_hasStages() throws Exception {
        Path context = Files.createDirectories(folder.resolve("context"));
        Files.writeString(context.resolve("file"), "from here\n");
        Files.writeString(
                context.resolve("Dockerfile"),
                """
                ARG BASE
                FROM $BASE AS first
                RUN cat /proc/sys/kernel/random/uuid >/made
                ADD capable /
                FROM $BASE
                ENV A="b c"
                HEALTHCHECK --interval=1s CMD test -e /made
                COPY --from=first /cat /data/
                COPY file /data/
                COPY --from=first /made /data/
                CMD cat /data/file /data/made; echo "$A"
                """);
        capable(context.resolve("capable"));
        String[] words = {
            "build", "-q", "-t", "built:1", "--build-arg", "BASE=" + image, context.toString()
        };
        String id = done(words);
        String first = done("run", "--rm", "built:1");
        assertThat(first).matches("from here\n[-0-9a-f]{36}\nb c\n");
        assertThat(done("run", "--rm", "-u", "7", "built:1", "/data/cat", "/proc/self/status"))
                .contains("CapEff:\t0000000000000400\n");
        String check = "touch /made; exec sleep 1000";
        own.done("run", "-d", "--name", "well", "built:1", "sh", "-c", check);
        await("health").until(() -> own.done("ps").contains("  healthy"));
        own.done("stop", "--force", "well");
        own.done("rm", "well");
        assertThat(done(words)).as("the same again").isEqualTo(id);
        Files.writeString(context.resolve("file"), "from there\n");
        assertThat(done(words)).isNotEqualTo(id);
        assertThat(done("run", "--rm", "built:1"))
                .as("only the file is another one")
                .isEqualTo(first.replace("here", "there"));
        assertThat(done("image", "ls", "-aq", "--filter", "reference=built:*")).hasLineCount(1);
        done("rmi", "built:1");
    }

    @Test
    @LongTest
    void build_fromScratch_needsOneProgramOnly() throws Exception {
        Path context = Files.createDirectories(folder.resolve("context"));
        Files.writeString(
                context.resolve("Dockerfile"),
                """
                ARG BASE
                FROM $BASE AS first
                FROM scratch
                WORKDIR /data
                COPY --from=first /bin/busybox /bin/echo
                ENTRYPOINT ["/bin/echo"]
                CMD ["alone"]
                """);
        done("build", "-t", "single:1", "--build-arg", "BASE=" + image, context.toString());
        assertThat(done("run", "--rm", "single:1")).isEqualTo("alone\n");
        assertThat(own.done("run", "single:1", "a", "word")).isEqualTo("a word\n");
        try (LocalRegistry target = LocalRegistry.start(folder)) {
            String name = target.host() + "/team/single:1";
            done("tag", "single:1", name);
            assertThat(done("push", name)).contains("Pushed").contains("1: digest: sha256:");
            assertThat(done("push", name)).contains("Layer already exists");
            Tool.run(
                    "skopeo",
                    "copy",
                    "--src-tls-verify=false",
                    "docker://" + name,
                    "dir:" + folder.resolve("copy"));
            done("rmi", "single:1", name);
            assertThat(done("run", "--rm", name, "pulled")).isEqualTo("pulled\n");
            done("rmi", name);
        }
    }
}
