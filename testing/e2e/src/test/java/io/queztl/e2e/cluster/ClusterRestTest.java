package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.daemon.Api;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;

/** One node's REST API creates, migrates and reaches a VM on the other nodes. */
@Timeout(900)
class ClusterRestTest extends ClusterFixture {
    @Test
    void vmOfAnotherNode_migratesAsATaskWithProgress() throws Exception {
        Api api = Api.ofWebConsole(node(1).done("web").strip());
        assertThat(api.done("GET", "/v1/nodes").findValuesAsString("name"))
                .containsExactly("node1", "node2", "node3");
        String request = "{\"name\":\"far\",\"node\":\"node2\",\"memory\":\"128M\",\"tty\":true}";
        JsonNode created = api.done("POST", "/v1/vms?wait=600", request);
        assertThat(created.at("/result/node").asString()).isEqualTo("node2");
        api.done("POST", "/v1/vms/far/exec", "{\"command\":[\"mkdir\",\"/before\"]}");

        JsonNode task = api.done("POST", "/v1/vms/far/migrate", "{\"node\":\"node3\"}");
        Set<String> phases = new HashSet<>();
        while (task.path("state").asString().equals("running")) {
            Thread.sleep(50);
            task = api.done("GET", "/v1/tasks/" + task.path("id").asInt());
            phases.addAll(task.findValuesAsString("phase"));
        }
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
    }
}
