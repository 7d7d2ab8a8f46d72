package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Journey;
import io.queztl.e2e.support.OwnFolders;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The web console in a browser, from {@code queztl web} to a shell. */
@Timeout(900)
class WebConsoleTest {
    @TempDir Path folder = Path.of("");

    @Test
    @Journey("the web console")
    void vm_isMadeUsedAndDeleted() throws Exception {
        OwnFolders own = new OwnFolders(folder);
        try (Browser browser = Browser.start(folder)) {
            browser.open(own.done("web").strip());
            browser.press("Create VM");
            browser.await("document.querySelector('[name=name]') !== null");
            // What a user writes stays text.
            browser.value("document.querySelector('[name=name]').value = 'demo'");
            browser.press("Create");
            browser.await("document.querySelector('.xterm-rows').textContent.includes('# ')");
            browser.value("document.querySelector('.xterm-helper-textarea').focus()");
            browser.type("echo $((6 * 7)) '<b>'");
            browser.await("document.querySelector('.xterm-rows').textContent.includes('42 <b>')");
            browser.press("Shell");
            browser.awaitText("#shell .xterm-rows", "# ");
            browser.type("exit 7");
            browser.awaitText("#shell .xterm-rows", "exited with status 7");
            browser.press("Overview");
            browser.await("document.querySelector('.chart strong').textContent.includes('%')");
            assertThat(browser.value("document.title")).isEqualTo("demo · Queztl");
            Files.write(Path.of("target/web-console.png"), browser.picture());

            browser.press("Stop");
            browser.press("Delete");
            browser.press("Delete");
            browser.await("document.querySelector('.empty') !== null");
            assertThat(own.done("ps", "-aq")).isEmpty();
            browser.value("location.hash = '#/nodes'");
            browser.await(
                    "document.querySelector('.empty').textContent.includes('not in a cluster')");
            Files.write(Path.of("target/web-no-cluster.png"), browser.picture());
        } finally {
            own.stopAll();
        }
    }
}
