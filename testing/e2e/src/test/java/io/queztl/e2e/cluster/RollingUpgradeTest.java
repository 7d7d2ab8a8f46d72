package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import io.queztl.api.CheckpointInfo;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.QueztlVersion;
import io.queztl.base.files.Home;
import io.queztl.base.process.ProcessText;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.PreviousRelease;
import io.queztl.e2e.support.ServedNodes;
import io.queztl.e2e.support.SharedImage;
import io.queztl.limits.Evidence;
import io.queztl.limits.Subnets;
import io.queztl.node.Nodes;
import io.queztl.store.backup.ScheduleBook;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Upgrades a cluster of the previous release. Each node runs Queztl through a link, so that an
 * upgrade takes the jars from under its processes, as a package manager does.
 */
@LongTest
class RollingUpgradeTest {
    private static final List<String> NODES = List.of("a", "b", "c");
    private static final String NEW = QueztlVersion.TEXT;

    private final Path folder = Evidence.newFolder();
    private final String subnet = Subnets.reserve();

    @AfterEach
    void removeNodes() {
        NODES.forEach(this::cutPower);
    }

    private OwnFolders on(String node) {
        List<String> launcher =
                new Launcher(folder.resolve(node + ".installed/queztl"), "off").command(List.of());
        launcher.add(1, "QUEZTL_CLUSTER_TIME_SCALE=" + ServedNodes.timeScale());
        return new OwnFolders(folder.resolve(node), launcher);
    }

    private Home home(String node) {
        return new Home(Map.copyOf(on(node).builder().environment()));
    }

    /** Runs a command whose first arguments have no spaces. */
    private String done(String node, String words, String... more) throws Exception {
        System.out.printf("%s on %s: queztl %s%n", Instant.now(), node, words);
        return on(node).done(
                        Stream.concat(Stream.of(words.split(" ", -1)), Stream.of(more))
                                .toArray(String[]::new));
    }

    private void install(String node, Path checkout) throws IOException {
        Files.move(
                Files.createSymbolicLink(folder.resolve("link"), checkout),
                folder.resolve(node + ".installed"),
                StandardCopyOption.ATOMIC_MOVE);
    }

    private List<ProcessHandle> processes(String node) {
        String own = folder.resolve(node).toString();
        return ProcessHandle.allProcesses()
                .filter(each -> own.equals(ProcessText.environment(each).get("XDG_RUNTIME_DIR")))
                .toList();
    }

    /** A daemon and its link start each other again. */
    private void cutPower(String node) {
        await("the end of the processes of " + node)
                .until(() -> {
                    List<ProcessHandle> left = processes(node);
                    left.forEach(ProcessHandle::destroyForcibly);
                    return left.isEmpty();
                });
    }

    /** Does what docs/use/cluster.md says. */
    private void upgrade(String node) throws Exception {
        install(node, Launcher.ROOT);
        assertThat(done(node, "ps")).as("a new command and the old daemon").contains("counter");
        for (ProcessHandle each : processes(node)) {
            if (ProcessText.commandLine(each).contains("daemon")) {
                each.destroy();
                await("the end of the daemon").until(() -> ProcessText.environment(each).isEmpty());
            }
        }
        done(node, "cluster status");
    }

    /** Waits until a node shows these versions of a, b and c. */
    private void awaitVersions(String node, String... versions) throws Exception {
        StringBuilder json = new StringBuilder("(?s).*\"quorum\": ?true");
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < versions.length; i++) {
            json.append(
                    ".*\"reachable\": ?true[^}]*\"version\": ?\"\\Q%s\\E\"".formatted(versions[i]));
            text.append("\n%s .* ready +\\Q%s\\E  .*".formatted(NODES.get(i), versions[i]));
        }
        await("the versions " + List.of(versions))
                .until(() -> done(node, "cluster status --json").matches(json + ".*"));
        assertThat(done(node, "cluster status")).containsPattern(text.toString());
    }

    private boolean runs(String node, String vm) {
        return VmStore.of(home(node)).find(vm) instanceof StoredVm stored
                && FailingCluster.hasStarted(stored);
    }

    /** Restores a snapshot of the guest with this boot id. Returns the node that ran it. */
    private String restore(String snapshot, String boot) throws Exception {
        done("a", "restore -d --name copy " + snapshot);
        assertThat(done("a", "exec copy cat /proc/sys/kernel/random/boot_id")).isEqualTo(boot);
        String node = NODES.stream().filter(each -> runs(each, "copy")).findFirst().orElseThrow();
        done("a", "rm -f copy");
        return node;
    }

    /** Has the VM "db" fail over from one node to another, with what it has just written. */
    private void failOver(String from, String to) throws Exception {
        done(from, "exec db sh -c", "echo " + from + " >/written; busybox sync");
        Instant written = Instant.now();
        done(from, "cluster label " + to + " db");
        await("a checkpoint")
                .until(() ->
                        Nodes.of(home(from)).get("db").checkpoint() instanceof CheckpointInfo last
                                && last.nodes().contains(to)
                                && Instant.parse(last.taken()).isAfter(written));
        done(from, "cluster label " + from + " --rm db");
        cutPower(from);
        await("the failover to " + to).until(() -> runs(to, "db"));
        assertThat(done(to, "exec db busybox cat /written")).isEqualTo(from + "\n");
    }

    @Test
    void nodeByNode_showsBothVersions_andVmsRunMigrateFailOverAndRestoreBetweenThem()
            throws Exception {
        Path previous = PreviousRelease.checkout();
        String old = PreviousRelease.version();
        for (String node : NODES) {
            Files.createDirectory(folder.resolve(node));
            install(node, previous);
            String self =
                    "--name %s --address %s%d".formatted(node, subnet, NODES.indexOf(node) + 1);
            if (node.equals("a")) {
                done(node, "cluster init " + self);
            } else {
                done(node, "cluster join " + self, done("a", "cluster token").strip());
            }
        }
        // Only the previous release stores an image in a format that it can read.
        HttpServer registry = ExampleImages.serve(Path.of("/bin/busybox"));
        String image = "127.0.0.1:%d/example:1".formatted(registry.getAddress().getPort());
        try {
            done("b", "image pull " + image);
        } finally {
            registry.stop(0);
        }
        done("a", "network create lab");
        done("a", "cluster label b db");
        done(
                "a",
                "run -d --name counter --node a -m 128M --network lab --exec",
                ServedNodes.COUNTER.replace("0.2", "2"));
        done(
                "b",
                "run -d --name db --ha --node-label db -m 128M --network lab "
                        + image
                        + " busybox sleep 100000");
        // The nodes share this cache, and must get the VM's files from each other.
        assertThat(SharedImage.store().remove(ImageReference.parse(image))).isTrue();
        String boot = done("a", "exec counter cat /proc/sys/kernel/random/boot_id");
        done("a", "snapshot counter old");
        done(
                "b",
                "backup schedule counter --name first --every 1h --to "
                        + folder.resolve("backups"));

        upgrade("a");
        awaitVersions("a", NEW, old, old);
        awaitVersions("b", NEW, old, old);
        done("b", "exec counter ping -c 1 -W 120 db");
        done(
                "a",
                "backup schedule --cluster --name mixed --every 1h --to "
                        + folder.resolve("backups"));
        assertThat(done("c", "backup schedule")).contains("first", "mixed");
        assertThat(on("a").run("run", "--nodes", "2", "-m", "256M", "--exec", "true").err())
                .contains("'b' has Queztl " + old, "finish the upgrade");

        // The old process under the new daemon, then new to old, and old to new.
        done("a", "migrate counter");
        done("a", "snapshot counter new");
        assertThat(restore("old", boot)).isEqualTo("a");
        done("a", "cluster drain a");
        assertThat(runs("a", "counter")).isFalse();
        done("a", "cluster drain --undo a");
        done("b", "migrate counter a");

        assertThat(restore("new", boot)).as("where the drain has moved it").isIn("b", "c");

        failOver("b", "a");
        install("b", Launcher.ROOT);
        awaitVersions("b", NEW, NEW, old);
        done("a", "migrate counter b");
        failOver("a", "c");
        awaitVersions("a", NEW, NEW, old);

        upgrade("c");
        awaitVersions("c", NEW, NEW, NEW);
        await("the schedules in the cluster's state")
                .until(() -> ScheduleBook.read(home("b")).source() != null);
        done("c", "backup schedule --off --name mixed");
        assertThat(done("b", "backup schedule")).contains("first").doesNotContain("mixed");
        assertThat(done("a", "exec db busybox cat /written")).isEqualTo("a\n");
        await("the remedy for the old process")
                .until(() -> done("c", "inspect db").contains("run 'queztl migrate db'"));
        done("c", "migrate db");
        await("synchronous flushes")
                .until(() ->
                        Nodes.of(home("c")).get("db").checkpoint() instanceof CheckpointInfo last
                                && last.synchronous());
        done("c", "exec counter ping -c 1 -W 120 db");
        assertThat(done("c", "exec counter cat /proc/sys/kernel/random/boot_id")).isEqualTo(boot);
        assertThat(ServedNodes.count(done("c", "logs counter"))).isPositive();
    }
}
