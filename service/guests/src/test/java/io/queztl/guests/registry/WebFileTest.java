package io.queztl.guests.registry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.guests.oci.FakeRegistry;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class WebFileTest {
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
        WebFile.fetch(uri("old"), file, address -> true);
        assertThat(file).hasContent("content");
        server.redirects.put("round", "/v2/round");
        assertThatThrownBy(() -> WebFile.fetch(uri("round"), file, address -> true))
                .hasMessageContaining("HTTP status 307");
        assertThatThrownBy(() -> WebFile.fetch(uri("none"), file, address -> true))
                .hasMessageContaining("HTTP status 404");
        server.faults.put("file", new ArrayList<>(List.of(FakeRegistry.Fault.cutAfter(3))));
        assertThatThrownBy(() -> WebFile.fetch(uri("file"), file, address -> true))
                .hasMessageContaining("broke");
    }

    @Test
    void placesThatGuestsDoNotReach_areNotAsked() {
        assertThatThrownBy(() -> WebFile.fetch(uri("file"), file))
                .hasMessageContaining("that guests may not reach");
        assertThat(server.requests).isEmpty();
    }
}
