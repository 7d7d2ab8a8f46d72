package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.Node;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.base.files.DemoNode;
import io.queztl.base.files.Home;
import io.queztl.base.process.ProcessText;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.limits.Evidence;
import io.queztl.limits.Stacks;
import io.queztl.node.DemoCluster;
import io.queztl.node.Nodes;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.VmStore;
import io.queztl.testkit.TestCeph;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.awaitility.Awaitility;

/**
 * The nodes of {@code queztl cluster demo}, in a folder of a test's own. Nodes are counted from 1.
 */
public final class TestCluster implements AutoCloseable {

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
        return startIn(Evidence.newFolder(), size, more);
    }

    /** Starts a cluster in a folder of the caller's, whose path must be short, for sockets. */
    public static TestCluster startIn(Path folder, int size, Map<String, String> more)
            throws Exception {
        Map<String, String> variables = new TreeMap<>();
        variables.put(
                "QUEZTL_CLUSTER_TIME_SCALE",
                System.getenv().getOrDefault("QUEZTL_CLUSTER_TIME_SCALE", "5"));
        variables.put(
                "QUEZTL_FAILPOINTS",
                Files.createDirectories(folder.resolve("checkpoints")).toString());
        TestCluster cluster = new TestCluster(folder, size, variables).with(more);
        try {
            // Only daemons get these: with them, no command could run in the test's JVM.
            OwnFolders first = cluster.with(cluster.cephVariables()).with(more).node(1);
            assertThat(first.done("cluster", "demo", "-n", Integer.toString(size)))
                    .isEqualTo("export QUEZTL_DEMO_NODE=node1\n");
            return cluster;
        } catch (Exception | AssertionError e) {
            cluster.close();
            throw e;
        }
    }

    /** Returns the same cluster, with further variables for its commands. */
    TestCluster with(Map<String, String> more) {
        Map<String, String> all = new TreeMap<>(variables);
        all.putAll(more);
        return new TestCluster(folder, size, all);
    }

    /** Returns where the daemons expect a {@link TestCeph}, if a test starts one. */
    Path cephFolder() {
        return folder.resolve("ceph");
    }

    private Map<String, String> cephVariables() {
        return Map.of(
                "CEPH_CONF", cephFolder() + "/ceph.conf", "CEPH_ARGS", "--id " + TestCeph.USER);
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

    /**
     * Calls a node from this JVM. Its daemon must be running, and VMs must be started by commands,
     * so that their runners have the launcher's options.
     */
    public Node api(int number) {
        return Nodes.of(home(number));
    }

    /** Migrates a VM to a node, without a command. */
    public void migrate(String vm, int target) throws IOException, InterruptedException {
        Evidence.note("migrating %s to node %d".formatted(vm, target));
        api(target)
                .migrations()
                .migrate(vm, DemoCluster.name(target), MigrationOptions.DEFAULT, _ -> {});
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
        return processesIn(folder)
                .filter(each ->
                        DemoCluster.name(number)
                                .equals(ProcessText.environment(each).get(DemoNode.VARIABLE)))
                .filter(each ->
                        ProcessText.commandLine(each).stream()
                                .anyMatch(word -> word.endsWith(argument)))
                .toList();
    }

    /**
     * Kills a node's daemon. The next command on that node starts another, and so does its link
     * process.
     */
    public void killDaemon(int number) {
        List<ProcessHandle> daemons = processes(number, "daemon");
        daemons.forEach(ProcessHandle::destroyForcibly);
        Awaitility.await("the daemon's exit")
                .until(() ->
                        daemons.stream().allMatch(each -> ProcessText.environment(each).isEmpty()));
    }

    /** Waits for a condition. */
    public void await(String what, Callable<Boolean> condition) {
        Awaitility.await(what).until(condition);
    }

    /** Adds the daemons' stacks to the evidence. */
    void noteStacks() {
        for (int i = 1; i <= size; i++) {
            processes(i, "daemon").forEach(each -> Evidence.note(Stacks.of(each)));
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

    /** Ends the processes. The nodes' files stay, as evidence. */
    @Override
    public void close() {
        endProcesses(folder);
    }

    /** Ends the processes of the nodes in a folder, whose daemon and link restart each other. */
    static void endProcesses(Path folder) {
        Awaitility.await("the end of the nodes")
                .until(() -> {
                    List<ProcessHandle> left = processesIn(folder).toList();
                    left.forEach(ProcessHandle::destroyForcibly);
                    return left.isEmpty();
                });
    }

    private static Stream<ProcessHandle> processesIn(Path folder) {
        return ProcessHandle.allProcesses()
                .filter(each ->
                        folder.toString()
                                .equals(ProcessText.environment(each).get("XDG_RUNTIME_DIR")));
    }
}
