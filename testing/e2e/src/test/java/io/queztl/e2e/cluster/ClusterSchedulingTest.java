package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.api.Node;
import io.queztl.api.cluster.ClusterService;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.node.DaemonClient;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Labels, settings, refusals, rebalancing and reasons, through the launcher. */
class ClusterSchedulingTest extends ClusterFixture {
    private String image = "";

    private String[] run(String name, String... options) {
        List<String> words =
                new ArrayList<>(
                        List.of(
                                "run",
                                "-d",
                                "-m",
                                "128M",
                                "--name",
                                name,
                                "--node-label",
                                "zone=a"));
        words.addAll(List.of(options));
        words.addAll(List.of(image, "sleep", "9999"));
        return words.toArray(String[]::new);
    }

    @Test
    void vmsFollowLabels_andRebalancingMovesOnlyTheOneThatItMay() throws Exception {
        image = CountingVm.storeImage(cluster().home(1));
        ClusterService service = new DaemonClient(cluster().home(1)).service(ClusterService.class);
        Node vms = new DaemonClient(cluster().home(1)).service(Node.class);
        node(1).done("cluster", "label", "node2", "zone=a");
        node(1).done(run("free"));
        node(1).done(run("fixed", "--node", "node2"));
        assertThat(node(2).done("inspect", "free"))
                .contains(
                        "\"node\" : \"node2\"",
                        "\"zone\" : \"a\"",
                        "chosen as the only suitable node (",
                        "node3 lacks the label zone=a");
        node(1).refused(
                        4,
                        "node2 has VM 'free' (anti-affinity)",
                        run("third", "--anti-affinity", "free"));
        assertThatThrownBy(() ->
                        vms.migrations()
                                .migrate("free", "node3", MigrationOptions.DEFAULT, _ -> {}))
                .hasMessageContaining("node 'node3' lacks the label zone=a");

        service.label("node3", Map.of("zone", "a"), List.of());
        service.configure("rebalance-interval", "1");
        service.configure("rebalance-floor", "0");
        node(3).done("cluster", "config", "rebalance", "on");
        assertThat(node(1).done("cluster", "config", "rebalance")).isEqualTo("on\n");
        await("a rebalanced VM")
                .until(() ->
                        String.valueOf(vms.inspect("free").scheduling())
                                .startsWith("rebalanced from node 'node2'"));

        assertThat(vms.list(false))
                .extracting(vm -> vm.name() + "@" + vm.node())
                .containsExactlyInAnyOrder("free@node3", "fixed@node2");
        assertThat(vms.inspect("free").definition()).matches(vm -> vm.placement().hasRules());
        assertThat(vms.inspect("fixed").scheduling()).endsWith("rebalancing leaves it there");
        assertThat(node(1).done("exec", "free", "echo", "alive")).isEqualTo("alive\n");
        assertThat(node(1).done("cluster", "status")).contains("LABELS\n", " zone=a\n");
    }
}
