package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.HostUsage;
import io.queztl.api.Node;
import io.queztl.api.VmDefinition;
import io.queztl.api.cluster.ClusterService;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.node.DaemonClient;
import io.queztl.node.DemoCluster;
import io.queztl.store.cluster.MemberFile;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;

/** Ten daemons with a thousand stopped VMs. Prints memory and latencies. */
@LongTest
class ClusterScaleTest {
    private static final int NODES = Integer.getInteger("queztl.test.nodes", 10);
    private static final int VMS = Integer.getInteger("queztl.test.vms", 1000);
    private static final Duration IDLE = Duration.ofSeconds(20);

    @Test
    void manyNodesAndVms_areListedFromAnyNode() throws Exception {
        try (TestCluster cluster = TestCluster.start(NODES)) {
            long begun = System.nanoTime();
            for (int i = 0; i < VMS; i++) {
                int node = i % NODES + 1;
                VmSpec spec =
                        VmSpec.builder(
                                        new Guest.Stock(
                                                "true", new Guest.Linux(null, false, false, false)))
                                .name("vm" + i)
                                .build();
                daemon(cluster, node, Node.class)
                        .create(VmDefinition.of(spec).withNode(DemoCluster.name(node)));
            }
            System.out.printf(
                    "%d nodes, %d VMs: created in %d s%n",
                    NODES, VMS, Duration.ofNanos(System.nanoTime() - begun).toSeconds());

            List<NodeInfo> nodes =
                    Objects.requireNonNull(daemon(cluster, 1, ClusterService.class).status())
                            .nodes();
            assertThat(nodes).hasSize(NODES).allMatch(NodeInfo::reachable);
            for (String role : nodes.stream().map(NodeInfo::role).distinct().toList()) {
                NodeInfo node =
                        nodes.stream()
                                .filter(each -> each.role().equals(role))
                                .findFirst()
                                .orElseThrow();
                ClusterService service = daemon(cluster, number(node), ClusterService.class);
                time("a commit on a " + role, 100, () -> service.token(Duration.ofMillis(1)));
            }
            time(
                    "queztl ps -a",
                    5,
                    () -> assertThat(cluster.node(NODES).done("ps", "-a")).hasLineCount(VMS + 1));
            time(
                    "queztl ps",
                    5,
                    () -> assertThat(cluster.node(NODES).done("ps", "-q")).isEqualTo(""));
            printUsage(cluster, nodes);
            assertThat(MemberFile.folder(cluster.home(NODES)).resolve("state.json"))
                    .content()
                    .contains("\"vm0\"", "\"vm%d\"".formatted(VMS - 1));
            System.out.printf(
                    "state.json: %d KiB%n",
                    Files.size(MemberFile.folder(cluster.home(NODES)).resolve("state.json")) >> 10);
        }
    }

    private static <T> T daemon(TestCluster cluster, int node, Class<T> service) {
        return new DaemonClient(cluster.home(node)).service(service);
    }

    private static int number(NodeInfo node) {
        return Integer.parseInt(node.name().replace("node", ""));
    }

    private static void time(String what, int times, Callable<?> action) throws Exception {
        double[] millis = new double[times];
        for (int i = 0; i < times; i++) {
            long begun = System.nanoTime();
            action.call();
            millis[i] = (System.nanoTime() - begun) / 1e6;
        }
        Arrays.sort(millis);
        System.out.printf(
                "%s: median %.1f ms, longest %.1f ms of %d%n",
                what, millis[times / 2], millis[times - 1], times);
    }

    private static void printUsage(TestCluster cluster, List<NodeInfo> nodes) throws Exception {
        long[] pids = new long[nodes.size()];
        double[] before = new double[nodes.size()];
        for (int i = 0; i < pids.length; i++) {
            pids[i] = cluster.processes(number(nodes.get(i)), "daemon").getFirst().pid();
            before[i] = HostUsage.of(pids[i]).cpuSeconds();
        }
        Thread.sleep(IDLE);
        for (int i = 0; i < pids.length; i++) {
            HostUsage usage = HostUsage.of(pids[i]);
            System.out.printf(
                    "%s (%s): %d MiB resident, %.1f %% of a CPU when idle%n",
                    nodes.get(i).name(),
                    nodes.get(i).role(),
                    usage.residentBytes() >> 20,
                    (usage.cpuSeconds() - before[i]) * 100 / IDLE.toSeconds());
        }
    }
}
