package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.json.Json;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.testkit.Prerequisites;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The manual of the unpacked package in a browser: from its files, and from the daemon. */
class ManualSiteTest {
    private static final int PHONE_WIDTH = 375;
    private static final int PHONE_HEIGHT = 740;
    private static final Map<String, String> FIRST_RESULTS =
            Map.of(
                    "backup", "use/backups.html",
                    "port", "use/network.html",
                    "out of memory", "use/troubleshooting.html");

    private static Path site = Path.of("");
    private static List<String> launcher = List.of();

    @TempDir Path folder = Path.of("");

    @BeforeAll
    static void unpack() throws Exception {
        Launcher unpacked = Launcher.ofPackage();
        launcher = unpacked.command(List.of());
        site = unpacked.script().resolveSibling("manual");
        Prerequisites.require(Files.exists(site), "the package was built without MkDocs");
    }

    @Test
    void package_alsoHasTheMarkdownLicensesAndCompletions_andRunsAGuest() throws Exception {
        for (String file :
                List.of(
                        "docs/use/install.md",
                        "licenses/NOTICES.txt",
                        "runtime/legal",
                        "share/zsh/vendor-completions/_queztl")) {
            assertThat(site.resolveSibling(file)).exists();
        }
        assertThat(site.resolveSibling("licenses")).isDirectoryContaining("glob:**/slf4j-api-*");
        assertThat(new OwnFolders(folder, launcher).done("run", "--exec", "uname"))
                .isEqualTo("Linux\n");
    }

    @Test
    void openedFromFiles_hasItsMenuAndSearch() throws Exception {
        try (Browser browser = Browser.start(folder)) {
            browser.resize(PHONE_WIDTH, PHONE_HEIGHT);
            open(browser, site.toUri() + "reference/commands/backup.html");
            String menu = "document.getElementById('pages').checkVisibility()";
            assertThat(browser.value(menu)).isEqualTo("false");
            browser.press("Menu");
            assertThat(browser.value(menu)).isEqualTo("true");
            checkSearch(browser, site.toUri().toString());
        }
    }

    @Test
    void openedFromTheWebConsole_everyPageIsCompleteAndFitsAPhone() throws Exception {
        OwnFolders own = new OwnFolders(folder, launcher);
        RunningDaemon daemon = RunningDaemon.start(own);
        try (Browser browser = Browser.start(folder)) {
            browser.open(own.done("web").strip());
            String link = "[...document.links].find(link => link.text === 'Manual')";
            browser.await(link + ".checkVisibility()");
            String start = browser.value(link + ".href");
            open(browser, start);
            checkSearch(browser, start.replace("index.html", ""));

            for (String file :
                    List.of("nosuch.html", "use", "..%2FLICENSE", "/" + site.getParent())) {
                assertThat(awaited(browser, "fetch('./%s').then(r => r.status)".formatted(file)))
                        .as(file)
                        .isIn("400", "404");
            }

            browser.resize(PHONE_WIDTH, PHONE_HEIGHT);
            assertThat(awaited(browser, "(%s)(%s)".formatted(checker(), Json.write(pages()))))
                    .isEmpty();
        } finally {
            daemon.kill();
            own.stopAll();
        }
    }

    private static void open(Browser browser, String url) throws Exception {
        browser.open(url);
        browser.await(
                "location.href === '%s' && document.readyState === 'complete'".formatted(url));
    }

    /** Returns the value of a promise, or its error. */
    private static String awaited(Browser browser, String promise) throws Exception {
        browser.value("delete window.outcome");
        assertThat(browser.value(promise + ".catch(String).then(v => window.outcome = v)"))
                .isEqualTo("[object Promise]");
        browser.await("'outcome' in window");
        return browser.value("window.outcome");
    }

    private static void checkSearch(Browser browser, String root) throws Exception {
        for (Map.Entry<String, String> each : FIRST_RESULTS.entrySet()) {
            browser.fill("search", "");
            browser.await("document.getElementById('results').hidden");
            browser.fill("search", each.getKey());
            browser.await("!document.getElementById('results').hidden");
            assertThat(browser.value("document.querySelector('#results a')?.href"))
                    .as(each.getKey())
                    .startsWith(root + each.getValue());
        }
    }

    private static List<String> pages() throws Exception {
        try (Stream<Path> files = Files.walk(site)) {
            List<String> pages =
                    files.map(file -> site.relativize(file).toString())
                            .filter(name -> name.endsWith(".html"))
                            .toList();
            assertThat(pages).contains("inside/emulator.html", "project/ARCHITECTURE.html");
            return pages;
        }
    }

    private static String checker() throws Exception {
        try (InputStream in = ManualSiteTest.class.getResourceAsStream("check-site.js")) {
            return new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}
