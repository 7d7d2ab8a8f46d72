package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.api.GroupService;
import io.queztl.api.cluster.GroupEvent;
import io.queztl.api.cluster.GroupInfo;
import io.queztl.base.ErrorCode;
import io.queztl.base.json.Json;
import io.queztl.e2e.daemon.Api;
import io.queztl.e2e.daemon.Browser;
import io.queztl.e2e.support.Journey;
import io.queztl.limits.Ports;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/** The clients of a group of web servers on three nodes. */
class GroupTest extends ClusterFixture {
    private static final int CONFLICT = ErrorCode.CONFLICT.exitStatus();

    private final int port = Ports.reserve();

    GroupTest() throws IOException {}

    private GroupService groups() {
        return api(1).groups();
    }

    private String[] create(String name, String... options) throws Exception {
        List<String> line =
                new ArrayList<>(
                        List.of(
                                "group",
                                "create",
                                name,
                                "-m",
                                "128M",
                                "-e",
                                "VERSION=v1",
                                "-p",
                                port + ":80"));
        line.addAll(List.of(options));
        line.addAll(List.of(CountingVm.storeImage(cluster().home(1)), "sh", "-c", WebLoad.SERVER));
        return line.toArray(String[]::new);
    }

    private String get(String path) throws IOException {
        return WebLoad.get(new InetSocketAddress("127.0.0.1", port), path);
    }

    @Test
    @Journey("groups of VMs")
    void port_leadsToEachMember_andOneLeavesWithoutAFailedRequest() throws Exception {
        node(1).done(create("web", "--min", "2"));
        try (WebLoad load =
                new WebLoad(cluster(), port).add(2, WebLoad.WHO, Duration.ofMillis(20))) {
            await("both members")
                    .until(() -> load.answers().equals(Set.of("v1 web-1", "v1 web-2")));
            node(2).done("group", "scale", "web", "1");
            assertThat(get(WebLoad.WHO))
                    .isEqualTo("v1 " + groups().get("web").members().getFirst().name());
        }
        assertThat(groups().get("web").members()).hasSize(1);
    }

    @Test
    @LongTest
    @Timeout(7200)
    void underLoad_itGrowsIsUpdatedAndShrinks_andNoRequestFails() throws Exception {
        node(1).done("network", "create", "shop");
        node(1).done(
                        create(
                                "web",
                                "--network",
                                "shop",
                                "--max",
                                "3",
                                "--cpu-target",
                                "15",
                                "--shrink-after",
                                "10s",
                                "--drain-timeout",
                                "5m"));
        String byName =
                "while :; do wget -q -O - http://web/ || echo failed; sleep 2; done >/tmp/answers 2>&1";
        node(2).done(
                        "run",
                        "-d",
                        "-m",
                        "128M",
                        "--agent",
                        "--name",
                        "client",
                        "--network",
                        "shop",
                        "--exec",
                        byName);
        int rounds = Integer.getInteger("queztl.test.rounds", 1);
        try (WebLoad light = new WebLoad(cluster(), port).add(1, WebLoad.SLOW, Duration.ZERO)) {
            for (int round = 1; round <= rounds; round++) {
                String version = "v" + (round + 1);
                try (WebLoad heavy = new WebLoad(cluster(), port)) {
                    heavy.add(4, WebLoad.WHO, Duration.ZERO).add(6, WebLoad.SLOW, Duration.ZERO);
                    awaitSize(3, heavy);
                    node(2).done("group", "update", "web", "-e", "VERSION=" + version);
                    assertThat(get("/")).isEqualTo(version);
                    await("three new members")
                            .until(() ->
                                    heavy.answers().stream()
                                                    .filter(each -> each.startsWith(version + " "))
                                                    .count()
                                            >= 3);
                    report("updated to " + version, heavy);
                }
                awaitSize(1, light);
            }
            String last = "v" + (rounds + 1);
            await("the last version by name").until(() -> answersByName().contains(last));
        }
        assertThat(answersByName()).allMatch(line -> line.matches("v\\d+")).contains("v1");
        assertThat(groups().get("web").events())
                .extracting(GroupEvent::event)
                .doesNotContain("replace", "halt");
    }

    private List<String> answersByName() throws Exception {
        return node(1).done("exec", "client", "cat", "/tmp/answers").lines().toList();
    }

    private void awaitSize(int size, WebLoad load) throws Exception {
        await(size + " members")
                .until(() -> {
                    GroupInfo group = groups().get("web");
                    return !load.answers().isEmpty()
                            && group.serving() == size
                            && group.members().size() == size;
                });
        report(size + " members", load);
    }

    private static void report(String step, WebLoad load) {
        System.out.printf("%s %s: %s%n", Instant.now(), step, load);
    }

    @Test
    @LongTest
    void memberIsDeafOrMigrates_orADaemonIsKilled_noRequestFails() throws Exception {
        node(1).done("network", "create", "shop");
        // The health check notices nothing, so the link alone must avoid the deaf member.
        node(1).done(
                        create(
                                "web",
                                "--min",
                                "2",
                                "--network",
                                "shop",
                                "--health-cmd",
                                "test -e /www/cgi-bin/who"));
        node(2).refused(CONFLICT, "group 'web' has it", "run", "-d", "-p", port + ":80");
        node(1).refused(CONFLICT, "group 'web' has it", create("other"));
        node(3).refused(CONFLICT, "group 'web' uses it", "network", "rm", "shop");
        node(1).done(
                        "exec",
                        "web-1",
                        "busybox",
                        "ip",
                        "route",
                        "add",
                        "blackhole",
                        "10.91.255.0/24");
        try (WebLoad load = new WebLoad(cluster(), port)) {
            load.add(2, WebLoad.WHO, Duration.ofMillis(50)).add(2, WebLoad.SLOW, Duration.ZERO);
            String from = groups().get("web").members().getLast().node();
            node(1).done("migrate", "web-2", from.equals("node1") ? "node2" : "node1");
            assertThat(
                            node(1).done(
                                            "exec",
                                            "web-1",
                                            "wget",
                                            "-q",
                                            "-O",
                                            "-",
                                            "http://web" + WebLoad.WHO))
                    .isEqualTo("v1 web-2\n");
            cluster().killDaemon(3);
            InetSocketAddress third = new InetSocketAddress(cluster().host(3), port);
            assertThat(WebLoad.get(third, WebLoad.SLOW)).startsWith("v1 web-");
            node(3).done("ps");
            assertThat(load.answers()).contains("v1 web-2").doesNotContain("v1 web-1");
        }
        node(1).done("group", "scale", "web", "0");
        assertThatThrownBy(() -> get("/")).isInstanceOf(SocketException.class);
    }

    @Test
    @LongTest
    void restAndTheConsole_manageAGroup(@TempDir Path folder) throws Exception {
        String url = node(1).done("web").strip();
        Api api = Api.ofWebConsole(url);
        Map<String, Object> vm =
                Map.of(
                        "image", CountingVm.storeImage(cluster().home(1)),
                        "command", List.of("sh", "-c", WebLoad.SERVER),
                        "environment", Map.of("VERSION", "v1"),
                        "memory", "128M",
                        "ports", List.of(port + ":80"));
        JsonNode task =
                api.done(
                        "POST", "/v1/groups?wait=600", Json.write(Map.of("name", "web", "vm", vm)));
        api.checkSchema("Group", task.path("result"));
        await("a member")
                .until(() -> api.done("GET", "/v1/groups/web").path("serving").asInt() == 1);
        assertThat(get("/")).isEqualTo("v1");
        assertThat(api.ask("GET", "/metrics", null, Map.of()).body())
                .contains("queztl_group_members{group=\"web\",phase=\"serving\"} 1.0");
        assertThat(api.refused(400, "PATCH", "/v1/groups/web", "{\"min\":5}")).contains("maximum");

        try (Browser browser = Browser.start(folder)) {
            browser.open(url);
            browser.await("document.querySelector('h1') !== null");
            browser.value("location.hash = '#/groups'");
            browser.press("Scale");
            browser.value("document.querySelector('dialog [name=max]').value = 2");
            browser.press("Scale");
            browser.await(shows("serving; 1 to 2") + " && !document.querySelector('dialog')");
            browser.press("Update");
            browser.press("Update");
            browser.await(shows("revision 2ready"));
            Files.write(Path.of("target/web-groups.png"), browser.picture());
            assertThat(get(WebLoad.WHO)).startsWith("v1 web-").isNotEqualTo("v1 web-1");
            browser.press("Delete");
            browser.press("Delete");
            browser.await(shows("A group runs copies"));

            browser.press("Create group");
            browser.value("document.querySelector('dialog [name=name]').value = 'Not valid'");
            browser.value("document.querySelector('dialog [name=image]').value = 'web'");
            browser.press("Create");
            browser.await(shows("invalid group name"));
        }
        assertThat(api.done("GET", "/v1/groups")).isEmpty();
    }

    private static String shows(String text) {
        return "document.body.textContent.includes('%s')".formatted(text);
    }
}
