package io.queztl.e2e.docker;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.AtOnce;
import io.queztl.e2e.support.LocalRegistry;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.WhenChanged;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Ready snapshots and checkpoints, through Docker's client. */
class ReadySnapshotTest extends DockerFixture {
    private static final String READY = "-l io.queztl.ready=true ";
    private static final String MAC = "cat /sys/class/net/eth0/address";
    private static final String RANDOM = "cat /proc/sys/kernel/random/uuid";

    /** Prints a token that tells its starts apart, and serves it. */
    private static final String SERVER =
            RANDOM + " >/data/index.html; cat /data/index.html; echo up >&2; httpd -f -h /data";

    /** Runs the client with arguments that have no spaces, and further ones. */
    private String line(String words, String... more) throws Exception {
        return done(Stream.concat(Stream.of(words.split(" +")), Stream.of(more))
                        .toArray(String[]::new))
                .strip();
    }

    private String run(String options, String script) throws Exception {
        return line("run -d " + options, image, "sh", "-c", script);
    }

    private String exec(String container, String script) throws Exception {
        return line("exec", container, "sh", "-c", script);
    }

    private String reason(String container) throws Exception {
        return line("inspect -f {{.ReadySnapshot.Reason}}", container);
    }

    private String snapshot(String container) throws Exception {
        assertThat(reason(container)).isEmpty();
        return line("inspect -f {{.ReadySnapshot.Id}}", container);
    }

    /** Runs parts of a test at once, since a twin spends most of its time in proving to be idle. */
    private static void together(AtOnce.Work... parts) throws Exception {
        AtOnce.run(parts.length, parts.length, number -> parts[number].run(number));
    }

    private String page(String container) throws Exception {
        try (InputStream in =
                URI.create("http://" + line("port", container, "80")).toURL().openStream()) {
            return new String(in.readAllBytes(), UTF_8).strip();
        }
    }

    @Test
    @WhenChanged({"docker.saved", "runner.start", "store.snapshot"})
    void copies_shareTheirStartAndNothingLater() throws Exception {
        String first = run(READY + "-v /data -p 80", SERVER);
        String token = page(first);
        String key = snapshot(first);
        exec(first, "echo private >/data/index.html; touch /private");

        line("network create other");
        String socket = own.done("docker", "--ready").strip();
        long before = Instant.now().getEpochSecond();
        List<Future<String>> starts = new ArrayList<>();
        try (ExecutorService clients = Executors.newVirtualThreadPerTaskExecutor()) {
            for (int i = 0; i < 3; i++) {
                String words =
                        "-H %s run -d -v /data -p 80 --network other -l session=%d --name copy%2$d"
                                .formatted(socket, i);
                starts.add(clients.submit(() -> line(words, image, "sh", "-c", SERVER)));
            }
        }
        Set<String> random = new HashSet<>();
        Set<String> macs = new HashSet<>(Set.of(exec(first, MAC)));
        for (Future<String> start : starts) {
            String copy = start.get();
            assertThat(snapshot(copy)).isEqualTo(key);
            assertThat(page(copy)).isEqualTo(token);
            assertThat(docker("", "logs", copy))
                    .isEqualTo(new Queztl.Result(0, token + "\n", "up\n"));
            assertThat(random.add(exec(copy, RANDOM))).isTrue();
            assertThat(macs.add(exec(copy, MAC))).isTrue();
            assertThat(Long.parseLong(exec(copy, "busybox date +%s")))
                    .isGreaterThanOrEqualTo(before);
            String address = line("inspect -f {{.NetworkSettings.Networks.other.IPAddress}}", copy);
            String name = copy.substring(0, 12);
            assertThat(
                            exec(
                                    copy,
                                    "echo $HOSTNAME $(uname -n); cat /etc/hosts; ip addr; ls /; uname -n >/data/index.html"))
                    .contains(name + " " + name, address + "\t" + name, "inet " + address + "/")
                    .doesNotContain("private", "10.0.2.15");
        }
        assertThat(starts.get(1).get()).startsWith(exec("copy0", "wget -qO- http://copy1"));
        assertThat(line("ps -aq")).hasLineCount(4);
        line("rm -fv copy0 copy1 copy2");

        // The first copy still reads the other files.
        Files.writeString(file("ready/" + key + "/volume0"), "damaged");
        String fresh = run(READY + "-v /data -p 80", SERVER);
        assertThat(snapshot(fresh)).isEqualTo(key);
        assertThat(page(fresh)).isNotEqualTo(token);

        assertThat(line("system df -v")).contains("ready-snapshot");
        assertThat(own.done("prune", "-f", "ready")).contains(key.substring(0, 12));
        assertThat(page(first)).isEqualTo("private");
        line("restart", first);
        assertThat(exec(first, "ls /")).contains("private");
        assertThat(reason(first)).isEqualTo("it has run before");
    }

    @Test
    void pushedSnapshot_servesAHostThatHasNone_unlessItAsksForMoreOfTheHost() throws Exception {
        try (LocalRegistry registry = LocalRegistry.start(folder)) {
            String name = registry.host() + "/server:1";
            line("tag", image, name);
            line("push", name);
            image = name;
            String push = READY + "-l io.queztl.ready.push=true -v /data -p 80";
            String auto = "-l io.queztl.ready=auto -v /data -p 80 --cpu-shares 512";
            String first = run(push, SERVER);
            String token = page(first);
            String key = snapshot(first);
            own.done("prune", "-f", "ready");

            String fetched = run(READY + "-v /data -p 80", SERVER);
            assertThat(page(fetched)).isEqualTo(token);
            assertThat(line("logs", fetched)).isEqualTo(token);
            assertThat(exec(fetched, "cat /etc/resolv.conf; ls /bin"))
                    .isEqualTo(exec(first, "cat /etc/resolv.conf; ls /bin"));
            assertThat(snapshot(run(auto, SERVER))).isEqualTo(key);

            Path manifest = file("ready/" + key + "/snapshot.json");
            String share =
                    "{\"kind\":\"share\",\"folder\":\"%s\",\"tag\":\"host\"},".formatted(folder);
            String hostile =
                    Files.readString(manifest)
                            .replace("{\"kind\":\"agent\"", share + "{\"kind\":\"agent\"")
                            .replaceFirst(",\"crc32c\":\\d+", "");
            Files.delete(manifest);
            Files.writeString(manifest, hostile);
            Files.delete(file("ready/" + key + "/fetched"));
            run(push, SERVER);
            own.done("prune", "-f", "ready");
            assertThat(page(run(READY + "-v /data -p 80", SERVER))).isNotEqualTo(token);
            assertThat(file("ready/" + key + "/fetched")).doesNotExist();
        }
    }

    @Test
    void auto_startsAtOnce_andLeavesASnapshotForLaterContainers() throws Exception {
        String auto = "-l io.queztl.ready=auto -v /data -p 80";
        String script = "true auto; " + SERVER;
        String first = run(auto, script);
        assertThat(reason(first)).isEqualTo("its snapshot is still being made");
        line("rm -fv", first);
        assertThat(snapshot(run(READY + "-v /data -p 80", script))).isNotEmpty();
    }

    @Test
    @WhenChanged({"docker.saved", "runner.start", "store.snapshot"})
    void pageAndHealthCheck_areAwaited() throws Exception {
        String late = "httpd -h /data; sleep 3; echo late >/data/index.html; echo done; sleep 1000";
        together(
                _ -> {
                    String web = run("-l io.queztl.ready=http:80/ -v /data -p 80", late);
                    assertThat(page(web)).isEqualTo("late");
                    assertThat(snapshot(web)).isNotEmpty();
                },
                _ -> {
                    String checked =
                            line(
                                    "run -d -v /data --health-interval 1h " + READY,
                                    "--health-cmd=cat /data/index.html",
                                    image,
                                    "sh",
                                    "-c",
                                    late);
                    assertThat(line("logs", checked)).isEqualTo("done");
                    await("health")
                            .until(() ->
                                    line("inspect -f {{.State.Health.Status}}", checked)
                                            .equals("healthy"));
                });
    }

    /** Returns what a container has read at its start, and its token. */
    private String inputs(String variable, String copied) throws Exception {
        String reader =
                line(
                        "create -l io.queztl.ready=log:- -e V=%s -v %s/bound:/bound:ro"
                                .formatted(variable, folder),
                        "ready-inputs",
                        "sh",
                        "-c",
                        "echo $V $(cat /bound/file /copied /built) $(" + RANDOM + "); sleep 1000");
        Path file = Files.createDirectory(folder.resolve(reader)).resolve("copied");
        line("cp", Files.writeString(file, copied).toString(), reader + ":/");
        line("start", reader);
        assertThat(snapshot(reader)).isNotEmpty();
        String log = line("logs", reader);
        line("rm -f", reader);
        return log;
    }

    private void build(String content) throws Exception {
        Path context = Files.createDirectories(folder.resolve("context"));
        Files.writeString(context.resolve("built"), content);
        Files.writeString(context.resolve("Dockerfile"), "FROM " + image + "\nCOPY built /\n");
        line("build -q -t ready-inputs " + context);
    }

    @Test
    @WhenChanged({"docker.saved", "runner.start", "store.snapshot"})
    void changedInput_neverGetsAStaleSnapshot() throws Exception {
        Path bound =
                Files.writeString(
                        Files.createDirectory(folder.resolve("bound")).resolve("file"), "a");
        build("a");
        assertThat(inputs("a", "a")).startsWith("a aaa ").isEqualTo(inputs("a", "a"));
        together(
                _ -> assertThat(inputs("b", "a")).startsWith("b aaa "),
                _ -> assertThat(inputs("a", "b")).startsWith("a aba "));
        FileTime time = Files.getLastModifiedTime(bound);
        Files.setLastModifiedTime(Files.writeString(bound, "b"), time);
        assertThat(inputs("a", "a")).startsWith("a baa ");
        line("rmi ready-inputs");
        build("b");
        assertThat(inputs("a", "a")).startsWith("a bab ");
    }

    @Test
    @WhenChanged({"docker.saved", "runner.start", "store.snapshot"})
    void unsuitableContainer_startsAsUsualAndSaysWhy() throws Exception {
        Path data = Files.createDirectory(folder.resolve("data"));
        assertThat(reason(run(READY + "-v " + data + ":/data", SERVER)))
                .isEqualTo("it has a writable bind at /data");
        assertThat(reason(run(READY + "-v named:/data", SERVER)))
                .contains("named or shared volume");
        together(
                _ -> {
                    String job = run(READY, "exit 3");
                    assertThat(line("wait", job)).isEqualTo("3");
                    assertThat(reason(job)).contains("exited with status 3");
                },
                _ -> {
                    line("network create --internal both");
                    assertThat(
                                    reason(
                                            run(
                                                    READY + "--network both --name peer",
                                                    "httpd -f -p $(busybox hostname -i):80")))
                            .contains("binds port 80 to its own address");
                    assertThat(reason(run(READY + "--network both", "wget http://peer; httpd -f")))
                            .startsWith("it contacts peer");
                });
        assertThat(
                        docker(
                                        "",
                                        "run",
                                        "-l=io.queztl.ready=true",
                                        "-l=io.queztl.ready.push=true",
                                        "-v=named:/data",
                                        image)
                                .err())
                .contains("cannot push the ready snapshot", "named or shared volume");
        assertThat(docker("", "create", "-l", "io.queztl.ready=soon", image).err())
                .contains("invalid label io.queztl.ready=soon");
    }

    @Test
    @WhenChanged({"docker.saved", "runner.start", "store.snapshot"})
    void serverThatKnowsItsTwin_startsAsUsualWhereOthersCouldAsk() throws Exception {
        line("network create peers");
        String inFile = "uname -n >/data/index.html; exec httpd -f -h /data";
        String inMemory = "own=$(busybox hostname -i); httpd; while :; do sleep 1000; done";
        together(
                _ -> {
                    assertThat(snapshot(run(READY + "-v /data", inFile))).isNotEmpty();
                    String named = run(READY + "-v /data --network peers", inFile);
                    assertThat(reason(named)).contains("host name in its volume at /data");
                    assertThat(
                                    snapshot(
                                            run(
                                                    READY
                                                            + "-l io.queztl.ready.announces=false -v /data --network peers",
                                                    inFile)))
                            .isNotEmpty();
                },
                _ -> assertThat(reason(run(READY, inMemory))).contains("address in its memory"));
    }

    @Test
    void checkpoint_returnsMemoryDiskAndAnonymousVolumes() throws Exception {
        String write = "for f in /dev/shm/f /f /data/f /named/f; do echo -n %s >$f; done";
        String read = "cat /dev/shm/f /f /data/f /named/f";
        String options = "-v /data -v named:/named -p 80 --name ";
        String elsewhere = " --checkpoint-dir " + folder.resolve("saved");
        run(options + "web", SERVER);
        exec("web", "until wget -qO- http://127.0.0.1; do sleep 0.1; done; " + write.formatted(1));
        String token = page("web");
        line("checkpoint create --leave-running web one");
        assertThat(docker("", "checkpoint", "create", "web", "one").err())
                .contains("already exists");
        exec("web", write.formatted(2));
        line("checkpoint create web two" + elsewhere);
        assertThat(line("ps -q")).isEmpty();
        assertThat(line("checkpoint ls web")).contains("one").doesNotContain("two");

        line("start --checkpoint one web");
        assertThat(exec("web", read)).isEqualTo("1112");
        assertThat(line("logs web")).isEqualTo(page("web")).isEqualTo(token);
        line("checkpoint rm web one");

        line("create " + options + "second", image, "sh", "-c", SERVER);
        assertThat(docker("", "start", "--checkpoint", "one", "second").err())
                .contains("does not exist");
        line("start --checkpoint two second" + elsewhere);
        assertThat(exec("second", read)).isEqualTo("2222");
        assertThat(page("second")).isEqualTo(token);
    }
}
