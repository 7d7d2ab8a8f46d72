package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.VmHost;
import io.queztl.base.json.Json;
import io.queztl.e2e.docker.Npm;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.e2e.support.Tool;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.node.LocalNode;
import java.io.InputStream;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.WebSocket;
import java.net.http.WebSocketHandshakeException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Roles, the audit log, and the clients of the REST API, on one daemon. */
@Timeout(900)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init")
class AccessTest {
    private static final List<String> ROLES = List.of("none", "viewer", "operator", "admin");
    private static final String MARKUP = "<img src=x onerror=window.ran=1>";

    private final HttpClient http = HttpClient.newHttpClient();
    private final Map<String, String> secrets = new HashMap<>();
    private Path folder;
    private OwnFolders own;
    private Api owner;
    private Api operator;

    @BeforeAll
    void start(@TempDir Path shared) throws Exception {
        folder = shared;
        own = new OwnFolders(folder);
        owner = RunningDaemon.start(own).api();
        for (String role : ROLES.subList(1, ROLES.size())) {
            secrets.put(role, owner.newToken(role, role));
        }
        operator = owner.with(secret("operator"));
    }

    @AfterAll
    void stop() throws Exception {
        http.shutdownNow();
        own.stopAll();
    }

    private String secret(String role) {
        return Objects.requireNonNull(secrets.get(role));
    }

    /** ' stands for JSON's quotes, and @ for the test's folder. */
    private String json(String text) {
        return text.replace('\'', '"').replace("@", folder.toString());
    }

    private int status(String secret, String method, String path, boolean socket) throws Exception {
        String url = owner.address() + path.replaceAll("\\{\\w+}", "missing");
        if (socket) {
            try {
                http.newWebSocketBuilder()
                        .subprotocols("queztl", "token." + secret)
                        .buildAsync(
                                URI.create(url.replace("http:", "ws:")),
                                new WebSocket.Listener() {})
                        .get()
                        .abort();
                return 101;
            } catch (ExecutionException e) {
                return ((WebSocketHandshakeException) Objects.requireNonNull(e.getCause()))
                        .getResponse()
                        .statusCode();
            }
        }
        HttpResponse<InputStream> response =
                http.send(
                        HttpRequest.newBuilder(URI.create(url))
                                .header("Authorization", "Bearer " + secret)
                                .method(method, HttpRequest.BodyPublishers.noBody())
                                .build(),
                        HttpResponse.BodyHandlers.ofInputStream());
        try (InputStream body = response.body()) {
            if (response.headers().firstValue("Content-Length").isPresent()) {
                body.readAllBytes();
            }
        }
        return response.statusCode();
    }

    /** ContractTest shows that the document has every route. */
    @Test
    void everyRouteAndWebSocket_admitsExactlyItsRoles() throws Exception {
        Map<String, String> all = new HashMap<>(secrets);
        String expired =
                owner.done(
                                "POST",
                                "/v1/tokens",
                                json("{'name':'expired','role':'admin','validSeconds':1}"))
                        .path("secret")
                        .asString();
        String revoked = owner.newToken("revoked", "admin");
        for (String secret : List.of(expired, revoked)) {
            try (Socket events = owner.with(secret).connect("/v1/events")) {
                boolean open =
                        new String(
                                        events.getInputStream().readNBytes(12),
                                        StandardCharsets.US_ASCII)
                                .endsWith("200");
                if (secret.equals(revoked)) {
                    assertThat(open).isTrue();
                    owner.done("DELETE", "/v1/tokens/revoked");
                }
                if (open) {
                    events.getInputStream().readAllBytes(); // the stream ends with its token
                }
            }
        }
        all.putAll(Map.of("expired", expired, "revoked", revoked, "wrong", "0".repeat(64)));
        List<String> ids = new ArrayList<>();
        for (var path : owner.done("GET", "/openapi.json").path("paths").properties()) {
            for (var route : path.getValue().properties()) {
                String method = route.getKey().toUpperCase(Locale.ROOT);
                if (path.getKey().equals("/v1/login")) {
                    // Only an appliance's code opens it; no token does.
                    for (String token : all.values()) {
                        assertThat(status(token, method, path.getKey(), false)).isEqualTo(401);
                    }
                    continue;
                }
                int needed = ROLES.indexOf(route.getValue().path("x-role").asString(""));
                int least =
                        !method.equals("GET")
                                ? 2
                                : path.getKey().matches("/health|/openapi.json") ? 0 : 1;
                assertThat(needed).as(path.getKey()).isGreaterThanOrEqualTo(least);
                ids.add(route.getValue().path("operationId").asString(""));
                for (var token : all.entrySet()) {
                    int has = Math.max(0, ROLES.indexOf(token.getKey()));
                    var result =
                            assertThat(
                                            status(
                                                    token.getValue(),
                                                    method,
                                                    path.getKey(),
                                                    route.getValue().path("responses").has("101")))
                                    .as("%s %s as %s", method, path.getKey(), token.getKey());
                    if (has >= needed) {
                        result.isNotIn(401, 403, 405, 500);
                    } else {
                        result.isEqualTo(has == 0 ? 401 : 403);
                    }
                }
            }
        }
        assertThat(ids).hasSizeGreaterThan(90).doesNotHaveDuplicates().doesNotContain("");
        assertThat(owner.with(secret("admin")).done("POST", "/v1/web").path("url").asString())
                .endsWith(secret("admin"));
        assertThat(owner.with(secret("viewer")).done("GET", "/v1/tasks")).isEmpty();
        assertThat(owner.done("GET", "/v1/audit?limit=1000").toString())
                .contains("'expired' expired at", "'revoked' was revoked", "(unknown)")
                .doesNotContain(all.values());
    }

    @Test
    void operator_getsNothingOfTheHost() throws Exception {
        Files.createDirectories(folder.resolve("other/queztl/volumes/files/_data"));
        operator.done("POST", "/v1/volumes", json("{'name':'files'}"));
        operator.done(
                "POST", "/v1/volumes", json("{'name':'block','disk':true,'sizeBytes':33554432}"));
        new LocalNode(new Laptop(folder).home())
                .volumes()
                .createOnFolder("bound", Map.of(), folder.resolve("other"));
        String daemon = URI.create(owner.address()).getAuthority();
        String members =
                """
                'volumes':['@:/a']
                'volumes':['@/missing:/a']
                'volumes':['bound:/a']
                'disks':['@/disk,format=raw,ro']
                'disks':['restored/disk0.qcow2,format=qcow2']
                'disks':['@/queztl/volumes/files/_data/disk.raw,format=raw']
                'disks':['nbd://DAEMON/a,format=nbd']
                'cdrom':'@/disc'
                'firmware':'@/rom'
                'ports':['DAEMON:80']
                'allow':['DAEMON']
                'image':'DAEMON/a'
                'nets':['user,host-access']
                'nets':['tap']
                'spec':{'version':1,'guest':{'kind':'kernel','initrd':'@/initrd'}}
                'spec':{'version':1,'guest':{'kind':'saved','snapshot':'@','origin':{'kind':'stock'}}}
                'spec':{'version':1,'inspection':{'gdb':0}}
                {'kind':'share','tag':'a','folder':'@/other/queztl/volumes/files/_data'}
                {'kind':'share','tag':'a','volume':'block'}
                {'kind':'disk','volume':'block','format':'qcow2','overlay':true}
                {'kind':'port','name':'a','socket':'@/socket'}
                {'kind':'net','link':{'kind':'user'},'capture':'@/capture'}
                {'kind':'gpu','backend':'host'}
                """;
        for (String line : members.replace("DAEMON", daemon).lines().toList()) {
            String member =
                    line.startsWith("{") ? "'spec':{'version':1,'devices':[" + line + "]}" : line;
            assertThat(
                            operator.refused(
                                    403, "POST", "/v1/vms", json("{'start':false," + member + "}")))
                    .contains("only an admin");
        }
        operator.refused(
                403,
                "POST",
                "/v1/groups?wait=60",
                json("{'name':'a','vm':{'image':'" + daemon + "/a'}}"));
        operator.refused(403, "POST", "/v1/networks", json("{'name':'a','bridge':'queztl-test'}"));
        operator.refused(403, "POST", "/v1/snapshots?hostAccess=true", null);
        operator.done(
                "POST",
                "/v1/vms",
                json(
                        "{'name':'plain','start':false,'screen':true,'ports':['80'],'volumes':['files:/a','block:/b']}"));
        operator.done(
                "PATCH",
                "/v1/vms/plain",
                json(
                        "{'remove':{'volumes':['block']},'add':{'volumes':['files:/c'],'nets':['user'],'ports':['81']}}"));
        assertThat(operator.done("GET", "/v1/vms/plain").at("/spec/mounts").toString())
                .contains("/c")
                .doesNotContain("/b");
        for (String added :
                List.of(
                        "'disks':['@/disk']",
                        "'volumes':['@:/d']",
                        "'volumes':['bound:/d']",
                        "'nets':['tap']",
                        "'ports':['" + daemon + ":82']")) {
            operator.refused(403, "PATCH", "/v1/vms/plain", json("{'add':{" + added + "}}"));
        }
        operator.refused(403, "PATCH", "/v1/vms/plain", json("{'storage':'rbd:pool'}"));
        operator.done("DELETE", "/v1/vms/plain");
        operator.done(
                "POST",
                "/v1/vms",
                json("{'name':'cloud','start':false,'distro':'debian:12','screen':true}"));

        String secret = "'start':false,'image':'" + daemon + "/a','environment':{'KEY':'hush'}";
        owner.done(
                "POST", "/v1/vms", json("{'name':'tied','start':false,'volumes':['@/other:/a']}"));
        owner.done("POST", "/v1/vms", json("{'name':'quiet'," + secret + "}"));
        assertThat(owner.done("GET", "/v1/vms/quiet").toString()).contains("hush");
        assertThat(owner.with(secret("viewer")).done("GET", "/v1/vms/quiet").toString())
                .contains("***")
                .doesNotContain("hush");
        operator.refused(403, "POST", "/v1/vms/tied/exec", json("{'command':['true']}"));
        for (String route : List.of("console", "screen", "screenshot", "files?path=/a")) {
            operator.refused(403, "GET", "/v1/vms/tied/" + route, null);
        }
        for (String route : List.of("fork", "snapshot", "migrate")) {
            operator.refused(403, "POST", "/v1/vms/tied/" + route + "?wait=60", null);
        }
        operator.done("POST", "/v1/vms/tied/stop?wait=60");
    }

    /** Returns the first JSON value of the engine's response. */
    private JsonNode docker(String method, String path, String body) throws Exception {
        String response =
                Tool.run(
                        "curl",
                        "-sSf",
                        "--unix-socket",
                        folder.resolve("queztl/docker-engine").toString(),
                        "-X",
                        method,
                        "-H",
                        "Content-Type: application/json",
                        "--data-binary",
                        body,
                        "http://docker" + path);
        return JsonMapper.shared().readTree(response.lines().findFirst().orElse("{}"));
    }

    @Test
    void auditLog_hasTheChangesOfEveryFrontEnd_byName() throws Exception {
        String id =
                owner.done("POST", "/v1/vms", json("{'name':'first','start':false}"))
                        .path("id")
                        .asString();
        owner.with(secret("viewer")).refused(403, "GET", "/v1/vms/" + id + "/screenshot", null);
        Laptop node = new Laptop(folder);
        node.done("rename " + id + " second");
        node.done("update second --cpus 2");
        node.done("inspect second");
        new OwnFolders(folder)
                .done(
                        "run",
                        "--name=brief",
                        "-m",
                        "16M",
                        "--kernel=" + TinyKernel.POWER_OFF.write(folder));
        node.done("volume create logged --label note=hunter2");
        VmHost.of(node.home().environment()).attach(id).rename("third");
        node.done("rm third");
        Path archive = folder.resolve("image.tar");
        Tool.run("tar", "-C", "/", "-cf", archive.toString(), "etc/passwd");
        String image =
                docker("POST", "/images/create?fromSrc=-&repo=tiny&tag=1", "@" + archive)
                        .path("status")
                        .asString();
        String container =
                docker(
                                "POST",
                                "/containers/create?name=fourth",
                                json("{'Image':'tiny:1','Cmd':['true']}"))
                        .path("Id")
                        .asString();
        docker("POST", "/containers/" + container + "/rename?name=fifth", "");
        docker("PUT", "/containers/" + container + "/archive?path=/etc", "@" + archive);
        docker("DELETE", "/containers/" + container, "");
        docker("DELETE", "/volumes/logged", "");
        assertThat(
                        owner.done("GET", "/v1/audit?limit=14")
                                .path("entries")
                                .valueStream()
                                .map(entry ->
                                        Stream.of("from", "result", "action", "subject")
                                                .map(member -> entry.path(member).asString())
                                                .collect(Collectors.joining(" "))))
                .containsExactly(
                        "127.0.0.1 done vm.create first",
                        "127.0.0.1 refused vm.screenshot first",
                        "command done vm.rename first second",
                        "command done vm.update second --cpus 2",
                        "command done vm.foreground brief",
                        "command done volume.create logged --label",
                        "library done vm.update second name=third",
                        "command done vm.remove third",
                        "docker done image.import "
                                + image.substring("sha256:".length()).substring(0, 12),
                        "docker done vm.create fourth tiny:1",
                        "docker done vm.rename fourth fifth",
                        "docker done vm.cp fifth to /etc",
                        "docker done vm.remove fifth",
                        "docker done volume.remove logged");
    }

    @Test
    void storedDescriptions_fitTheSchema() throws Exception {
        try (var files =
                Files.newDirectoryStream(
                        Path.of("../../service/api/src/test/resources/io/queztl/api/golden"),
                        "spec-*")) {
            for (Path file : files) {
                owner.checkSchema("VmDescription", JsonMapper.shared().readTree(file));
            }
        }
        assertThatThrownBy(() ->
                        owner.checkSchema(
                                "VmDescription",
                                JsonMapper.shared()
                                        .readTree(
                                                json(
                                                        "{'version':1,'devices':[{'kind':'vsock'}]}"))))
                .isInstanceOf(AssertionError.class);
    }

    @Test
    @WhenChanged("daemon")
    void generatedClient_createsAVmAndCopiesAFile() throws Exception {
        Path project = Npm.project(folder, "swagger-typescript-api@13.15.0");
        Files.writeString(
                project.resolve("openapi.json"), owner.done("GET", "/openapi.json").toString());
        Files.copy(Path.of("node/generated-client.mjs"), project.resolve("test.mjs"));
        Tool.run(
                new ProcessBuilder("node", "test.mjs", owner.address(), secret("operator"))
                        .directory(project.toFile()));
    }

    private static void visit(Browser browser, String page, String text) throws Exception {
        browser.value("location.hash = '#/%s'".formatted(page));
        browser.awaitText("main", text);
    }

    private static void photograph(Browser browser, String name) throws Exception {
        Files.write(Path.of("target/web-%s.png".formatted(name)), browser.picture());
    }

    @Test
    @WhenChanged({"daemon.*", "store.access"})
    void console_hasTokensBackupsAndAnAuditLog_inWhichTextStaysText() throws Exception {
        Path disc = Files.write(folder.resolve("installer.iso"), new byte[1 << 16]);
        try (Browser browser = Browser.start(folder)) {
            browser.open(owner.address());
            browser.press("Sign in");
            browser.fill("token", owner.newToken("ana", "admin"));
            browser.press("Sign in");
            browser.press("Create VM");
            browser.fill("source", "distro");
            photograph(browser, "distro");
            browser.fill("source", "iso");
            for (var field :
                    Map.of(
                                    "name",
                                    "installed",
                                    "cdrom",
                                    disc.toString(),
                                    "size",
                                    "1",
                                    "memory",
                                    "64M",
                                    "firmware",
                                    "seabios")
                            .entrySet()) {
                browser.fill(field.getKey(), field.getValue());
            }
            photograph(browser, "iso");
            browser.press("Create");
            browser.await("document.querySelector('#screen canvas, dialog .bad') !== null");
            assertThat(browser.value("document.querySelector('dialog .bad')?.textContent"))
                    .isEqualTo("undefined");
            owner.done("POST", "/v1/vms/installed/stop?timeout=0&wait=600");

            browser.press("Back up");
            browser.fill("place", folder.resolve(MARKUP).toString());
            browser.press("Create");
            browser.await("document.querySelector('dialog') === null");
            visit(browser, "backups", MARKUP);
            // A message is shown only for a few seconds.
            browser.value(
                    "new MutationObserver(() => { window.shown += messages.textContent; }).observe(messages, {childList: true})");
            browser.press("Verify");
            browser.await("shown.includes('is intact')");
            photograph(browser, "backups");
            browser.press("Restore");
            browser.fill("name", "restored");
            browser.press("Restore");
            browser.awaitText("h1", "restored");

            visit(browser, "tokens", "Create token");
            browser.press("Create token");
            browser.fill("name", "zoe");
            browser.press("Create");
            browser.awaitText("dialog", "Copy it now");
            Api zoe = owner.with(browser.value("document.querySelector('.secret').textContent"));
            browser.awaitText("main", "zoe");
            photograph(browser, "tokens");
            browser.press("Done");
            zoe.refused(403, "DELETE", "/v1/vms/restored", null);

            operator.ask(
                    "POST",
                    "/v1/volumes",
                    Json.write(Map.of("name", MARKUP + "\n\u001b[2J\u202e")),
                    Map.of());
            String spelled = MARKUP + "\\u000a\\u001b[2J\\u202e";
            assertThat(new Laptop(folder).done("audit -n 1")).contains(spelled).hasLineCount(2);
            visit(browser, "audit", spelled);
            photograph(browser, "audit");
            assertThat(browser.value("window.ran ?? document.querySelector('main img')"))
                    .isEqualTo("null");

            owner.done("DELETE", "/v1/tokens/ana");
            browser.value("location.hash = '#/'");
            browser.awaitText("main", "Signed outToken 'ana' was revoked");
        }
    }
}
