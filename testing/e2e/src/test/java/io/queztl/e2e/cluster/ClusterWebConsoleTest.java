package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.daemon.Browser;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The web console of one node, in a browser. It leaves pictures in {@code target}. */
@LongTest
@Timeout(3600)
class ClusterWebConsoleTest {
    @TempDir Path folder = Path.of("");

    private static String shows(String selector, String text) {
        return "document.querySelector('%s').textContent.includes('%s')".formatted(selector, text);
    }

    private static void save(Browser browser, String name) throws Exception {
        Files.write(Path.of("target/web-%s.png".formatted(name)), browser.picture());
    }

    @Test
    void vm_isCreatedMigratedAndDrained() throws Exception {
        try (TestCluster cluster = TestCluster.start(3);
                Browser browser = Browser.start(folder)) {
            browser.open(cluster.node(1).done("web").strip());
            browser.press("Create VM");
            browser.fill("name", "demo");
            browser.fill("memory", "128M");
            browser.fill("node", "node2");
            browser.press("Create");
            browser.await(shows(".xterm-rows", "# "));

            cancelAMigration(browser, cluster);
            browser.press("Migrate");
            browser.await(shows(".bar .badge", "on node3"));
            browser.await(shows("#messages", "demo migrated from node2 to node3"));
            browser.value("document.querySelector('.xterm-helper-textarea').focus()");
            browser.type("echo $((6 * 7)) '<b>'");
            browser.await(shows(".xterm-rows", "42 <b>"));
            save(browser, "vm");

            browser.value("location.hash = '#/nodes'");
            browser.await(shows("[data-node=node3]", "demo"));
            save(browser, "nodes");
            browser.press("Drain"); // the last button is that of node 3
            browser.await(shows("dialog", "Drain node3"));
            browser.press("Drain");
            browser.await(shows("#messages", "node3 is drained: 1 migrated."));
            browser.await(shows("[data-node=node3]", "No VMs."));
            browser.press("Undrain");
            browser.await("!" + shows("[data-node=node3]", "drained"));

            readTasks(browser, cluster);
            showASilentNode(browser, cluster);
            browser.press("Add node");
            browser.await(shows("dialog pre", "queztl cluster join "));
            save(browser, "token");
        }
    }

    /** The bandwidth limit keeps the migration from finishing first. */
    private static void cancelAMigration(Browser browser, TestCluster cluster) throws Exception {
        browser.press("Migrate");
        browser.fill("node", "node3");
        browser.press("Check");
        browser.await(shows("dialog", "demo can migrate to node3."));
        browser.fill("bandwidth", "1");
        browser.press("Migrate");
        browser.await(
                shows("dialog", "Copying memory")
                        + " && !document.querySelector('progress').hidden");
        save(browser, "migration");
        browser.press("Cancel migration");
        browser.await(shows("dialog p.bad", "cancel"));
        save(browser, "cancelled");
        assertThat(cluster.node(1).done("ps")).contains("node2");
        browser.fill("bandwidth", "");
    }

    /** A VM that is not persistent cannot leave its node. */
    private static void readTasks(Browser browser, TestCluster cluster) throws Exception {
        cluster.node(3)
                .done(
                        "run",
                        "-d",
                        "--rm",
                        "--local",
                        "--name=stays",
                        "-m=16M",
                        "--kernel=" + TinyKernel.HALT.write(cluster.node(3).folder()));
        browser.submit("Drain", "Drain");
        browser.awaitText("#messages", "stays stays on node3: it is not persistent");
        cluster.node(3).done("stop", "--force", "stays");
        browser.press("Undrain");

        browser.value("(messages.replaceChildren(), location.hash = '#/tasks')");
        for (String row :
                List.of(
                        "drainnode3incomplete",
                        "drainnode3done",
                        "migratedemocancelled",
                        "check migrationdemodone")) {
            browser.awaitText("tbody", row);
        }
        save(browser, "tasks");
        assertThat(cluster.node(2).done("tasks"))
                .containsPattern("node1 .* drain +node3 +incomplete")
                .containsPattern("warning +stays stays on node3");
        browser.value("location.hash = '#/nodes'");
    }

    private static void showASilentNode(Browser browser, TestCluster cluster) throws Exception {
        cluster.node(1).done("migrate", "demo", "node3");
        String daemon = String.valueOf(cluster.processes(3, "daemon").getFirst().pid());
        Tool.run("kill", "-STOP", daemon);
        try {
            browser.await(shows("[data-node=node3]", "unreachable"));
            browser.await(shows("[data-node=node3] table", "unknown"));
            save(browser, "silent-node");
            browser.value("location.hash = '#/'");
            browser.awaitText("td[data-title=Node]", "node3");
            browser.awaitText("tbody .state", "unknown");
            assertThat(browser.value("document.querySelectorAll('tbody button').length"))
                    .isEqualTo("0");
            save(browser, "vms");
        } finally {
            Tool.run("kill", "-CONT", daemon);
        }
        browser.value("location.hash = '#/nodes'");
    }
}
