package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.ClusterNode;
import io.queztl.MiB;
import io.queztl.Migration;
import io.queztl.QueztlException;
import io.queztl.Vm;
import io.queztl.VmHost;
import io.queztl.e2e.daemon.Api;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.testkit.LongTest;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Migrations by the Java library. */
@LongTest
@Timeout(1800)
class ClusterLibraryTest extends ClusterFixture {
    private VmHost host() {
        return VmHost.of(cluster().home(1).environment());
    }

    @Test
    void ownedVm_migratesAndIsDeletedOnItsNewNode() throws Exception {
        VmHost host = host();
        assertThat(host.nodes())
                .filteredOn(ClusterNode::local)
                .extracting(ClusterNode::name)
                .containsExactly("node1");
        assertThat(host.nodes()).hasSize(3).allMatch(ClusterNode::reachable);
        try (Vm vm = host.builder().memory(MiB.of(128)).build().boot()) {
            vm.exec("mkdir", "/before");
            CompletableFuture<Vm> end = vm.onExit();
            assertThatThrownBy(() -> vm.checkMigration(Migration.to("node9")))
                    .isInstanceOfSatisfying(
                            QueztlException.class,
                            e -> assertThat(e.code()).isEqualTo(QueztlException.Code.NOT_FOUND));

            Queztl.Result byOther = node(1).run("migrate", vm.name(), "node2");
            assertThat(byOther.err()).contains("belongs to a Java program");
            assertThat(byOther.status()).isEqualTo(12);

            AtomicBoolean cancelled = new AtomicBoolean();
            Migration slow =
                    Migration.to("node2")
                            .bandwidth(MiB.of(2))
                            .onProgress(now -> {
                                if (now.phase().equals("pre-copy") && !cancelled.getAndSet(true)) {
                                    vm.cancelMigration();
                                }
                            });
            assertThatThrownBy(() -> vm.migrate(slow)).hasMessageContaining("cancel");
            assertThat(vm.node()).contains("node1");

            List<String> phases = new ArrayList<>();
            Migration migration = Migration.to("node2").onProgress(now -> phases.add(now.phase()));
            Migration.Result result = vm.migrate(migration);
            assertThat(result.downtime()).isPositive().isLessThan(result.total());
            assertThat(phases).isNotEmpty();
            assertThat(vm.node()).contains("node2");
            assertThat(vm.exec("ls", "/").output()).contains("before");
            assertThat(end).isNotDone();
            vm.stop();
            assertThat(end.get().exit()).isPresent();
        }
        await("the removal").until(() -> node(2).done("ps", "-aq").isEmpty());
    }

    @Test
    void attachedVm_outlivesItsHandle() throws Exception {
        node(1).done(
                        "run",
                        "-d",
                        "-m",
                        "128M",
                        "--name",
                        "far",
                        "--node",
                        "node2",
                        "--agent",
                        "--exec",
                        "sleep 100000");
        try (Vm vm = host().attach("far")) {
            assertThat(vm.node()).contains("node2");
            vm.migrate(Migration.to("node3").postCopy());
            assertThat(vm.exec("echo", "hello").output()).isEqualTo("hello\n");
        }
        assertThat(node(3).done("exec", "far", "echo", "alive")).isEqualTo("alive\n");
    }

    @Test
    void withoutACluster_aVmMigratesIntoANewProcess(@TempDir Path folder) throws Exception {
        Map<String, String> environment = new HashMap<>(System.getenv());
        environment.put("XDG_DATA_HOME", folder.toString());
        environment.put("XDG_RUNTIME_DIR", folder.toString());
        VmHost host = VmHost.of(environment);
        assertThat(host.nodes()).isEmpty();
        try (Vm vm = host.builder().memory(MiB.of(128)).build().boot()) {
            vm.exec("mkdir", "/before");
            assertThat(vm.migrate(Migration.toSameNode()).sentBytes()).isPositive();
            assertThat(vm.node()).isEmpty();
            Api api = Api.ofWebConsole(new OwnFolders(folder).done("web").strip());
            String path = "/v1/vms/%s/migrate?wait=600".formatted(vm.name());
            assertThat(api.done("POST", path).at("/result/live").asBoolean()).isTrue();
            assertThat(vm.exec("ls", "/").output()).contains("before");
        } finally {
            OwnFolders.endProcesses(folder);
        }
    }
}
