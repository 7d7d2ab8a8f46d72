package io.queztl.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.api.access.Role;
import io.queztl.api.cluster.GroupPolicy;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.spec.Guest;
import io.queztl.api.task.TaskLog;
import io.queztl.api.task.Warnings;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.node.LocalNode;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(300)
class ClusterRoutesTest {
    static {
        // The test is patched into the daemon's module, which has no use for an HTTP client.
        ModuleLayer.boot()
                .findModule("java.net.http")
                .ifPresent(http -> ClusterRoutesTest.class.getModule().addReads(http));
    }

    private static final HttpClient CLIENT = HttpClient.newHttpClient();

    @TempDir Path folder = Path.of("");
    private final FakeCluster cluster = new FakeCluster();
    private final Server server = new Server();
    private final ServerConnector connector = new ServerConnector(server, 1, 1);
    private final Tasks tasks = new Tasks(new Home(Map.of()));
    private String token = "";

    @BeforeEach
    void start() throws Exception {
        Access access = Access.of(new Home(Map.of("XDG_DATA_HOME", folder.toString())));
        token = access.token().reveal();
        LocalNode local = new LocalNode(new Home(Map.of("XDG_DATA_HOME", folder.toString())));
        connector.setHost("127.0.0.1");
        ConnectionGate.addTo(connector);
        server.addConnector(connector);
        server.setHandler(
                Daemon.router(access, cluster.node(), local, new DaemonPart(), tasks, server));
        server.start();
    }

    @AfterEach
    void stop() throws Exception {
        server.stop();
    }

    /** Returns the status and the body; both bodies have ' for JSON's quotes. */
    private String send(String method, String path, String body) throws Exception {
        HttpRequest request =
                HttpRequest.newBuilder(
                                URI.create("http://127.0.0.1:" + connector.getLocalPort() + path))
                        .header("Authorization", "Bearer " + token)
                        .header("Content-Type", "application/json")
                        .method(
                                method,
                                HttpRequest.BodyPublishers.ofString(body.replace('\'', '"')))
                        .build();
        HttpResponse<String> response = CLIENT.send(request, HttpResponse.BodyHandlers.ofString());
        return (response.statusCode() + " " + response.body().replace('"', '\'')).strip();
    }

    private String get(String path) throws Exception {
        return send("GET", path, "");
    }

    @Test
    void withoutACluster_thereAreNoNodesAndNoClusterMetrics() throws Exception {
        cluster.status = null;
        assertThat(get("/v1/cluster")).isEqualTo("200 {'member':false,'nodes':[],'migrations':[]}");
        assertThat(get("/v1/nodes")).isEqualTo("200 []");
        assertThat(get("/metrics"))
                .startsWith("200")
                .doesNotContain("queztl_cluster", "queztl_node");
    }

    @Test
    void member_showsItsNodesAndIssuesTokens() throws Exception {
        assertThat(get("/v1/cluster")).contains("'member':true", "'leader':'a'", "'quorum':true");
        assertThat(get("/v1/nodes/c")).contains("'name':'c'", "'reachable':false");
        assertThat(send("POST", "/v1/cluster/tokens", "")).startsWith("201").contains("t-PT1H");
        assertThat(send("POST", "/v1/cluster/tokens", "{'validSeconds':5}")).contains("t-PT5S");
    }

    @Test
    void settingsAndLabels_areReadAndChanged() throws Exception {
        String setting = "{'key':'rebalance','value':'on','defaultValue':'off','meaning':'moves'}";
        String path = "/v1/cluster/settings/rebalance";
        assertThat(get("/v1/cluster/settings")).isEqualTo("200 [" + setting + "]");
        assertThat(get(path)).isEqualTo("200 " + setting);
        assertThat(send("PUT", path, "{'value':'on'}")).isEqualTo("200 " + setting);
        assertThat(send("PUT", path, "{'value':true}")).startsWith("400");
        assertThat(send("DELETE", path, "")).isEqualTo("204");
        assertThat(send("PATCH", "/v1/nodes/b", "{'labels':{'zone':'a'},'removeLabels':['ssd']}"))
                .startsWith("200 {'name':'b'");
        assertThat(send("PATCH", "/v1/nodes/x", "{}")).startsWith("404");

        assertThat(cluster.calls)
                .containsExactly(
                        "setting [rebalance]",
                        "configure [rebalance, on]",
                        "configure [rebalance, null]",
                        "label [b, {zone=a}, [ssd]]");
    }

    @Test
    void migration_isATaskWithProgressAndAResult() throws Exception {
        String body =
                "{'node':'a','postCopy':true,'lingerSeconds':3,'bytesPerSecond':9,'shared':['v']}";
        assertThat(send("POST", "/v1/vms/web/migrate", body)).startsWith("202");
        await("progress")
                .until(() -> get("/v1/tasks/1").contains("'phase':'pre-copy','sentBytes':10"));
        cluster.outcomes.add(true);
        assertThat(get("/v1/tasks/1?wait=200"))
                .contains(
                        "'state':'done'",
                        "'downtimeMicros':7000",
                        "'summary':'web migrated from b to a in 0.9 s");
        assertThat(cluster.calls)
                .containsExactly(
                        "migrate 1234 a " + new MigrationOptions(false, true, 3, 9, List.of("v")));
    }

    @Test
    void cancelledMigration_cancelsItsTask() throws Exception {
        assertThat(send("POST", "/v1/vms/web/migrate", "")).startsWith("202");
        assertThat(send("POST", "/v1/vms/web/cancel-migration", "")).isEqualTo("204");
        assertThat(get("/v1/tasks/1?wait=200")).contains("'state':'cancelled'", "was cancelled.");
        assertThat(send("POST", "/v1/vms/web/cancel-migration?force=true", "")).isEqualTo("204");
        assertThat(cluster.calls)
                .containsExactly("migrate 1234 null " + MigrationOptions.DEFAULT, "force web");
    }

    @Test
    void checkedMigration_isNoMigration() throws Exception {
        cluster.outcomes.add(true);
        assertThat(send("POST", "/v1/vms/web/migrate?wait=200", "{'node':'a','check':true}"))
                .contains("'kind':'check migration'", "'summary':'web can migrate to a.'");
    }

    @Test
    void scheduledWork_retainsItsWarningsAndDisplacesNoOtherTask() throws Exception {
        send("POST", "/v1/nodes/b/drain?wait=200", "");
        for (int i = 0; i < 2 * Tasks.REMEMBERED_SCHEDULED; i++) {
            tasks.run("backup", "web", "schedule s", _ -> "created one.");
        }
        TaskLog.Work failing =
                progress -> {
                    for (int i = 0; i < 100_000; i++) {
                        Warnings.to(progress).accept("folder %d is left out".formatted(i));
                        progress.accept("writing");
                    }
                    throw new CommandException(ErrorCode.HOST_FAILURE, "the disk is full.");
                };
        assertThatThrownBy(() -> tasks.run("backup", "db", "schedule s", failing))
                .hasMessage("the disk is full.");

        assertThat(tasks.of(Caller.LOCAL)).hasSize(1 + Tasks.REMEMBERED_SCHEDULED);
        assertThat(tasks.of(new Caller("schedule s", Role.OPERATOR, "socket", null))).isEmpty();
        assertThat(get("/v1/tasks/1")).contains("'kind':'drain'");
        assertThat(get("/v1/tasks/" + tasks.of(Caller.LOCAL).getLast().id()))
                .contains(
                        "'state':'failed'",
                        "'summary':'the disk is full.'",
                        "'warnings':['folder 0 is left out.',",
                        "further warnings are left out.']")
                .hasSizeLessThan(50_000);
    }

    @Test
    void drain_namesTheVmsThatStay() throws Exception {
        assertThat(send("POST", "/v1/nodes/b/drain?wait=200", "{'postCopy':true}"))
                .startsWith("200")
                .contains(
                        "'failed':{'web':'it has a TAP interface.'}",
                        "'subject':'b'",
                        "'state':'incomplete'",
                        "'summary':'b is not empty: 0 migrated, 1 still there.'",
                        "'warnings':['web stays on b: it has a TAP interface.']");
        assertThat(send("POST", "/v1/nodes/b/undrain", "")).isEqualTo("204");
        assertThat(cluster.calls).containsExactly("drain b true", "undrain b");
    }

    @Test
    void group_isCreatedScaledUpdatedAndRemoved() throws Exception {
        String body =
                "{'name':'api','policy':{'max':4},'vm':{'image':'web:1','command':['serve']}}";
        assertThat(send("POST", "/v1/groups?wait=200", body))
                .startsWith("200")
                .contains("'result':{'name':'api'");
        assertThat(send("PATCH", "/v1/groups/api", "{'cpuTarget':50}")).startsWith("200");
        assertThat(send("POST", "/v1/groups/api/update?wait=200", "{'image':'web:2'}"))
                .startsWith("200");
        Guest.Image updated =
                (Guest.Image) Objects.requireNonNull(cluster.definition).spec().guest();
        assertThat(updated.image()).isEqualTo("web:2");
        assertThat(updated.command()).containsExactly("serve");
        assertThat(send("DELETE", "/v1/groups/api", "")).isEqualTo("204");
        assertThat(cluster.calls)
                .containsExactly(
                        "create",
                        new GroupPolicy.Patch(1, 4, null, null, null, null).initial().toString(),
                        "scale",
                        new GroupPolicy.Patch(null, null, 50, null, null, null).toString(),
                        "update",
                        "remove");
        assertThat(get("/v1/groups")).startsWith("200 [{'name':'api'");
        assertThat(get("/metrics").lines())
                .contains(
                        "queztl_group_members{group='api',phase='serving'} 1.0",
                        "queztl_group_state{group='api',state='halted'} 0.0")
                .noneMatch(line -> line.startsWith("queztl_group_cpu_percent{"));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            textBlock =
                    """
                    /v1/vms/web/migrate   | {'node':'x'}           | 404 | no node 'x'
                    /v1/vms/other/migrate | {'node':'a'}           | 404 | no such VM
                    /v1/vms/web/migrate   | {'target':'a'}         | 400 | unknown field 'target'
                    /v1/vms/web/migrate   | {'lingerSeconds':-1}   | 400 | 'lingerSeconds' must be
                    /v1/vms/web/migrate   | {'accelerator':'x'}    | 400 | 'accelerator' must be
                    /v1/nodes/x/drain     | {}                     | 404 | no node 'x'
                    /v1/nodes/b/drain     | {'check':true}         | 400 | unknown field 'check'
                    /v1/groups            | {'name':'api'}         | 400 | 'vm' is missing
                    /v1/groups            | {'name':'api','vm':1}  | 400 | 'vm' must be an object
                    /v1/groups/x/update   | {}                     | 404 | no such group
                    /v1/groups/api/update | {'image':'x','vm':{}}  | 400 | exclude each other
                    /v1/cluster/tokens    | {'validSeconds':0}     | 400 | 'validSeconds' must be
                    """)
    void badRequest_isRefusedBeforeATaskStarts(String path, String body, String status, String text)
            throws Exception {
        assertThat(send("POST", path, body)).startsWith(status).contains(text);
        assertThat(get("/v1/tasks")).isEqualTo("200 []");
    }

    @Test
    void metrics_nameTheNodeOfEachVm() throws Exception {
        assertThat(get("/metrics").lines())
                .contains(
                        "queztl_vms{node='c',state='unknown'} 1.0",
                        "queztl_vm_cpu_seconds_total{id='',node='b',vm='web'} 1.5",
                        "queztl_cluster_members 3.0",
                        "queztl_cluster_migrations_total 0.0",
                        "queztl_cluster_failovers_total 0.0",
                        "queztl_node_leader{node='a'} 1.0",
                        "queztl_node_up{node='c'} 0.0")
                .noneMatch(line -> line.startsWith("queztl_node_cpus{node='c'}"));
    }

    @Test
    void metrics_haveTheTypesAndLabelsOfTheirTable() throws Exception {
        String scraped = get("/metrics");
        for (Metric metric : Metric.values()) {
            String name = metric.exposedName();
            for (String line : scraped.lines().filter(l -> l.matches(name + "[ {].*")).toList()) {
                assertThat(scraped)
                        .containsIgnoringCase("# TYPE %s %s".formatted(name, metric.type()));
                assertThat(Pattern.compile("(\\w+)=").matcher(line).results().map(r -> r.group(1)))
                        .as(line)
                        .containsExactlyInAnyOrderElementsOf(metric.labels());
            }
        }
    }
}
