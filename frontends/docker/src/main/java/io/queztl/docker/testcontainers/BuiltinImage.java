package io.queztl.docker.testcontainers;

import io.queztl.docker.http.Defaults;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.JsonLines;
import io.queztl.docker.image.StageConfig;
import io.queztl.docker.image.StoredImages;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The images of Testcontainers' and buildx's helper containers. They are never pulled. */
enum BuiltinImage {
    RYUK("testcontainers/ryuk(:[^/@]+)?", 8080, "/bin/ryuk", "Started!"),
    SSHD(
            "testcontainers/sshd(:[^/@]+)?",
            22,
            "/usr/sbin/sshd",
            "Server listening on 0.0.0.0 port 22."),

    /** Only buildx's default; a user who names another version gets that one. */
    BUILDKIT("moby/buildkit:buildx-stable-1", 0, "buildkitd", "running server");

    /** The only variable of each. */
    static final String PATH = "PATH=" + StageConfig.PATH;

    /** Mirrors add a prefix to the name. */
    private final Pattern names;

    private final int port;
    private final String program;
    private final String greeting;

    BuiltinImage(String name, int port, String program, String greeting) {
        names = Pattern.compile("(.+/)?" + name + "(@.+)?");
        this.port = port;
        this.program = program;
        this.greeting = greeting;
    }

    /** Returns the image with a name; null for any other. */
    static @Nullable BuiltinImage of(String name) {
        for (BuiltinImage each : values()) {
            if (each.names.matcher(name).matches()) {
                return each;
            }
        }
        return null;
    }

    static String id(String name) {
        return StoredImages.id(name.getBytes(StandardCharsets.UTF_8));
    }

    /** The TCP port that its container publishes; 0 for none. */
    int port() {
        return port;
    }

    /** Its {@code ExposedPorts}. */
    Map<String, Object> exposedPorts() {
        return port == 0 ? Map.of() : Map.of(port + "/tcp", Map.of());
    }

    /** By its label, the workers of Testcontainers for Node.js find the Ryuk that is running. */
    Map<String, String> labels() {
        return this == RYUK ? Map.of("org.testcontainers.ryuk", "true") : Map.of();
    }

    String program() {
        return program;
    }

    /** What clients wait for in the log. */
    String greeting() {
        return greeting;
    }

    private static String pulled(HttpExchange exchange) {
        String name = exchange.query("fromImage");
        return of(name) != null ? name : name + ":" + exchange.query("tag");
    }

    /** Answers a request to pull or to inspect one of them; false for any other. */
    static boolean answer(HttpExchange exchange, String path) throws IOException {
        boolean pull = path.equals("/images/create");
        String name = pull ? pulled(exchange) : path.replaceFirst("^/images/(.*)/json$", "$1");
        if (!(of(name) instanceof BuiltinImage image) || !(pull || path.endsWith("/json"))) {
            return false;
        }
        if (pull) {
            try (OutputStream out = exchange.stream("application/json")) {
                JsonLines.write(out, Map.of("status", "Status: Image is up to date for " + name));
            }
            return true;
        }
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("Id", id(name));
        members.put("RepoTags", List.of(name));
        members.put("RepoDigests", List.of());
        members.put("Created", "2020-01-01T00:00:00Z");
        members.put("Architecture", "amd64");
        members.put("Os", "linux");
        members.put("Size", 0);
        members.put(
                "Config",
                Defaults.CONFIG.complete(
                        Map.of(
                                "ExposedPorts",
                                image.exposedPorts(),
                                "Labels",
                                image.labels(),
                                "Env",
                                List.of(PATH))));
        members.put("RootFS", Map.of("Type", "layers", "Layers", List.of()));
        exchange.json(200, members);
        return true;
    }
}
