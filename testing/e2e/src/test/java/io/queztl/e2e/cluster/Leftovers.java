package io.queztl.e2e.cluster;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.cluster.ClusterService;
import io.queztl.api.cluster.GroupInfo;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.api.cluster.SettingInfo;
import io.queztl.api.resource.NetworkService;
import io.queztl.base.files.Home;
import io.queztl.base.process.ProcessText;
import io.queztl.base.process.QueztlProgram;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.VmStore;
import java.io.File;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** What a test has left in a cluster that the next test uses too. */
final class Leftovers {
    private Leftovers() {}

    /** Removes the groups, VMs, snapshots, volumes, networks, settings and labels. */
    static void remove(TestCluster cluster) throws Exception {
        Node first = cluster.api(1);
        resetSettings(first.cluster());
        for (GroupInfo group : first.groups().list()) {
            first.groups().remove(group.name());
        }
        await("the removal of the groups").until(() -> first.groups().list().isEmpty());
        for (VmInfo vm : first.list(true)) {
            first.remove(vm.key(), true);
        }
        for (int number = 1; number <= cluster.size(); number++) {
            Node member = cluster.api(number);
            member.snapshots().list().forEach(each -> member.snapshots().remove(each.name()));
            member.volumes().list().forEach(each -> member.volumes().remove(each.name()));
            NetworkService networks = member.networks();
            await("the removal of the networks")
                    .until(() -> {
                        networks.unused().forEach(each -> networks.remove(each.name()));
                        return networks.list().isEmpty();
                    });
        }
    }

    private static void resetSettings(ClusterService service) throws InterruptedException {
        for (SettingInfo setting : service.settings()) {
            if (!setting.value().equals(setting.defaultValue())) {
                service.configure(setting.key(), null);
            }
        }
        for (NodeInfo node : requireNonNull(service.status()).nodes()) {
            if (!node.labels().isEmpty()) {
                service.label(node.name(), Map.of(), List.copyOf(node.labels().keySet()));
            }
        }
    }

    /** Checks that the members are as they began, and have no file or process of a VM. */
    static void assertNone(TestCluster cluster) {
        await("a cluster without leftovers")
                .atMost(Duration.ofMinutes(1))
                .untilAsserted(() -> {
                    for (int number = 1; number <= cluster.size(); number++) {
                        assertNoVm(cluster, number);
                    }
                    Node first = cluster.api(1);
                    assertThat(first.backups().schedules(true)).isEmpty();
                    assertThat(requireNonNull(first.cluster().status()).nodes())
                            .hasSize(cluster.size())
                            .allMatch(
                                    node -> node.reachable() && !node.drained() && node.vms() == 0);
                });
    }

    private static void assertNoVm(TestCluster cluster, int node) throws IOException {
        Home home = cluster.home(node);
        assertThat(VmStore.of(home).folders()).as("the VMs of node %d", node).isEmpty();
        assertThat(AsideStore.of(home).list()).as("the old copies of node %d", node).isEmpty();
        File checkpoints = MemberFile.folder(home).resolve("checkpoints").toFile();
        assertThat(checkpoints.list((_, name) -> !name.equals(".lock")))
                .as("the checkpoints of node %d", node)
                .isNullOrEmpty();
        assertThat(cluster.processes(node, "RunnerEntry"))
                .as("the runners of node %d", node)
                .map(each -> String.join(" ", ProcessText.commandLine(each)))
                .allMatch(line -> line.contains(QueztlProgram.STANDBY));
    }
}
