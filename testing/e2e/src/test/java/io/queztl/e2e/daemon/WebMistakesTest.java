package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.json.Json;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What the web console says when something goes wrong. It leaves pictures in {@code target}. */
@LongTest
@OwnDaemon
@Timeout(900)
@SuppressWarnings("NullAway.Init")
class WebMistakesTest extends DaemonFixture {
    private Api owner;
    private Browser browser;

    @BeforeEach
    void openConsole() throws Exception {
        owner = daemon.api();
        browser = Browser.start(folder);
        browser.open(daemon.webConsole());
        browser.awaitText("h1", "VMs");
    }

    @AfterEach
    void closeBrowser() {
        browser.close();
    }

    private void visit(String page, String text) throws Exception {
        browser.value(
                "(main.replaceChildren(), messages.replaceChildren(), history.replaceState(null, '', '#/%s'), dispatchEvent(new Event('hashchange')))"
                        .formatted(page));
        browser.awaitText("main", text);
    }

    private void submit(String opener, String verb, String... fields) throws Exception {
        browser.submit(opener, verb, fields);
        assertThat(browser.formError()).isEmpty();
    }

    /** Returns the error of a form, and closes it. */
    private String refused(String opener, String verb, String... fields) throws Exception {
        browser.submit(opener, verb, fields);
        String error = browser.formError();
        photograph("form");
        browser.press("Cancel");
        browser.await("!document.querySelector('dialog')");
        assertThat(error).doesNotContain("--", "'queztl ");
        return error;
    }

    private void pressDimmed(String reason) throws Exception {
        browser.await("!!document.querySelector('tbody [aria-disabled]')");
        browser.value("document.querySelector('tbody [aria-disabled]').click()");
        browser.awaitText("#messages", reason);
    }

    /** At a phone's width, too, where nothing may be out of view. */
    private void photograph(String name) throws Exception {
        Files.write(Path.of("target/web-mistakes-%s.png".formatted(name)), browser.picture());
        browser.resize(375, 800);
        browser.await("innerWidth === 375");
        Files.write(Path.of("target/web-mistakes-%s-phone.png".formatted(name)), browser.picture());
        assertThat(
                        browser.value(
                                "[...document.querySelectorAll('main button, dialog button')].filter(e => e.checkVisibility() && (r => r.left < 0 || r.right > 375)(e.getBoundingClientRect())).map(e => e.textContent)"))
                .isEmpty();
        browser.resize(1200, 850);
    }

    private String exec(String vm, String script) throws Exception {
        return owner.done(
                        "POST",
                        "/v1/vms/%s/exec".formatted(vm),
                        Json.write(Map.of("command", List.of("sh", "-c", script))))
                .path("output")
                .asString();
    }

    @Test
    void vm_isRefusedWhatWouldHarmIt_inTheWordsOfItsForms() throws Exception {
        visit("networks", "No networks");
        assertThat(refused("Create network", "Create", "name", "own", "subnet", "10.0.2.0/24"))
                .contains("each VM has 10.0.2.0/24");
        submit("Create network", "Create", "name", "a b", "subnet", "10.0.0.0/16");
        owner.done(
                "POST",
                "/v1/volumes",
                Json.write(Map.of("name", "data", "disk", true, "sizeBytes", 40 << 20)));
        visit("", "No VMs");
        assertThat(refused("Create VM", "Create", "volumes", "data:/proc"))
                .contains("“Volumes and folders”: cannot mount at /proc");
        submit(
                "Create VM",
                "Create",
                "name",
                "web",
                "memory",
                "128M",
                "ports",
                "80",
                "volumes",
                "data:/data");
        browser.awaitText(".xterm-rows", "# ");
        joinAWideNetwork();
        resize();
        shareADiskVolume();
        removeARestoredVolume();
        deleteWhatIsInUse();
    }

    private void joinAWideNetwork() throws Exception {
        browser.press("Overview");
        submit("Join a network", "Connect");
        submit("Add interface", "Add");
        browser.awaitText(".facts", "Interface 0in a b");
        browser.awaitText(".facts", "Interface 1its own network");
        photograph("vm");
        owner.done("PATCH", "/v1/vms/web", "{\"remove\": {\"nets\": [\"1\"]}}");
        exec("web", "echo hello >/data/index.html; sync; httpd -h /data");
        String port = owner.done("GET", "/v1/vms/web").path("ports").path(0).asString();
        assertThat(Tool.run("curl", "-sm60", "--noproxy", "*", "http://" + port.split("->", -1)[0]))
                .contains("hello");
    }

    private void resize() throws Exception {
        assertThat(refused("Edit", "Save", "memory", "10M")).contains("at least 72M with “Memory”");
        assertThat(refused("Edit", "Save", "cpus", "2")).endsWith("check “Restart if needed”.");
        browser.press("Edit");
        browser.fill("maxMemory", "256M");
        browser.fill("memory", "160M");
        browser.value("document.querySelector('[name=mayRestart]').click()");
        browser.press("Save");
        assertThat(browser.formError()).isEmpty();
        browser.awaitText(".facts", "160 MiB, up to 256 MiB");
        browser.awaitText(".summary", "running");
    }

    private void shareADiskVolume() throws Exception {
        submit("Snapshot", "Take snapshot", "name", "saved");
        browser.press("Snapshots");
        pressDimmed("its disk volume 'data' is not rolled back with it");
        visit("", "web");
        assertThat(refused("Create VM", "Create", "volumes", "data:/data"))
                .contains("disk volume 'data' is in use by VM 'web'");
        assertThat(own.run("run", "-v", "data:/data", "--exec", "true").err())
                .contains("is in use by VM 'web'");
    }

    private void removeARestoredVolume() throws Exception {
        visit("snapshots", "saved");
        submit("Restore", "Restore", "name", "copy", "ports", "80");
        browser.awaitText(".facts", "its own copy of a volume");
        exec("copy", "echo later >/data/later");
        browser.press("Add volume");
        browser.awaitText("dialog option:disabled", "data (in use by web)");
        browser.press("Cancel");
        owner.refused(
                409,
                "PATCH",
                "/v1/vms/copy",
                "{\"add\": {\"volumes\": [\"data:/more\"]}, \"remove\": {\"volumes\": [\"/data\"]}}");
        assertThat(exec("copy", "cat /data/later")).as("after the refusal").isEqualTo("later\n");
        submit("Remove", "Remove");
        browser.await("!document.querySelector('.facts').textContent.includes('own copy')");
        visit("volumes", "copy-data");
        visit("vm/copy", "Volumes, folders");
        submit("Add volume", "Add", "source", "copy-data", "path", "/again");
        assertThat(exec("copy", "cat /again/index.html /again/later")).isEqualTo("hello\nlater\n");
    }

    private void deleteWhatIsInUse() throws Exception {
        visit("networks", "a b");
        pressDimmed("Cannot delete a b: it is in use by ");
        visit("volumes", "copy-data");
        pressDimmed("Cannot delete copy-data: it is in use by copy.");
        visit("vm/copy", "running");
        browser.press("Stop");
        browser.awaitText(".summary", "ended");
        assertThat(refused("Edit", "Save", "memory", "9999G")).contains("does not fit");
        visit("", "powered off, ");
        browser.value("document.querySelector('thead input').click()");
        browser.value("[...document.querySelectorAll('.tools .bad')].at(-1).click()");
        browser.awaitText("dialog", "Delete copy?");
        browser.press("Delete");
        browser.awaitText("#messages", "Cannot delete web: it is running; stop it first.");
        photograph("skipped");
        own.done("rm", "-f", "web");
        visit("networks", "a b");
        submit("Delete", "Delete");
        browser.awaitText("main", "No networks");
    }

    @Test
    void mistypedCommand_isShownOnTheTabThatOpens() throws Exception {
        submit("Create VM", "Create", "memory", "128M", "command", "ngnix");
        browser.awaitText("main .warning", "failed with status 127");
        browser.awaitText("main .warning pre", "ngnix: not found");
        photograph("command");

        own.done("run", "-d", "--name=sleeper", "-m=128M", "--exec", "exec sleep 1000");
        visit("vm/sleeper/output", "running");
        browser.press("Stop");
        browser.awaitText(".summary", "ended");
        visit("", "stopped, ");
        assertThat(own.done("ps", "-a")).contains("stopped, ");
    }

    private void runTiny(String name) throws Exception {
        own.done(
                "run",
                "-d",
                "--name=" + name,
                "-m=16M",
                "--kernel=" + TinyKernel.HALT.write(folder));
    }

    @Test
    void renamedVm_keepsItsSnapshotScheduleAndBackup_andItsSuccessorHasNone() throws Exception {
        runTiny("db");
        own.done("snapshot", "db", "saved");
        visit("vm/db/backups", "No schedule backs this VM up.");
        submit("Schedule backups", "Save", "place", folder.resolve("backups").toString());
        browser.awaitText("main", " ago");
        String backup = own.done("backup", "ls", "-q", "--from", folder + "/backups").strip();
        assertThat(backup).startsWith("db-");
        own.done("rename", "db", "old");
        runTiny("db");

        visit("vm/old/snapshots", "saved");
        visit("vm/old/backups", backup);
        submit("Edit schedule", "Save", "every", "5d");
        browser.awaitText("main tbody", "5d");
        assertThat(browser.value("main.querySelector('tbody').textContent")).contains(" ago");

        visit("vm/db/snapshots", "No snapshots yet");
        visit("vm/db/backups", "No schedule backs this VM up.");
        browser.awaitText("main", "No backups");
    }

    @Test
    void createWhoseFormIsClosed_leavesTheKeyboardWithAnotherVm() throws Exception {
        runTiny("typed");
        browser.value(
                """
                !!(window.fetch = (real => (path, options) => options.method === 'POST' && path.startsWith('/v1/vms')
                    ? new Promise(go => window.release = go).then(() => real(path, options))
                    : real(path, options))(fetch.bind(window)))
                """);
        browser.submit("Create VM", "Create", "name", "late", "memory", "128M");
        browser.await("!!window.release");
        browser.press("Close");
        visit("vm/typed/terminal", "running");
        String typing = "document.activeElement.matches('.xterm-helper-textarea')";
        browser.await(typing);

        browser.value("release()");
        browser.awaitText("#messages", "Open");

        assertThat(browser.value("location.hash + ' ' + " + typing))
                .isEqualTo("#/vm/typed/terminal true");
    }

    @Test
    void backups_showTheirWarningsPlacesAndDamage() throws Exception {
        Path notes =
                Path.of(
                        owner.done("POST", "/v1/volumes", "{\"name\": \"notes\"}")
                                .path("folder")
                                .asString());
        Files.writeString(Files.createDirectory(notes.resolve("sub")).resolve("list"), "buy tea");
        Files.createSymbolicLink(notes.resolve("link"), Path.of("sub"));
        Path shared = Files.createDirectory(folder.resolve("shared"));
        owner.done(
                "POST",
                "/v1/vms",
                Json.write(
                        Map.of(
                                "name",
                                "idle",
                                "start",
                                false,
                                "volumes",
                                List.of("notes:/notes", shared + ":/shared"))));
        Path place = folder.resolve("backups");
        visit("backups", "Open a place to see");
        submit("Open a place", "Open", "place", folder.resolve("mistyped").toString());
        browser.awaitText("main", "The backups cannot be listed.");
        submit("Create backup", "Create", "place", place.toString());
        browser.awaitText("#messages .warning", shared.toString());

        own.done("backup", "create", "idle", "--to", place.toString());
        browser.awaitText(".tools", "2 of 2");
        own.done("backup", "create", "idle", "--to", folder.resolve("other").toString());
        browser.awaitText(".place", "other");
        photograph("backups");
        downloadThroughALink();

        try (Stream<Path> files = Files.walk(place)) {
            for (Path pack :
                    files.filter(file ->
                                    Files.isRegularFile(file) && file.toString().endsWith(".pack"))
                            .toList()) {
                byte[] bytes = Files.readAllBytes(pack);
                bytes[bytes.length / 8] ^= 1;
                Files.write(pack, bytes);
            }
        }
        browser.press("Verify");
        browser.awaitText("#messages .bad", "is damaged");
        visit("tasks", "done, with warnings");
        browser.awaitText("tbody tr .state", "failed");
        photograph("tasks");
        assertThat(own.done("tasks")).contains("is damaged", shared.toString());
    }

    private void downloadThroughALink() throws Exception {
        browser.press("Files");
        browser.fill("source", "notes");
        browser.awaitText("dialog tbody", "→ sub");
        browser.value(
                "(f => f.dispatchEvent(new Event('input'), f.value = 'link'))(document.querySelector('dialog [name=filter]'))");
        browser.awaitText("dialog .tools", "1 of 2");
        browser.press("Open");
        browser.awaitText("dialog tbody", "list");
        photograph("files");
        // The browser must not save the file in the user's folder.
        browser.value(
                "!!(HTMLAnchorElement.prototype.click = function () { window.named = this.download; })");
        browser.value("!!(URL.createObjectURL = b => b.text().then(t => window.saved = t) && '')");
        browser.press("Download");
        browser.await("window.saved === 'buy tea' && window.named === 'list'");
        browser.press("Close");
    }

    @Test
    void revokedToken_signsOutOnlyItsOwnTab() throws Exception {
        browser.value(
                "!!(window.other = window.open('#%s/images'))"
                        .formatted(owner.newToken("eve", "viewer")));
        browser.await("other.caller.textContent === 'eve, viewer'");
        owner.done("DELETE", "/v1/tokens/eve");
        browser.value("other.location.hash = '#/volumes'");
        browser.await("other.main.textContent.includes(\"Token 'eve' was revoked\")");
        browser.value("other.close()");
        visit("tokens", "No tokens");

        browser.value("location.hash = '#%s/'".formatted("0".repeat(64)));
        browser.awaitText("main", "The daemon does not know this token.");
        photograph("refused");
        browser.open(owner.address().replaceFirst("/?$", "/manual"));
        browser.await("location.pathname === '/manual/'");
    }
}
