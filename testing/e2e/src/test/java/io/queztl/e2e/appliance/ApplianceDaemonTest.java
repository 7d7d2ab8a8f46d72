package io.queztl.e2e.appliance;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.QueztlVersion;
import io.queztl.e2e.daemon.Laptop;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Loopback;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.ServedNodes;
import io.queztl.e2e.support.Tool;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The daemon's part of an appliance, on this host. {@link ApplianceImageTest} boots the real
 * system.
 */
class ApplianceDaemonTest {
    private static final String FIXTURE_TOKEN =
            "a7c7c1c539adeeffa53a392ebe17385c4c76c63605a7d687b03bedac4c36a2a5";

    private static final String DATE = "20261230.120000";
    private static final String BROKEN = "1000010000.20270131.090000";
    private static final String WORKING = "1000005000.20270131.100000";

    @TempDir Path folder = Path.of("");

    private final String subnet = Loopback.subnet();
    private final List<FakeSystem> systems = new ArrayList<>();

    /** A real daemon on a system that reboots at once, and on which {@link #BROKEN} fails. */
    private final class FakeSystem {
        final Path root = folder.resolve("" + systems.size());
        final String host = subnet + (systems.size() + 1);
        final ServerSocketChannel socket = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
        final Process daemon;
        private String version = DATE;
        private String next = "";
        private int boots;

        /** Starts one with a seed, or else with the data that is in its folder. */
        FakeSystem(@Nullable String seed) throws IOException {
            Files.createDirectories(root.resolve("run/queztl"));
            if (seed != null) {
                Files.writeString(
                        Files.createDirectories(root.resolve("var/lib/queztl-appliance"))
                                .resolve("seed.conf"),
                        seed + "\ncluster-address = " + host);
            }
            socket.bind(
                    UnixDomainSocketAddress.of(
                            Files.createDirectories(root.resolve("run/queztl-appliance"))
                                    .resolve("system")));
            ProcessBuilder builder =
                    new OwnFolders(root).builder("daemon", "--tls", "--listen", host + ":7440");
            builder.environment()
                    .putAll(
                            Map.of(
                                    "XDG_DATA_HOME",
                                    root + "/var/lib/queztl/data",
                                    "QUEZTL_APPLIANCE",
                                    root.toString(),
                                    "QUEZTL_CLUSTER_TIME_SCALE",
                                    ServedNodes.timeScale()));
            daemon =
                    builder.redirectErrorStream(true)
                            .redirectOutput(root.resolve("log").toFile())
                            .start();
            systems.add(this);
            Thread.startVirtualThread(this::serve);
        }

        private void serve() {
            while (socket.isOpen()) {
                try (SocketChannel client = socket.accept()) {
                    BufferedReader in =
                            new BufferedReader(Channels.newReader(client, StandardCharsets.UTF_8));
                    switch (in.readLine()) {
                        case "update" -> next = in.lines().toList().get(1).split(" ", 2)[0];
                        case "reboot" -> {
                            version = next.equals(BROKEN) ? version : next;
                            boots++;
                        }
                        default -> {}
                    }
                    client.write(
                            StandardCharsets.UTF_8.encode(
                                    "version=%s\nboot=%d\nok\n".formatted(version, boots)));
                } catch (IOException e) {
                    return; // the test has ended
                }
            }
        }

        String await(String pattern) throws Exception {
            return Texts.await(daemon, root.resolve("run/queztl/status"), pattern);
        }

        String add(String remote, String token) throws Exception {
            return "remote add %s %s:7440 --token %s --fingerprint %s"
                    .formatted(remote, host, token, await("Fingerprint: +(\\w+)"));
        }
    }

    @AfterEach
    void stop() throws IOException {
        for (FakeSystem system : systems) {
            system.socket.close();
            OwnFolders.endProcesses(system.root);
        }
    }

    private String update(String version, String name) throws IOException {
        return Files.writeString(
                        folder.resolve("update"),
                        "queztl-update 1\n%s id 1 sum 1 sum %s\n".formatted(version, name)
                                + " ".repeat(300_000))
                .toString();
    }

    @Test
    void codeLogsInOnce_seedsFormACluster_andAnUpdateStopsAtTheFirstFailure() throws Exception {
        Laptop laptop = new Laptop(folder);
        String cluster =
                "cluster-peers = %s1 %<s2\ncluster-secret = the-secret-of-this-tests-cluster\n"
                        .formatted(subnet);
        FakeSystem first = new FakeSystem(cluster + "name = a");
        first.await("State: +joining the cluster: the peer .* does not answer");
        String code = first.await("Login code: +(\\S+)");
        laptop.refused(16, "wrong or used", first.add("a", "AAAA-AAAA-AAAA-AAAA"));
        laptop.done(first.add("a", code.toLowerCase(Locale.ROOT)));
        laptop.refused(16, "wrong or used", first.add("again", code));

        FakeSystem second = new FakeSystem(cluster + "name = b\nadmin-token = " + Machine.TOKEN);
        for (FakeSystem each : systems) {
            assertThat(each.await("(?s).*State: +ready")).doesNotContain("Login code");
        }
        laptop.done(second.add("b", Machine.TOKEN));
        for (String remote : List.of("a", "b")) {
            Awaitility.await("the first heartbeats")
                    .until(() ->
                            !laptop.done("--remote " + remote + " cluster status")
                                    .contains("unreachable"));
        }

        Queztl.Result failed =
                laptop.run("--remote=a appliance update " + update(BROKEN, "0.10.0-late"), "");
        assertThat(failed.err())
                .contains(
                        "b: draining",
                        "node 'b': version 0.10.0-late did not become ready, so " + DATE)
                .doesNotContain("a: rebooting");
        assertThat(failed.status()).isEqualTo(12);
        assertThat(
                        new OwnFolders(folder)
                                .done(
                                        "--remote=a",
                                        "appliance",
                                        "update",
                                        update(WORKING, "0.5.0-new")))
                .isEqualTo("b runs version 0.5.0-new\na runs version 0.5.0-new\n");
        String operator = laptop.done("--remote=b token create o --role=operator");
        laptop.done(second.add("o", operator));
        assertThat(laptop.done("--remote=o appliance status"))
                .containsPattern(
                        "(?m)^a +\\Q%s-20270131.100000\\E +- +ready".formatted(QueztlVersion.TEXT));
        assertThat(laptop.done("--remote=o appliance status --json"))
                .as("what a client compares with its update")
                .containsPattern("\"version\": ?\"" + WORKING);
        laptop.refused(16, "needs the role admin", "--remote=o appliance reboot a");
        laptop.refused(16, "needs the role admin", "--remote=o appliance df");
    }

    /** An appliance wrote the fixture, after its seed's token had been replaced and revoked. */
    @Test
    void dataOfVersion1_opens_andIsMaintainedThroughANodeThatJoinsByToken() throws Exception {
        Tool.run(
                "tar",
                "-C",
                Files.createDirectory(folder.resolve("0")).toString(),
                "--no-same-owner",
                "-xf",
                Launcher.ROOT + "/testing/e2e/fixtures/appliance-1/data.tar.gz");
        Laptop laptop = new Laptop(folder);
        FakeSystem old = new FakeSystem(null);
        assertThat(old.await("(?s).*State: +ready"))
                .contains("8da1c24e2e65a9a0dbb168d92da9a4bc")
                .doesNotContain("Login code");
        laptop.refused(16, "token", old.add("old", Machine.TOKEN));
        laptop.done(old.add("old", FIXTURE_TOKEN));
        assertThat(laptop.done("--remote=old appliance status")).contains("rack1");

        laptop.done("--remote=old cluster init --name=rack1 --address=" + old.host);
        FakeSystem joined =
                new FakeSystem(
                        "name = rack2\nadmin-token = %s\ncluster-token = %s"
                                .formatted(
                                        Machine.TOKEN + "2",
                                        laptop.done("--remote=old cluster token")));
        joined.await("State: +ready");
        laptop.done(joined.add("new", Machine.TOKEN + "2"));
        assertThat(
                        new OwnFolders(folder)
                                .run(
                                        "--remote=new",
                                        "appliance",
                                        "prune",
                                        "--node=rack1",
                                        "volumes")
                                .status())
                .as("without -f")
                .isNotZero();
        assertThat(laptop.done("--remote=new appliance prune --node=rack1 -f volumes"))
                .isEqualTo("volumes notes");

        Path report = folder.resolve("report.tar.gz");
        assertThat(laptop.done("--remote=new appliance doctor --node=rack1 --report=" + report))
                .isEqualTo(report.toString());
        assertThat(Tool.run("tar", "-xzOf", report.toString(), "queztl-report/cluster.txt"))
                .containsPattern("self\" : \"rack1");
    }
}
