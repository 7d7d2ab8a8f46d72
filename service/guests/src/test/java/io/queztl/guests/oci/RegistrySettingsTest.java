package io.queztl.guests.oci;

import static io.queztl.guests.oci.FakeImages.GZIP;
import static io.queztl.guests.oci.FakeImages.tar;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.registry.RegistryLogin;
import io.queztl.guests.registry.RetryPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Which servers a pull or push asks, and which of them receive credentials. */
@Timeout(300)
class RegistrySettingsTest {
    private static final RetryPolicy PATIENCE =
            new RetryPolicy(Duration.ofMinutes(1), Duration.ofMillis(5), Duration.ofSeconds(2), 3);
    private static final RegistryLogin LOGIN = RegistryLogin.of("a", "b", "");
    private static final String BASIC = "Basic YTpi";

    @TempDir Path folder = Path.of("");
    private FakeRegistry registry;
    private FakeRegistry other;
    private FakeImages images;
    private Home home;
    private ImageStore store;
    private String digest = "";

    @BeforeEach
    void open() throws IOException {
        registry = new FakeRegistry(true);
        other = new FakeRegistry(false);
        images = new FakeImages(registry);
        digest = images.publish("", GZIP, tar("x", "1"));
        home = new Home(Map.of("HOME", folder.toString(), "DOCKER_CONFIG", folder.toString()));
        store = new ImageStore(new CacheFolder(folder), home, PATIENCE, _ -> {}).as(LOGIN);
    }

    @AfterEach
    void close() throws IOException {
        registry.close();
        other.close();
    }

    /** Adds a proxy that refuses everything, so that no request leaves the host. */
    private void configure(String members) throws IOException {
        Files.writeString(
                folder.resolve("daemon.json"),
                "{\"proxies\":{\"https-proxy\":\"http://u:p@%1$s\",\"http-proxy\":\"http://%1$s\"},%2$s}"
                        .formatted(other.host(), members));
    }

    @Test
    void redirectsWithinAnotherServer_carryNoCredentials() {
        for (String name : registry.bodies.keySet()) {
            registry.redirects.put(name, "http://%s/v2/first/%s".formatted(other.host(), name));
            other.redirects.put("first/" + name, "/v2/" + name);
        }
        other.bodies.putAll(registry.bodies);
        assertThat(store.pull(images.name()).digest()).isEqualTo(digest);
        assertThat(other.details)
                .hasSize(6)
                .allMatch(each -> each.header("authorization").isEmpty());
    }

    @Test
    void mirrors_areTriedInOrder_withoutTheLoginOfTheRegistry() throws IOException {
        configure(
                "\"registry-mirrors\":[\"http://%s/path/\",\"http://%s\"]"
                        .formatted(other.host(), registry.host()));
        for (Map.Entry<String, byte[]> each : Map.copyOf(registry.bodies).entrySet()) {
            registry.bodies.put("library/" + each.getKey(), each.getValue());
        }
        assertThat(store.pull(ImageReference.parse("app:1")).digest()).isEqualTo(digest);
        assertThat(other.requests).containsExactly("/path/v2/library/app/manifests/1 ");
        assertThat(registry.requests).noneMatch(each -> each.contains(BASIC));

        assertThatThrownBy(() -> store.pull(ImageReference.parse("none")))
                .hasMessageContaining("the proxy refused to connect to registry-1.docker.io")
                .hasMessageContaining(
                        "the mirror http://%s failed: the registry has no such image",
                        registry.host());
    }

    @Test
    void plainHttp_isOnlyForNamedRegistries() throws IOException {
        registry.bodies.forEach(
                (name, body) -> other.bodies.put("http://192.0.2.1:5000/v2/" + name, body));
        ImageReference name = ImageReference.parse("192.0.2.1:5000/app:1");
        configure("\"insecure-registries\":[\"192.0.2.1\",\"192.0.3.0/24\"]");
        assertThatThrownBy(() -> store.pull(name)).hasMessageContaining("the proxy refused");
        for (String entry : List.of("192.0.2.1:5000", "http://192.0.2.1:5000", "192.0.2.0/24")) {
            configure("\"insecure-registries\":[\"%s\"]".formatted(entry));
            assertThat(store.pull(name).digest()).isEqualTo(digest);
        }
    }

    @Test
    void invalidSettings_nameTheirFile() throws IOException {
        for (String members :
                List.of(
                        "]",
                        "\"registry-mirrors\":1",
                        "\"registry-mirrors\":[\"https://u:secret@m\"]")) {
            configure(members);
            assertThatThrownBy(() -> store.pull(images.name()))
                    .hasMessageContaining("%s is invalid", folder.resolve("daemon.json"))
                    .hasMessageNotContaining("secret");
        }
    }

    @Test
    void storedTag_isCheckedByHead() throws IOException {
        for (boolean index : List.of(true, false)) {
            String newer = images.publish("", GZIP, tar("x", "" + index));
            if (index) {
                String _ =
                        images.manifest(
                                "{\"manifests\":[{\"digest\":\"%s\",\"platform\":{\"os\":\"linux\",\"architecture\":\"amd64\"}}]}"
                                        .formatted(newer));
            }
            assertThat(store.pull(images.name()).digest()).isEqualTo(newer);
            registry.details.clear();
            assertThat(store.pull(images.name()).digest()).isEqualTo(newer);
            assertThat(registry.details)
                    .isNotEmpty()
                    .noneMatch(each -> each.line().startsWith("GET /v2/"));
        }
    }
}
