package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.CheckpointInfo;
import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.api.control.Operation;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Tool;
import io.queztl.node.DaemonClient;
import io.queztl.node.LocalNode;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmRun;
import io.queztl.store.vm.VmStore;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Three nodes that a test may freeze and kill, and an image for VMs that fail over. */
final class FailingCluster implements AutoCloseable {
    final TestCluster nodes;
    final String image;
    private final Map<Integer, List<ProcessHandle>> frozen = new HashMap<>();

    /** Leases have their real length, unless the environment stretches them. */
    FailingCluster() throws Exception {
        nodes = TestCluster.start(3, Map.of("QUEZTL_CLUSTER_TIME_SCALE", timeScale()));
        image = CountingVm.storeImage(nodes.home(1));
        api(1).cluster().configure("checkpoint-interval", "1");
    }

    static String timeScale() {
        return System.getenv().getOrDefault("QUEZTL_CLUSTER_TIME_SCALE", "1");
    }

    /** Sends a signal to processes, some of which may have ended. */
    static void signal(String signal, List<ProcessHandle> processes) throws Exception {
        String pids =
                processes.stream().map(each -> "" + each.pid()).collect(Collectors.joining(" "));
        Tool.run("sh", "-c", "kill -%s %s 2>/dev/null; true".formatted(signal, pids));
    }

    /**
     * Returns whether the guest of a folder is running, unlike a process that waits for a lease.
     */
    static boolean hasStarted(StoredVm vm) {
        return vm.isHere()
                && vm.run() instanceof VmRun run
                && run.ended() == null
                && ProcessHandle.of(run.pid())
                        .filter(process -> VmLock.isOpenIn(process, vm))
                        .isPresent();
    }

    OwnFolders on(int node) {
        return nodes.node(node);
    }

    Node api(int node) {
        return nodes.api(node);
    }

    /** Starts, from node 1, a VM that echoes on port 7. */
    void run(String name, int node, String... options) throws Exception {
        List<String> line =
                new ArrayList<>(
                        List.of(
                                "run",
                                "-d",
                                "-m",
                                "128M",
                                "--name",
                                name,
                                "--node",
                                "node" + node));
        line.addAll(List.of(options));
        line.addAll(List.of(image, "busybox", "nc", "-ll", "-p", "7", "-e", "busybox", "cat"));
        on(1).done(line.toArray(String[]::new));
    }

    /** Returns a node's folder of a VM, or null. */
    @Nullable StoredVm stored(int node, String name) {
        return VmStore.of(nodes.home(node)).find(name);
    }

    /** Returns the process of a node's VM. */
    ProcessHandle runner(int node, String name) {
        return ProcessHandle.of(Objects.requireNonNull(info(node, name).pid())).orElseThrow();
    }

    /** Returns what a node says about a VM, without starting a command. */
    VmInfo info(int node, String name) {
        return api(node).get(name);
    }

    /** Runs a script in a VM of a node. */
    String shell(int node, String name, String script) throws Exception {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        int status =
                new LocalNode(nodes.home(node))
                        .exec(name, Operation.Exec.script(script), null, out, out);
        String text = out.toString(StandardCharsets.UTF_8);
        assertThat(status).as(text).isZero();
        return text;
    }

    /** Waits until two other nodes have all that a VM has written so far. */
    void awaitCheckpoint(int node, String name) throws Exception {
        Instant now = Instant.now();
        await("a checkpoint of " + name)
                .until(() ->
                        info(node, name).checkpoint() instanceof CheckpointInfo last
                                && last.nodes().size() == 2
                                && Instant.parse(last.taken()).isAfter(now));
    }

    /** Leaves a VM's further writes to its journals alone. */
    void endCheckpoints(int node, String name) throws Exception {
        api(node).cluster().configure("checkpoint-interval", "3600");
        await("the end of the checkpoints")
                .until(() ->
                        info(node, name).checkpoint() instanceof CheckpointInfo last
                                && Objects.requireNonNull(last.ageSeconds()) >= 2);
    }

    /** Waits until a VM has started on one of some nodes, and returns that. */
    int awaitRunning(String name, int... among) throws Exception {
        IntPredicate runs = node -> stored(node, name) instanceof StoredVm vm && hasStarted(vm);
        await("the start of " + name).until(() -> IntStream.of(among).anyMatch(runs));
        return IntStream.of(among).filter(runs).findFirst().orElseThrow();
    }

    /** Stops all processes of a node, as if its host hung. */
    void freeze(int node) throws Exception {
        frozen.put(node, nodes.processes(node, "--module-path"));
        signal("STOP", Objects.requireNonNull(frozen.get(node)));
    }

    void thaw(int node) throws Exception {
        signal("CONT", Objects.requireNonNull(frozen.remove(node)));
    }

    /**
     * Kills all processes of a node, as if its host had lost power. The next command revives it.
     */
    void kill(int node) throws Exception {
        freeze(node);
        signal("KILL", Objects.requireNonNull(frozen.remove(node)));
        // Otherwise heal() would not restart it, and the next call would, without the launcher.
        await("the end of node " + node)
                .until(() ->
                        nodes.processes(node, "--module-path").isEmpty()
                                && !new DaemonClient(nodes.home(node)).isRunning());
    }

    /** Waits until a node has set a VM aside. */
    void awaitAside(int node, String name) throws Exception {
        await("the old copy of " + name)
                .until(() ->
                        stored(node, name) == null
                                && AsideStore.of(nodes.home(node)).list().stream()
                                        .anyMatch(copy ->
                                                copy.origin() != null
                                                        && copy.origin().name().equals(name)));
    }

    /** Lets frozen nodes continue, starts the missing daemons, and waits until all answer. */
    void heal() throws Exception {
        for (int node : List.copyOf(frozen.keySet())) {
            thaw(node);
        }
        for (int node = 1; node <= 3; node++) {
            if (nodes.processes(node, "daemon").isEmpty()) {
                on(node).done("cluster", "status");
            }
        }
        for (int node = 1; node <= 3; node++) {
            Node api = api(node);
            await("node %d to reach the others".formatted(node))
                    .until(() ->
                            api.cluster().status() instanceof ClusterStatus status
                                    && status.quorum()
                                    && status.nodes().stream().allMatch(NodeInfo::reachable));
        }
    }

    @Override
    public void close() {

        nodes.close();
    }
}
