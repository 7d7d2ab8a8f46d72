package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.Vm;
import io.queztl.VmHost;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.json.Json;
import io.queztl.e2e.support.Loopback;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmStore;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Each role does its tasks in the web console, and is offered no others. One browser, one daemon in
 * a cluster of one, and one guest serve all. It leaves pictures in {@code target}.
 */
@Timeout(900)
@SuppressWarnings("NullAway.Init")
@WhenChanged({"api.access", "daemon.*"})
class WebRolesTest extends OwnFoldersFixture {
    private static final String MARKUP = "<img src=x onerror=window.ran=1>";
    private static final List<String> ROLES = List.of("viewer", "operator", "admin");

    /**
     * For each page: its address, a text that shows that it has loaded, and what it offers a
     * viewer, an operator in addition, and an admin in addition. Only an admin can change the VM
     * "tied".
     */
    private static final String OFFERS =
            """
             | tied | | Create VM, Shell, Start, Stop |
            vm/web | Published port | Backups, JSON, Output, Overview, Snapshots | Add interface, Add volume, Disconnect, Edit, Force stop, Fork, Join a network, Migrate, Pause, Publish ports, Remove, Restart, Shell, Snapshot, Stop, Terminal, Unpublish | Add disk, Back up
            vm/tied | onerror | Backups, JSON, Output, Overview, Snapshots | Start | Add disk, Add folder, Add interface, Add volume, Back up, Delete, Edit, Join a network, Migrate, Publish ports, Remove, Shell, Terminal
            vm/idle/backups | 30 daily | Backups, JSON, Output, Overview, Snapshots | Delete, Edit, Migrate, Shell, Start, Terminal | Back up, Edit schedule, Files, Open a place, Restore, Restore volume, Schedule backups, Unprotect, Unschedule, Verify
            images | Images | | Pull |
            volumes | spare | | Create volume, Enlarge | Delete
            networks | web | | Connect a VM, Create network |
            snapshots | saved | | Delete, Restore |
            nodes | set aside | | Migrate | Add node, Drain
            groups | A group runs | | Create group |
            backups | 30 daily | | | Create backup, Edit schedule, Files, Open a place, Restore, Restore several, Restore volume, Schedule backups, Unprotect, Unschedule, Verify
            """;

    private final Map<String, String> secrets = new HashMap<>();
    private Api owner;
    private Browser browser;

    @Test
    void eachRole_doesItsTasks_andIsOfferedNoOthers() throws Exception {
        owner = RunningDaemon.start(own).api();
        new Laptop(folder).done("cluster init --name a --address " + Loopback.subnet() + 1);
        for (String role : ROLES) {
            secrets.put(role, owner.newToken(role, role));
        }
        Path shared = Files.createDirectory(folder.resolve(MARKUP));
        owner.done(
                "POST",
                "/v1/vms",
                Json.write(
                        Map.of(
                                "name",
                                "tied",
                                "start",
                                false,
                                "volumes",
                                List.of(shared + ":/books"))));
        owner.done("POST", "/v1/volumes", Json.write(Map.of("name", "spare")));
        AsideStore.of(new Laptop(folder).home())
                .create(
                        new AsideStore.Origin(VmStore.newId(), "old", 1, Instant.now(), MARKUP),
                        new VmMetadata(Instant.now(), folder, Restart.NO, false, Map.of()),
                        "{}",
                        (_, _) -> {});
        try (Browser started = Browser.start(folder)) {
            browser = started;
            browser.open(owner.address());
            browser.awaitText("h1", "No token");
            operatorBuildsAServer();
            adminSchedulesBackups();
            for (String role : ROLES) {
                checkOffers(role);
            }
            assertThat(owner.done("GET", "/v1/audit").findValuesAsString("result"))
                    .containsOnly("done");
            ownerEntersTheGuest();
            adminRestoresABackup();
            adminDownloadsAFile();
            checkOffersForAContainer();
            adminChangesDevices();
            adminWatchesATask();
            lateResult_leavesTheShellAlone();
            operatorTakesItApart();
            assertThat(browser.value("window.ran ?? null")).isEqualTo("null");
        }
    }

    private void visit(String role, String page, String text) throws Exception {
        browser.value(
                "(main.replaceChildren(), location.hash = '#%s/%s')"
                        .formatted(secrets.get(role), page));
        browser.awaitText("main", text);
    }

    /** Opens a dialog, fills its fields, which are pairs of name and value, and submits it. */
    private void submit(String opener, String verb, String... fields) throws Exception {
        browser.submit(opener, verb, fields);
        assertThat(browser.formError()).isEmpty();
    }

    private void photograph(String name) throws Exception {
        Files.write(Path.of("target/web-roles-%s.png".formatted(name)), browser.picture());
    }

    private void awaitFacts(String text, boolean present) throws Exception {
        browser.await(
                "document.querySelector('.facts').textContent.includes(%s) === %s || !!document.querySelector('#messages .bad')"
                        .formatted(Json.write(text), present));
        assertThat(browser.value("document.querySelector('#messages .bad')?.innerText ?? ''"))
                .isEmpty();
    }

    private String exec(String script) throws Exception {
        return owner.done(
                        "POST",
                        "/v1/vms/web/exec",
                        Json.write(Map.of("command", List.of("sh", "-c", script))))
                .path("output")
                .asString();
    }

    private void operatorBuildsAServer() throws Exception {
        visit("operator", "volumes", "spare");
        submit("Create volume", "Create", "name", "data", "kind", "disk", "size", "0.04");
        visit("operator", "networks", "No networks");
        submit("Create network", "Create", "name", "back", "subnet", "10.66.0.0/24");
        visit("operator", "", "tied");
        submit("Create VM", "Create", "name", "web", "memory", "128M", "nets", "back");
        browser.awaitText(".xterm-rows", "# ");
        submit("Snapshot", "Take snapshot", "name", "saved");
        browser.press("Overview");
        awaitFacts("back at 10.66.0.", true);
        submit("Add volume", "Add", "source", "data", "path", "/data");
        assertThat(exec("cat /proc/mounts")).contains(" /data ");
        submit("Publish ports", "Publish", "ports", "80");
        awaitFacts("→ 80", true);
    }

    private void adminSchedulesBackups() throws Exception {
        owner.done("POST", "/v1/volumes", Json.write(Map.of("name", "notes")));
        Files.writeString(
                Files.createDirectory(volume("notes").resolve("sub")).resolve(MARKUP), "buy tea");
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
                                List.of("notes:/notes"))));
        visit("admin", "vm/idle/backups", "No schedule");
        String place = folder.resolve("backups " + MARKUP).toString();
        submit(
                "Schedule backups",
                "Save",
                "place",
                place,
                "every",
                "90m",
                "verify",
                "7d",
                "last",
                "24",
                "daily",
                "30");
        browser.awaitText("#backups tbody", "90m24 last, 30 daily");
        browser.press("Protect");
        browser.awaitText("#backups", "protected");
        photograph("backups");

        // Another interval leaves the rest as it is.
        browser.press("Edit schedule");
        browser.fill("every", "2h");
        photograph("schedule");
        browser.press("Save");
        browser.awaitText("#backups tbody", "2h24 last, 30 daily");
        browser.awaitText("#backups tbody", "every 7d");
    }

    private void adminRestoresABackup() throws Exception {
        visit("admin", "vm/idle/backups", "protected");
        submit("Unschedule", "Unschedule");
        browser.awaitText("#backups", "No schedule");
        submit("Restore", "Restore", "suffix", "-copy");
        browser.awaitText("h1", "idle-copy");

        visit("admin", "backups", "protected");
        submit("Restore volume", "Restore", "name", "saved");
        assertThat(volume("saved").resolve("sub").resolve(MARKUP)).hasContent("buy tea");

        visit("admin", "backups", "protected");
        submit("Restore several", "Restore", "backups", "idle", "suffix", "-set");
        browser.awaitText("main", "idle-set");
    }

    private Path volume(String name) {
        return VolumePaths.folder(new Laptop(folder).home(), name);
    }

    private void adminDownloadsAFile() throws Exception {
        visit("admin", "backups", "protected");
        photograph("place");
        browser.press("Files");
        browser.fill("source", "notes");
        browser.awaitText("dialog tbody", "sub");
        browser.press("Open");
        browser.awaitText("dialog tbody", "onerror");
        photograph("files");
        // The browser must not save the file in the user's folder.
        browser.value("!!(HTMLAnchorElement.prototype.click = () => {})");
        browser.value("!!(URL.createObjectURL = b => b.text().then(t => window.saved = t) && '')");
        browser.press("Download");
        browser.await("!!window.saved?.includes('buy tea')");
        browser.press("Close");
    }

    private void checkOffersForAContainer() throws Exception {
        Path vm = VmStore.of(new Laptop(folder).home()).get("idle-set").folder();
        Files.writeString(
                vm.resolve(StoredVm.CONTAINER),
                Json.write(
                        Map.of(
                                "version",
                                1L,
                                "Image",
                                "",
                                "Config",
                                Map.of(),
                                "HostConfig",
                                Map.of())));
        visit("admin", "vm/idle-set", "/notes");
        assertThat(shown(".facts button")).isSubsetOf("Join a network");
    }

    private void ownerEntersTheGuest() throws Exception {
        Laptop node = new Laptop(folder);
        Path copy = folder.resolve("copy");
        node.done("exec web touch /data/note");
        node.done("cp web:/data/note " + copy);
        Vm web = VmHost.of(node.home().environment()).attach("web");
        web.exec("echo", "hunter2");
        web.copyIn(copy, "/copy");
        assertThat(owner.done("GET", "/v1/audit?limit=4").findValuesAsString("subject"))
                .containsExactly("web touch", "web:/data/note " + copy, "web echo", "web to /copy");
    }

    private void checkOffers(String role) throws Exception {
        for (String line : OFFERS.lines().toList()) {
            String[] cells = line.split("\\|", -1);
            String page = cells[0].strip();
            visit(role, page, cells[1].strip());
            boolean hasBackups = page.endsWith("backups") && role.equals("admin");
            if (hasBackups) {
                browser.awaitText("main", "protected");
            }
            String allowed = String.join(",", List.of(cells).subList(2, 3 + ROLES.indexOf(role)));
            List<String> offered =
                    new ArrayList<>(shown("main :is(button, .button):not(th *, [aria-disabled])"));
            if (page.equals("images") && !role.equals("viewer")) {
                offered.removeAll(List.of("Run", "Delete")); // of the images that tests share
            }
            // Those of a second backup.
            offered.removeIf(text -> hasBackups && text.equals("Protect"));
            offered.removeIf(text -> hasBackups && text.equals("Delete") && page.equals("backups"));
            assertThat(offered)
                    .as("%s on the page '%s'", role, page)
                    .hasSameElementsAs(words(allowed));
        }
        List<String> pages = shown("nav a");
        assertThat(pages.contains("Tasks")).isEqualTo(!role.equals("viewer"));
        for (String page : List.of("Backups", "Tokens", "Audit log")) {
            assertThat(pages.contains(page)).isEqualTo(role.equals("admin"));
        }
    }

    private List<String> shown(String selector) throws Exception {
        return words(
                browser.value(
                        "[...document.querySelectorAll('%s')].filter(e => e.checkVisibility()).map(e => e.textContent)"
                                .formatted(selector)));
    }

    private static List<String> words(String text) {
        return text.replace(',', '\n')
                .lines()
                .map(String::strip)
                .filter(word -> !word.isEmpty())
                .toList();
    }

    private void adminChangesDevices() throws Exception {
        Path disk = Files.write(folder.resolve("extra.raw"), new byte[1 << 20]);
        visit("admin", "vm/web", "Published port");
        submit("Add disk", "Add", "disk", disk + ",format=raw");
        awaitFacts("extra.raw", true);
        assertThat(exec("cat /sys/block/*/serial")).contains("extra.raw");
        submit("Remove", "Remove"); // the last device
        awaitFacts("extra.raw", false);

        visit("admin", "vm/tied", "onerror");
        submit("Add folder", "Add", "source", folder.resolve(MARKUP).toString(), "path", "/again");
        awaitFacts("/again", true);
        photograph("devices");
        submit("Publish ports", "Publish", "ports", "53/udp");
        awaitFacts("53/udp", true);
        submit("Unpublish", "Unpublish");
        awaitFacts("53/udp", false);
        submit("Add interface", "Add", "net", "back");
        awaitFacts("Networkback", true);
    }

    /** The registry never answers, so its pull lasts. */
    private void adminWatchesATask() throws Exception {
        try (ServerSocket registry = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            owner.done(
                    "POST",
                    "/v1/images",
                    Json.write(
                            Map.of(
                                    "image",
                                    "127.0.0.1:%d/slow".formatted(registry.getLocalPort()))));
            visit("admin", "tasks", "pull");
            assertThat(shown("tbody tr:has(progress) .state")).containsExactly("running");
            browser.awaitText("tbody", "doneschedule ");
            photograph("tasks");
        }
        visit("operator", "tasks", "snapshot");
        assertThat(shown("tbody .name > *")).containsExactly("snapshot", "web", "create", "web");
    }

    /** The page holds the response back until the user is in another VM's shell. */
    private void lateResult_leavesTheShellAlone() throws Exception {
        visit("admin", "", "tied");
        browser.value(
                """
                (real => window.fetch = (path, options) => real(path, options).then(response =>
                  path.startsWith('/v1/vms?wait') ? new Promise(go => window.release = () => go(response)) : response))(fetch)
                """);
        browser.submit("Create VM", "Create", "name", "late", "memory", "128M");
        browser.press("Close");
        visit("admin", "vm/web/shell", "# ");
        browser.await("!!window.release");
        browser.value("release()");
        browser.awaitText("#messages", "Created and started VM 'late'. Open");
        browser.type("touch /typed; echo $((6 * 7))");
        browser.awaitText("#shell .xterm-rows", "42");
        assertThat(exec("ls /")).contains("typed");
    }

    private void operatorTakesItApart() throws Exception {
        visit("operator", "vm/web", "Published port");
        submit("Unpublish", "Unpublish");
        awaitFacts("→ 80", false);
        submit("Remove", "Remove");
        awaitFacts("/data", false);
        assertThat(exec("cat /proc/mounts")).doesNotContain(" /data ");
        submit("Edit", "Save", "ha", "on");
        awaitFacts("Failoveron", true);
    }
}
