package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.docker.DockerFixture;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A server's life in the web console, in a browser. It leaves pictures in {@code target}. */
@LongTest
@OwnDaemon
@Timeout(900)
class WebPagesTest extends DockerFixture {
    private static final String SHELL = "#shell .xterm-rows";

    @Test
    void server_isManagedWithoutTheCommandLine() throws Exception {
        done("create", "--name=other", "--label=team=<i>blue", image);
        try (Browser browser = Browser.start(folder)) {
            browser.open(own.done("web").strip());
            createNetworkAndVolumes(browser);
            createVm(browser);
            useShell(browser);
            readCharts(browser);
            rollBack(browser);
            visitOnAPhone(browser);
            stopAndEdit(browser);
            filterAndDelete(browser);
            daemon.process().destroy();
            browser.await("!document.getElementById('offline').hidden");
        }
    }

    private static void visit(Browser browser, String page, String title) throws Exception {
        browser.value("location.hash = '#/%s'".formatted(page));
        browser.awaitText("main h1", title);
    }

    private static void submit(Browser browser, String verb) throws Exception {
        browser.await("document.querySelector('dialog[open]') !== null");
        browser.press(verb);
        browser.await("document.querySelector('dialog') === null");
    }

    private static void createNetworkAndVolumes(Browser browser) throws Exception {
        browser.awaitText(".tile", "0 of 1");
        visit(browser, "networks", "Networks");
        browser.press("Create network");
        browser.fill("name", "back");
        browser.fill("subnet", "<b>");
        browser.press("Create");
        browser.awaitText("dialog .bad", "<b>");
        browser.fill("subnet", "10.66.0.0/24");
        submit(browser, "Create");
        browser.awaitText("tbody", "back10.66.0.0/24");

        visit(browser, "volumes", "Volumes");
        for (String kind : List.of("folder", "disk")) {
            browser.press("Create volume");
            browser.fill("name", "my-" + kind);
            browser.fill("kind", kind);
            browser.fill("size", "0.25");
            submit(browser, "Create");
        }
        browser.press("Enlarge");
        browser.fill("size", "0.5");
        submit(browser, "Enlarge");
        browser.awaitText("tbody", "disk, 512 MiB");
    }

    private void createVm(Browser browser) throws Exception {
        visit(browser, "", "VMs");
        browser.press("Create VM");
        browser.fill("image", image);
        browser.fill("name", "web");
        browser.fill("command", "echo first; echo second; exec httpd -f");
        browser.fill("nets", "back");
        browser.fill("environment", "GREETING=<b>hello");
        browser.fill("volumes", "my-folder:/data");
        browser.fill("ports", "eighty");
        browser.press("Create");
        browser.await("document.activeElement.matches('[name=ports][aria-invalid]')");
        browser.fill("ports", "80");
        submit(browser, "Create");
        browser.press("Output");
        browser.awaitText("#output", "first\nsecond");
        browser.fill("filter", "SEC");
        browser.await("document.querySelector('#output pre').textContent === 'second'");
    }

    private void useShell(Browser browser) throws Exception {
        browser.press("Shell");
        browser.awaitText(SHELL, "# ");
        browser.type("was=$(stty size); echo $GREETING");
        browser.awaitText(SHELL, "<b>hello");
        browser.press("JSON");
        browser.press("Shell");
        browser.resize(1100, 900);
        browser.type("while [ \"$(stty size)\" = \"$was\" ]; do sleep 1; done; exit ${was:+7}");
        browser.awaitText(SHELL, "exited with status 7");

        browser.fill("user", "absent");
        browser.press("New shell");
        browser.awaitText(SHELL, "absent");
        browser.fill("user", "1234");
        browser.fill("command", "id; exec sleep 4321");
        browser.press("New shell");
        browser.awaitText(SHELL, "uid=1234");
        visit(browser, "volumes", "Volumes");
        browser.awaitText("tbody", "folderweb");
        done(
                "exec",
                "web",
                "sh",
                "-c",
                "while busybox ps | grep -q '[s]leep 4321'; do sleep 1; done");
    }

    /** The history is the daemon's, so the first picture of a chart has it already. */
    private static void readCharts(Browser browser) throws Exception {
        visit(browser, "", "VMs");
        browser.awaitText("td[data-title=CPU]", "%");
        visit(browser, "vm/web", "web");
        browser.awaitText(".chart .scale", "0%");
        assertThat(browser.value("document.querySelector('.chart .edge') !== null"))
                .isEqualTo("true");
        browser.awaitText(".facts", "GREETING<b>hello");
        browser.awaitText(".facts", "/datamy-folder");
    }

    private void rollBack(Browser browser) throws Exception {
        browser.press("Snapshot");
        browser.fill("name", "before");
        submit(browser, "Take snapshot");
        done("exec", "web", "touch", "/mistake");
        browser.press("Snapshots");
        browser.press("Roll back");
        submit(browser, "Roll back");
        assertThat(done("exec", "web", "ls", "/")).doesNotContain("mistake");
    }

    private static void visitOnAPhone(Browser browser) throws Exception {
        browser.resize(375, 800);
        String[][] pages = {
            {"", "VMs", "1 of 2"},
            {"images", "Images", "example:1"},
            {"volumes", "Volumes", "my-disk"},
            {"networks", "Networks", "10.66.0.2"},
            {"snapshots", "Snapshots", "before"},
            {"host", "Host", "VMs with their disks"},
            {"vm/web", "web", "Host memory"}
        };
        for (String[] page : pages) {
            visit(browser, page[0], page[1]);
            browser.awaitText("main", page[2]);
            Files.write(Path.of("target/web-phone-%s.png".formatted(page[1])), browser.picture());
            String overflowing =
                    "[...document.querySelectorAll('html, .card')].filter(e => e.scrollWidth > e.clientWidth)";
            assertThat(browser.value(overflowing)).as(page[1]).isEmpty();
        }
        browser.resize(1200, 850);
    }

    private void stopAndEdit(Browser browser) throws Exception {
        browser.press("Force stop");
        submit(browser, "Force stop");
        browser.awaitText(".summary", "ended");
        browser.press("Disconnect");
        submit(browser, "Disconnect");
        browser.press("Join a network");
        browser.fill("aliases", "www");
        submit(browser, "Connect");
        browser.awaitText(".facts", "back as www");
        browser.press("Edit");
        browser.fill("name", "site");
        browser.fill("cpus", "2");
        browser.fill("memory", "1GB");
        submit(browser, "Save");
        browser.awaitText(".facts", "CPUs2Memory1 GiB");
        assertThat(own.done("ps", "-aq")).contains("site");
    }

    private void filterAndDelete(Browser browser) throws Exception {
        visit(browser, "", "VMs");
        browser.press("Name");
        browser.awaitText("tbody tr", "other");
        browser.press("Name");
        browser.awaitText("tbody tr", "site");
        browser.fill("filter", "team=<i>");
        deleteShownRows(browser);
        browser.awaitText(".tools", "0 of 1");
        assertThat(own.done("ps", "-aq")).isEqualTo("site\n");
        browser.fill("filter", "");
        String[][] pages = {
            {"", "VMs"},
            {"snapshots", "Snapshots"},
            {"volumes", "Volumes"},
            {"networks", "Networks"}
        };
        for (String[] page : pages) {
            visit(browser, page[0], page[1]);
            deleteShownRows(browser);
            browser.awaitText(".empty", " yet.");
        }
        assertThat(done("volume", "ls", "-q")).isEmpty();
    }

    private static void deleteShownRows(Browser browser) throws Exception {
        browser.value("document.querySelector('thead input').click()");
        browser.value("document.querySelector('.tools .bad').click()");
        submit(browser, "Delete");
    }
}
