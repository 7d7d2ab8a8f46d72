package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.testkit.LongTest;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;

/** REST's routes for networks, volumes, updates, health checks and clones. */
@Timeout(900)
class RestResourcesTest extends DaemonFixture {

    private Api api;

    @BeforeEach
    void connect() throws Exception {
        api = daemon.api();
    }

    private JsonNode post(String path, String body) throws Exception {
        return api.done("POST", path, body.replace('\'', '"'));
    }

    private String refused(int status, String path, String body) throws Exception {
        return api.refused(status, "POST", path, body.replace('\'', '"'));
    }

    private JsonNode vm(String name) throws Exception {
        return api.done("GET", "/v1/vms/" + name);
    }

    /** Runs a shell line in a guest, and returns its output. */
    private String shell(String vm, String line) throws Exception {
        JsonNode result = post("/v1/vms/" + vm + "/exec", "{'command':['sh','-c','" + line + "']}");
        assertThat(result.path("status").asInt()).as(result.toString()).isZero();
        return result.path("output").asString();
    }

    private void awaitHealth(String vm, String health) {
        await("the state " + health)
                .failFast(() -> assertThat(vm(vm).path("state").asString()).isEqualTo("running"))
                .until(() -> vm(vm).path("health").asString("").equals(health));
    }

    @Test
    void stoppedVm_isUpdatedAndProtectsItsVolume() throws Exception {
        JsonNode network =
                post("/v1/networks", "{'name':'lab','subnet':'10.77.0.0/24','internal':true}");
        assertThat(network.path("gateway").asString()).isEqualTo("10.77.0.1");
        assertThat(api.done("GET", "/v1/networks")).containsExactly(network);
        assertThat(refused(409, "/v1/networks", "{'name':'lab'}")).contains("already exists");
        assertThat(refused(400, "/v1/networks", "{'name':'b','subnet':'x'}"))
                .startsWith("invalid subnet");
        assertThat(refused(400, "/v1/networks", "{'name':'b','sub':1}")).contains("'sub'");
        String request = "{\"name\":\"data\",\"labels\":{\"a\":\"b\"}}";
        assertThat(api.ask("POST", "/v1/volumes", request, Map.of()).statusCode()).isEqualTo(201);
        assertThat(api.ask("POST", "/v1/volumes", request, Map.of()).statusCode()).isEqualTo(200);
        JsonNode volume = api.done("GET", "/v1/volumes/data");
        assertThat(volume.at("/labels/a").asString()).isEqualTo("b");
        assertThat(api.done("GET", "/v1/volumes")).containsExactly(volume);

        post("/v1/vms", "{'name':'a','start':false,'volumes':['data:/data']}");
        JsonNode spec =
                api.done("PATCH", "/v1/vms/a", "{\"cpus\":2,\"memory\":\"1G\"}").path("spec");
        assertThat(spec.path("cpus").asInt()).isEqualTo(2);
        assertThat(spec.path("memoryBytes").asLong()).isEqualTo(1L << 30);

        String connect = "/v1/networks/" + network.path("id").asString() + "/connect";
        assertThat(refused(400, connect, "{'vm':'a','address':'x'}")).startsWith("'address'");
        assertThat(refused(404, connect, "{'vm':'none'}")).contains("'none'");
        assertThat(post(connect, "{'vm':'a','aliases':['db']}").has("address")).isFalse();
        assertThat(vm("a").path("spec").toString()).contains("\"lab\"", "\"db\"");
        post("/v1/networks/lab/disconnect", "{'vm':'a'}");
        assertThat(refused(409, "/v1/networks/lab/disconnect", "{'vm':'a'}")).contains("'lab'");

        assertThat(api.refused(409, "DELETE", "/v1/volumes/data", null)).contains("in use by a");
        api.done("DELETE", "/v1/vms/a");
        for (String path : new String[] {"/v1/volumes/data", "/v1/networks/lab"}) {
            api.done("DELETE", path);
            api.refused(404, "GET", path, null);
        }

        assertThat(refused(400, "/v1/volumes", "{'name':'db','sizeBytes':33554432}"))
                .contains("needs 'disk'");
        assertThat(
                        post("/v1/volumes", "{'name':'db','disk':true,'sizeBytes':33554432}")
                                .path("disk")
                                .asString())
                .endsWith("disk.raw");
        assertThat(
                        post("/v1/volumes/db/resize", "{'sizeBytes':67108864}")
                                .path("sizeBytes")
                                .asLong())
                .isEqualTo(64 << 20);
        assertThat(refused(400, "/v1/volumes/db/resize", "{'sizeBytes':33554432}"))
                .contains("cannot shrink");
    }

    @Test
    void runningGuest_hasItsNetworkVolumeAndHealthCheck() throws Exception {
        post("/v1/networks", "{'name':'lab','subnet':'10.77.0.0/24'}");
        Path data = Path.of(post("/v1/volumes", "{'name':'data'}").path("folder").asString());
        post(
                "/v1/vms?wait=600",
                """
                {'name':'a','command':['sleep 100000'],'volumes':['data:/data'],
                 'health':{'test':['CMD-SHELL','test -e /data/ready'],'intervalMillis':200,'retries':1}}
                """);
        JsonNode bytes = post("/v1/vms/a/exec", "{'command':['cat'],'inputBase64':'Y2Fm6Q=='}");
        assertThat(bytes.path("outputBase64").asString()).isEqualTo("Y2Fm6Q==");
        assertThat(bytes.path("output").asString()).isEqualTo("caf\ufffd");
        assertThat(bytes.has("errorsBase64")).isFalse();
        assertThat(refused(400, "/v1/vms/a/exec", "{'command':['cat'],'inputBase64':'?'}"))
                .contains("Base64");
        shell("a", "echo yes >/data/ready");
        awaitHealth("a", "healthy");
        assertThat(data.resolve("ready")).hasContent("yes");
        // In this order, because failures do not count in the first minute until a check has
        // passed.
        shell("a", "rm /data/ready");
        awaitHealth("a", "unhealthy");

        JsonNode connected = post("/v1/networks/lab/connect", "{'vm':'a','address':'10.77.0.9'}");
        assertThat(connected.path("address").asString()).isEqualTo("10.77.0.9");
        assertThat(api.done("GET", "/v1/networks/lab").at("/members/0/address").asString())
                .isEqualTo("10.77.0.9");
        assertThat(api.refused(409, "DELETE", "/v1/networks/lab", null)).contains("in use by a");
        post("/v1/networks/lab/disconnect", "{'vm':'a'}");
        api.done("DELETE", "/v1/networks/lab");
        assertThat(api.ask("GET", "/metrics", null, Map.of()).body())
                .contains("queztl_vms{state=\"running\"} 1", "queztl_vm_network_bytes_total");
        String id = vm("a").path("id").asString();
        api.done("DELETE", "/v1/vms/a?force=true");

        try (Socket events = api.connect("/v1/events?all=true")) {
            BufferedReader lines =
                    new BufferedReader(
                            new InputStreamReader(events.getInputStream(), StandardCharsets.UTF_8));
            assertThat(
                            lines.lines()
                                    .filter(line -> line.contains(id))
                                    .takeWhile(line -> !line.contains("\"remove\"")))
                    .anyMatch(line -> line.matches("data: .*\"event\":\"healthy\".*"));
        }
    }

    @Test
    @LongTest
    void forksAndRestoredVms_areOrdinaryVms() throws Exception {
        post("/v1/vms?wait=600", "{'name':'a','command':['sleep 100000']}");
        shell("a", "echo before >/mark");
        post("/v1/vms/a/snapshot?wait=600", "{'name':'s'}");
        shell("a", "echo after >/mark");
        String fork = post("/v1/vms/a/fork?wait=600", "{}").at("/result/vms/0").asString();
        assertThat(shell(fork, "cat /mark")).isEqualTo("after\n");

        String id = vm("a").path("id").asString();
        assertThat(refused(422, "/v1/vms/a/rollback", "{'snapshot':'none'}")).contains("'none'");
        post("/v1/vms/a/rollback?wait=600", "{'snapshot':'s'}");
        assertThat(vm("a").path("id").asString()).isEqualTo(id);
        assertThat(shell("a", "cat /mark")).isEqualTo("before\n");

        post("/v1/snapshots/s/restore?wait=600", "{'name':'r','ports':['80']}");
        assertThat(vm("r").at("/ports/0").asString()).endsWith("->80/tcp");
        for (String name : new String[] {fork, "r"}) {
            JsonNode stopped = api.done("POST", "/v1/vms/" + name + "/stop?timeout=0&wait=600");
            assertThat(stopped.at("/result/state").asString()).isEqualTo("ended");
            api.done("PATCH", "/v1/vms/" + name, "{\"name\":\"renamed\"}");
            api.done("DELETE", "/v1/vms/renamed");
        }
        assertThat(api.done("GET", "/v1/vms?all=true")).hasSize(1);
    }
}
