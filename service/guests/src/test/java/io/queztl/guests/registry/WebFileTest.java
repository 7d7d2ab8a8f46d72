package io.queztl.guests.registry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.files.Home;
import io.queztl.guests.oci.FakeRegistry;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class WebFileTest {
    private static final Home NO_PROXY = new Home(Map.of());

    @TempDir Path folder = Path.of("");
    private FakeRegistry server;
    private Path file = Path.of("");

    @BeforeEach
    void open() throws IOException {
        server = new FakeRegistry(false);
        server.bodies.put("file", "content".getBytes(StandardCharsets.UTF_8));
        file = folder.resolve("file");
    }

    @AfterEach
    void close() throws IOException {
        server.close();
    }

    private URI uri(String name) {
        return URI.create("http://" + server.host() + "/v2/" + name);
    }

    @Test
    void file_isFetched_whereverItIs() throws Exception {
        server.redirects.put("old", "/v2/file");
        fetch(uri("old"));
        assertThat(file).hasContent("content");
        server.redirects.put("round", "/v2/round");
        assertThatThrownBy(() -> fetch(uri("round"))).hasMessageContaining("HTTP status 307");
        assertThatThrownBy(() -> fetch(uri("none"))).hasMessageContaining("HTTP status 404");
        server.faults.put("file", new ArrayList<>(List.of(FakeRegistry.Fault.cutAfter(3))));
        assertThatThrownBy(() -> fetch(uri("file"))).hasMessageContaining("broke");
    }

    @Test
    void placesThatGuestsDoNotReach_areNotAsked() {
        assertThatThrownBy(() -> WebFile.fetch(uri("file"), file, 100, NO_PROXY))
                .hasMessageContaining("that guests may not reach");
        assertThat(server.requests).isEmpty();
    }

    private void fetch(URI uri) throws IOException {
        WebFile.fetch(uri, file, 100, NO_PROXY, address -> true);
    }

    @Test
    void largeFile_isRefused() {
        server.bodies.put("file", new byte[101]);
        assertThatThrownBy(() -> fetch(uri("file"))).hasMessageContaining("larger than the limit");
    }

    @Test
    void loginInTheUrl_reachesOnlyItsServer() throws Exception {
        try (FakeRegistry other = new FakeRegistry(false)) {
            server.redirects.put("first", "http://" + other.host() + "/v2/second");
            other.redirects.put("second", "/v2/third");
            other.redirects.put("third", uri("file").toString());
            fetch(URI.create("http://a:b@" + server.host() + "/v2/first"));
            assertThat(server.requests)
                    .containsExactly("/v2/first Basic YTpi", "/v2/file Basic YTpi");
            assertThat(other.requests).containsExactly("/v2/second ", "/v2/third ");
        }
    }

    @Test
    void proxy_isUsed_butNotForPlacesThatAreForbidden() throws Exception {
        Home home = new Home(Map.of("http_proxy", "http://" + server.host()));
        URI remote = URI.create("http://192.0.2.1/file");
        server.bodies.put(remote.toString(), "proxied".getBytes(StandardCharsets.UTF_8));
        assertThatThrownBy(() -> WebFile.fetch(remote, file, 100, home, address -> false))
                .hasMessageContaining("that guests may not reach");
        assertThat(server.requests).isEmpty();
        WebFile.fetch(remote, file, 100, home, address -> true);
        assertThat(file).hasContent("proxied");
    }
}
