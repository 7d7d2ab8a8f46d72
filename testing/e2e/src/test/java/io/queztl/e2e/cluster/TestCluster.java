package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.DemoNode;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.process.ProcessText;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.limits.Stacks;
import io.queztl.node.DemoCluster;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Callable;

/**
 * The nodes of {@code queztl cluster demo}, in a folder of a test's own. Nodes are counted from 1.
 */
public final class TestCluster implements AutoCloseable {
    private static final Duration PATIENCE =
            Duration.ofSeconds(Integer.getInteger("queztl.test.patience", 300));

    private final Path folder;
    private final int size;
    private final Map<String, String> variables;

    private TestCluster(Path folder, int size, Map<String, String> variables) {
        this.folder = folder;
        this.size = size;
        this.variables = variables;
    }

    /** Starts a cluster whose time limits suit a busy host. */
    public static TestCluster start(int size) throws Exception {
        return start(size, Map.of());
    }

    /** Starts a cluster whose processes have further variables. */
    public static TestCluster start(int size, Map<String, String> more) throws Exception {
        // Short, because the paths of sockets are limited.
        Path folder = Files.createTempDirectory(Path.of("/tmp"), "qc");
        Map<String, String> variables = new TreeMap<>();
        variables.put(
                "QUEZTL_CLUSTER_TIME_SCALE",
                System.getenv().getOrDefault("QUEZTL_CLUSTER_TIME_SCALE", "5"));
        variables.put(
                "QUEZTL_FAILPOINTS",
                Files.createDirectory(folder.resolve("checkpoints")).toString());
        variables.putAll(more);
        TestCluster cluster = new TestCluster(folder, size, variables);
        boolean started = false;
        try {
            assertThat(cluster.node(1).done("cluster", "demo", "-n", Integer.toString(size)))
                    .isEqualTo("export QUEZTL_DEMO_NODE=node1\n");
            started = true;
            return cluster;
        } finally {
            if (!started) {
                OwnFolders.endProcesses(folder);
                FileTrees.deleteQuietly(folder);
            }
        }
    }

    public int size() {
        return size;
    }

    /** Runs commands on a node. */
    public OwnFolders node(int number) {
        List<String> launcher =
                new ArrayList<>(
                        List.of(
                                "/usr/bin/env",
                                DemoNode.VARIABLE + "=" + DemoCluster.name(number)));
        variables.forEach((name, value) -> launcher.add(name + "=" + value));
        launcher.addAll(Queztl.command());
        return new OwnFolders(folder, launcher);
    }

    /** Returns a node's Home, for its folders and for calls from this JVM. */
    public Home home(int number) {
        Map<String, String> environment = new HashMap<>(System.getenv());
        environment.putAll(variables);
        environment.put("XDG_RUNTIME_DIR", folder.toString());
        environment.put("XDG_DATA_HOME", folder.toString());
        return DemoNode.home(new Home(environment), DemoCluster.name(number));
    }

    /** Returns a node's loopback address. */
    String host(int number) {
        return Objects.requireNonNull(MemberFile.read(home(number))).address().host();
    }

    /** Returns the folder of {@code Failpoints}, which all nodes share. */
    public Path checkpoints() {
        return folder.resolve("checkpoints");
    }

    /**
     * Returns a node's processes that have an argument with this ending: {@code daemon}, or a main
     * class.
     */
    public List<ProcessHandle> processes(int number, String argument) {
        return ProcessHandle.allProcesses()
                .filter(each -> {
                    Map<String, String> environment = ProcessText.environment(each);
                    return folder.toString().equals(environment.get("XDG_RUNTIME_DIR"))
                            && DemoCluster.name(number).equals(environment.get(DemoNode.VARIABLE))
                            && ProcessText.commandLine(each).stream()
                                    .anyMatch(word -> word.endsWith(argument));
                })
                .toList();
    }

    /**
     * Kills a node's daemon. The next command on that node starts another, and so does its link
     * process.
     */
    public void killDaemon(int number) throws Exception {
        List<ProcessHandle> daemons = processes(number, "daemon");
        daemons.forEach(ProcessHandle::destroyForcibly);
        await(
                "the daemon's exit",
                () -> daemons.stream().allMatch(each -> ProcessText.environment(each).isEmpty()));
    }

    /** Waits for a condition; a failure shows the daemons' stacks and the ends of their logs. */
    public void await(String what, Callable<Boolean> condition) throws Exception {
        long end = System.nanoTime() + PATIENCE.toNanos();
        while (!condition.call()) {
            if (System.nanoTime() - end > 0) {
                for (int i = 1; i <= size; i++) {
                    processes(i, "daemon").forEach(each -> System.out.print(Stacks.of(each)));
                }
                throw new AssertionError("timed out waiting for " + what + "\n" + logs());
            }
            Thread.sleep(200);
        }
    }

    /** Returns the last lines of each daemon's log. */
    public String logs() throws IOException {
        StringBuilder text = new StringBuilder();
        for (int i = 1; i <= size; i++) {
            Path log = VmStore.of(home(i)).logs().resolve("daemon.log");
            List<String> lines =
                    Files.exists(log)
                            ? Files.readAllLines(log, StandardCharsets.ISO_8859_1)
                            : List.of();
            for (String line : lines.subList(Math.max(0, lines.size() - 30), lines.size())) {
                text.append(DemoCluster.name(i)).append(": ").append(line).append('\n');
            }
        }
        return text.toString();
    }

    /**
     * Removes the cluster with {@code cluster demo --down}, which must leave no process and no
     * folder.
     */
    @Override
    public void close() {
        try {
            node(1).done("cluster", "demo", "--down");
            assertThat(folder.resolve("queztl/demo")).doesNotExist();
            for (int i = 1; i <= size; i++) {
                assertThat(processes(i, "--module-path")).isEmpty();
            }
        } catch (Exception e) {
            throw new IllegalStateException(e);
        } finally {
            OwnFolders.endProcesses(folder);
            FileTrees.deleteQuietly(folder);
        }
    }
}
