package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A cluster's life on three {@link SeparateHosts}, with each command given on each of them. */
@LongTest
class ClusterAcrossHostsTest {
    private static final List<Integer> HOSTS = List.of(1, 2, 3);

    /** Returns the host after another, in a ring. */
    private static int next(int host) {
        return host % 3 + 1;
    }

    @Test
    void ordinaryUser_buildsUsesRestartsAndTakesApartACluster() throws Exception {
        try (SeparateHosts hosts = new SeparateHosts()) {
            hosts.setUp();
            checkAddresses(hosts);
            for (int host : HOSTS) {
                init(hosts, host);
                if (host != 3) {
                    hosts.on(host).done("cluster", "leave");
                }
            }
            join(hosts, 1, 3);
            join(hosts, 2, 1);

            // Each VM is started from one host, on the next, and used from the third.
            for (int host : HOSTS) {
                hosts.on(host)
                        .done(
                                "run",
                                "-d",
                                "--name=vm" + host,
                                "--node=n" + next(host),
                                "--agent",
                                "-m",
                                "128M");
                hosts.on(next(next(host)))
                        .done("exec", "vm" + host, "sh", "-c", "echo " + host + " >/tmp/mark");
            }
            for (int host : HOSTS) {
                hosts.on(host).done("migrate", "vm" + host, "n" + next(next(host)));
                assertThat(hosts.on(next(host)).done("ps"))
                        .containsPattern("vm%d .*\\bn%d\\b".formatted(host, next(next(host))));
                for (ProcessHandle process : hosts.processes(host)) {
                    assertRunsAsTheUser(process);
                }
            }
            checkVms(hosts, 1);

            for (int host : HOSTS) {
                restartDaemon(hosts, host);
                checkVms(hosts, host);
            }

            for (int host : HOSTS) {
                int removed = next(host);
                hosts.on(host).done("cluster", "drain", "n" + removed);
                hosts.on(host).done("cluster", "leave", "n" + removed);
                assertThat(hosts.on(host).done("cluster", "status")).hasLineCount(3);
                checkVms(hosts, host);
                awaitExit(hosts.on(removed), 12, "cluster", "status");
                assertThat(hosts.on(removed).done("ps", "-a", "-q")).isEmpty();
                join(hosts, removed, host);
            }
            checkVms(hosts, 2);
        }
    }

    /** Without an address a node listens on loopback, where other hosts cannot join. */
    private static void checkAddresses(SeparateHosts hosts) throws Exception {
        Queztl.Result local = hosts.on(1).run("cluster", "init", "--name=n1");
        assertThat(local.out()).as(local.err()).contains("listens on 127.0.0.1:7450");
        assertThat(local.err()).contains("only nodes on this host", "queztl cluster address");
        String token = hosts.on(1).done("cluster", "token").strip();
        hosts.on(2)
                .refused(
                        2,
                        "listens on loopback",
                        "cluster",
                        "join",
                        token,
                        "--address",
                        SeparateHosts.address(2));
        hosts.on(1).done("cluster", "leave");
        hosts.on(1)
                .refused(
                        4,
                        "cannot listen on 192.0.2.2",
                        "cluster",
                        "init",
                        "--address",
                        SeparateHosts.address(2));
    }

    private static void init(SeparateHosts hosts, int host) throws Exception {
        hosts.on(host)
                .done(
                        "cluster",
                        "init",
                        "--name=n" + host,
                        "--address",
                        SeparateHosts.address(host));
    }

    private static void join(SeparateHosts hosts, int host, int member) throws Exception {
        String token = hosts.on(member).done("cluster", "token").strip();
        hosts.on(host).refused(2, "add --address", "cluster", "join", token);
        hosts.on(host)
                .done(
                        "cluster",
                        "join",
                        token,
                        "--name=n" + host,
                        "--address",
                        SeparateHosts.address(host));
    }

    /** The marks are in the guests' memory, so a VM that has rebooted lacks its own. */
    private static void checkVms(SeparateHosts hosts, int from) throws Exception {
        for (int vm : HOSTS) {
            assertThat(hosts.on(from).done("exec", "vm" + vm, "cat", "/tmp/mark"))
                    .isEqualTo(vm + "\n");
        }
    }

    private static void assertRunsAsTheUser(ProcessHandle process) throws Exception {
        try {
            assertThat(Files.readString(Path.of("/proc/" + process.pid(), "status")))
                    .contains(
                            "\nUid:\t" + SeparateHosts.USER + "\t", "\nCapEff:\t0000000000000000");
        } catch (IOException e) {
            assertThat(process.isAlive())
                    .as("the source of a migration, which has exited")
                    .isFalse();
        }
    }

    private static void restartDaemon(SeparateHosts hosts, int host) throws Exception {
        List<ProcessHandle> old = hosts.daemons(host);
        assertThat(old).hasSize(1);
        old.getFirst().destroy();
        await("the daemon's exit").until(() -> !hosts.daemons(host).contains(old.getFirst()));
        hosts.on(next(host)).done("cluster", "token");
        assertThat(hosts.on(host).done("cluster", "status")).doesNotContain("unreachable");
        hosts.on(host).done("cluster", "token");
    }

    private static void awaitExit(OwnFolders node, int status, String... command) throws Exception {
        await("exit status " + status).until(() -> node.run(command).status() == status);
    }
}
