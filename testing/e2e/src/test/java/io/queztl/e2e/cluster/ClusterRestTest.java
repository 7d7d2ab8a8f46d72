package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.resource.VolumeService;
import io.queztl.api.spec.Restart;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.e2e.daemon.Api;
import io.queztl.e2e.daemon.Laptop;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.node.LocalNode;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmStore;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/** One node's REST API creates, migrates and reaches a VM on the other nodes. */
@Timeout(900)
@WhenChanged({"api.task", "cluster.migration", "daemon"})
class ClusterRestTest extends ClusterFixture {
    @Test
    void vmOfAnotherNode_migratesAsATaskWithProgress(@TempDir Path folder) throws Exception {
        Api api = Api.ofWebConsole(node(1).done("web").strip());
        assertThat(api.done("GET", "/v1/nodes").findValuesAsString("name"))
                .containsExactly("node1", "node2", "node3");
        String request = "{\"name\":\"far\",\"node\":\"node2\",\"memory\":\"128M\",\"tty\":true}";
        JsonNode created = api.done("POST", "/v1/vms?wait=600", request);
        assertThat(created.at("/result/node").asString()).isEqualTo("node2");
        api.done("POST", "/v1/vms/far/exec", "{\"command\":[\"mkdir\",\"/before\"]}");

        JsonNode begun = api.done("POST", "/v1/vms/far/migrate", "{\"node\":\"node3\"}");
        Set<String> phases = new HashSet<>();
        JsonNode task =
                await("the migration")
                        .until(
                                () -> api.done("GET", "/v1/tasks/" + begun.path("id").asInt()),
                                each -> {
                                    phases.addAll(each.findValuesAsString("phase"));
                                    return !each.path("state").asString().equals("running");
                                });
        assertThat(task.at("/result/target").asString("")).as(task.toString()).isEqualTo("node3");
        api.checkSchema("MigrationResult", task.path("result"));
        assertThat(phases).isNotEmpty();

        JsonNode listing = api.done("POST", "/v1/vms/far/exec", "{\"command\":[\"ls\",\"/\"]}");
        assertThat(listing.path("output").asString()).contains("before");
        assertThat(api.done("GET", "/v1/vms").findValuesAsString("node")).containsExactly("node3");
        assertThat(api.done("GET", "/v1/cluster").path("quorum").asBoolean()).isTrue();
        assertThat(api.ask("GET", "/metrics", null, Map.of()).body())
                .contains("queztl_cluster_members 3")
                .containsPattern("queztl_vm_resident_bytes\\{.*node=\"node3\",vm=\"far\"}");

        listVolumesAndCopiesOfOtherNodes(api);

        // A token of one member is valid on the others at once, and they share the audit log.
        Laptop laptop = new Laptop(folder);
        String other = Api.ofWebConsole(node(2).done("web").strip()).address();
        laptop.done(
                "remote add lab %s --token %s".formatted(other, api.newToken("mover", "admin")));
        laptop.done(
                "remote add ops %s --token %s".formatted(other, api.newToken("ops", "operator")));
        laptop.done("--remote ops migrate far node1");
        assertThat(laptop.done("--remote ops exec far ls /")).contains("before");
        laptop.done("--remote ops rm -f far");
        laptop.refused(16, "needs the role admin", "--remote ops cluster drain node3");
        laptop.done("--remote lab cluster drain --undo node3");
        assertThat(laptop.done("--remote lab cluster status")).contains("leader");
        laptop.done("--remote lab group ls");
        api.done("DELETE", "/v1/tokens/ops");
        laptop.refused(16, "was revoked", "--remote ops ps");
        assertThat(laptop.done("--remote lab audit"))
                .containsPattern("node2 +ops .* migration.migrate +far node1")
                .containsPattern("node1 .* access.revokeToken +ops");
    }

    private void listVolumesAndCopiesOfOtherNodes(Api api) throws Exception {
        Home far = cluster().home(3);
        VolumeService volumes = new LocalNode(far).volumes();
        volumes.create("distant", Map.of());
        AsideStore.Origin origin =
                new AsideStore.Origin(
                        VmStore.newId(), "old", 1, Instant.EPOCH, "it has failed over");
        VmMetadata metadata =
                new VmMetadata(Instant.EPOCH, Path.of("/"), Restart.NO, false, Map.of());
        AsideStore.Copy copy = AsideStore.of(far).create(origin, metadata, "{}", (_, _) -> {});
        try {
            assertThat(api.done("GET", "/v1/volumes?cluster=true&users=true").valueStream())
                    .anyMatch(each ->
                            each.path("name").asString().equals("distant")
                                    && each.path("node").asString().equals("node3")
                                    && each.has("users"));
            assertThat(api.done("GET", "/v1/cluster/aside").path("node3").findValuesAsString("vm"))
                    .contains("old");
        } finally {
            volumes.remove("distant");
            FileTrees.deleteQuietly(copy.folder());
        }
    }
}
