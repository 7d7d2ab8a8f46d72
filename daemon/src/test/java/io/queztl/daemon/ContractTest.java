package io.queztl.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.node.LocalNode;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import org.eclipse.jetty.server.Server;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ContractTest {
    @TempDir Path folder = Path.of("");

    @Test
    void everyRoute_isInOpenApi() throws Exception {
        Router router =
                Daemon.router(
                        Access.of(folder.resolve("token")),
                        new LocalNode(new Home(Map.of("XDG_DATA_HOME", folder.toString()))),
                        new Tasks(),
                        new Server());
        List<String> written = new ArrayList<>();
        try (InputStream in = Daemon.class.getResourceAsStream("openapi.json")) {
            String text =
                    new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8);
            Map<?, ?> paths =
                    (Map<?, ?>)
                            Objects.requireNonNull(
                                    ((Map<?, ?>) Objects.requireNonNull(Json.parse(text)))
                                            .get("paths"));
            paths.forEach((path, methods) -> {
                for (Object method : ((Map<?, ?>) Objects.requireNonNull(methods)).keySet()) {
                    written.add(String.valueOf(method).toUpperCase(Locale.ROOT) + " " + path);
                }
            });
        }
        // They need the listeners of a running daemon.
        written.removeAll(List.of("POST /v1/web", "POST /v1/docker"));
        assertThat(router.all().stream().map(route -> route.replace("*}", "}")))
                .containsExactlyInAnyOrderElementsOf(written);
    }
}
