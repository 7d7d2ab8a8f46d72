package io.queztl.guests.oci;

import static io.queztl.guests.oci.FakeImages.GZIP;
import static io.queztl.guests.oci.FakeImages.tar;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.oci.FakeRegistry.Fault;
import io.queztl.guests.registry.LoginCheck;
import io.queztl.guests.registry.RegistryLogin;
import io.queztl.guests.registry.RegistryPush;
import io.queztl.guests.registry.RetryPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Registries that redirect to others, each of which demands its own token. */
@Timeout(300)
class RegistryRedirectTest {
    private static final RegistryLogin LOGIN = RegistryLogin.of("a", "b", "");
    private static final String FIRST_BASIC = "Basic YTpi";
    private static final String STORED = "Yzpk";

    @TempDir Path folder = Path.of("");
    private FakeRegistry first;
    private FakeRegistry middle;
    private FakeRegistry last;
    private ImageReference name;
    private Home home;
    private ImageStore store;

    @BeforeEach
    void open() throws IOException {
        first = new FakeRegistry(true);
        middle = new FakeRegistry(true);
        last = new FakeRegistry(true);
        first.movedTo = "http://%s/v2/".formatted(middle.host());
        middle.movedTo = "http://%s/v2/".formatted(last.host());
        name = new FakeImages(first).name();
        home = new Home(Map.of("HOME", folder.toString(), "DOCKER_CONFIG", folder.toString()));
        store = new ImageStore(new CacheFolder(folder), home, _ -> {}).as(LOGIN);
    }

    @AfterEach
    void close() throws IOException {
        first.close();
        middle.close();
        last.close();
    }

    private void storeLogin(String host) throws IOException {
        Files.writeString(
                folder.resolve("config.json"),
                "{\"auths\":{\"%s\":{\"auth\":\"%s\"}}}".formatted(host, STORED));
    }

    private static List<String> credentials(FakeRegistry server) {
        return server.details.stream()
                .map(request -> request.header("authorization"))
                .filter(header -> !header.isEmpty())
                .distinct()
                .toList();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void pullThroughAChain_givesEachServerOnlyItsOwnCredentials(boolean stored) throws Exception {
        if (stored) {
            storeLogin(last.host());
        }
        String digest = new FakeImages(last).publish("", GZIP, tar("x", "1"));
        assertThat(store.pull(name).digest()).isEqualTo(digest);
        assertThat(store.pull(name).digest()).isEqualTo(digest);
        assertThat(last.details.getLast().line()).startsWith("HEAD ");

        assertThat(credentials(first)).containsExactly(FIRST_BASIC, "Bearer " + first.token());
        assertThat(credentials(middle)).containsExactly("Bearer " + middle.token());
        String token = "Bearer " + last.token();
        assertThat(credentials(last))
                .isEqualTo(stored ? List.of("Basic " + STORED, token) : List.of(token));
    }

    @Test
    void refusalAtTheEnd_namesTheServerThatNeedsALogin() {
        last.faults.put("app/manifests/1", new ArrayList<>(List.of(Fault.status("401 Who?"))));
        assertThatThrownBy(() -> store.pull(name))
                .hasMessageContaining("'docker login %s'", last.host());
    }

    @Test
    void storedLogin_isNotSentByPlainHttpToARemoteServer() throws IOException {
        // The proxy answers in place of that server, so that no request leaves the host.
        String url = "http://192.0.2.1/v2/";
        first.movedTo = url;
        storeLogin("192.0.2.1");
        Files.writeString(
                folder.resolve("daemon.json"),
                "{\"proxies\":{\"http-proxy\":\"http://%s\"}}".formatted(last.host()));
        Fault challenge = Fault.status("401 Who?\nWWW-Authenticate: Basic realm=\"r\"");
        last.faults.put(url + "app/manifests/1", new ArrayList<>(List.of(challenge)));
        assertThatThrownBy(() -> store.pull(name)).hasMessageContaining("requires a login");
        assertThat(last.requests).containsExactly(url + "app/manifests/1 ");
    }

    @Test
    void tokenServersRedirect_isFollowedWithoutTheLogin() throws IOException {
        first.redirects.put("/token", "http://%s/token".formatted(last.host()));
        assertThatThrownBy(() -> store.pull(name)).hasMessageContaining("requires a login");
        assertThat(last.requests).containsExactly("/token ");

        assertThatThrownBy(() -> store.as(RegistryLogin.of("", "", "refresh")).pull(name))
                .hasMessageContaining("status 307");
        assertThat(last.requests).hasSize(1);
    }

    @Test
    void uploadOnAnotherServer_carriesOnlyThatServersToken() throws IOException {
        first.movedTo = "";
        Fault moved =
                Fault.status("202 Accepted\nLocation: http://%s/v2/upload".formatted(last.host()));
        first.faults.put("app/blobs/uploads/", new ArrayList<>(List.of(moved)));
        Path blob = Files.write(folder.resolve("blob"), new byte[1]);
        try (RegistryPush push = push()) {
            assertThatThrownBy(() -> push.upload(Digest.of(new byte[1]), blob, 1, _ -> {}))
                    .hasMessageContaining("does not accept");
        }
        assertThat(credentials(last)).containsExactly("Bearer " + last.token());
    }

    private RegistryPush push() throws IOException {
        return new RegistryPush(name, home, LOGIN, RetryPolicy.DEFAULT, _ -> {});
    }

    @Test
    void push_arrivesAtTheLastRegistry() throws IOException {
        byte[] bytes = {1, 2, 3};
        String digest = Digest.of(bytes);
        try (UploadRegistry target = new UploadRegistry();
                RegistryPush push = push()) {
            target.tokens = true;
            middle.movedTo = "http://%s/v2/".formatted(target.host());
            assertThat(push.has(digest)).isFalse();
            push.upload(digest, Files.write(folder.resolve("blob"), bytes), 3, _ -> {});
            assertThat(push.has(digest)).isTrue();
            assertThat(push.manifest("1", "a/b", bytes)).isTrue();
            assertThat(target.files.get("app/manifests/1")).isEqualTo(bytes);

            byte[] other = {4};
            target.files.put("base/blobs/" + Digest.of(other), other);
            assertThat(push.mount(Digest.of(other), "base")).isTrue();
        }
        assertThat(credentials(middle)).containsExactly("Bearer " + middle.token());
    }

    @Test
    void pushToAnotherRepository_isRefused_andStorageIsNotAsked() throws IOException {
        first.movedTo = "";
        storeLogin(last.host());
        first.redirects.put(
                "app/manifests/1", "http://%s/v2/base/manifests/1".formatted(last.host()));
        String digest = Digest.of(new byte[1]);
        first.redirects.put("app/blobs/" + digest, "http://%s/bucket/1".formatted(last.host()));
        try (RegistryPush push = push()) {
            assertThat(push.has(digest)).isTrue();
            assertThatThrownBy(() -> push.manifest("1", "a/b", new byte[1]))
                    .hasMessageContaining("another repository, %s/base", last.host());
        }
        assertThat(last.requests).containsExactly("/v2/base/manifests/1 ");
    }

    @Test
    void login_isNotCalledValidByAnotherServer() {
        assertThatThrownBy(() -> LoginCheck.isKnown(first.host(), LOGIN, home))
                .hasMessageContaining("it redirects to %s", middle.host());
        assertThat(middle.requests).isEmpty();
    }
}
