package io.queztl.docker.testcontainers;

import io.queztl.base.json.JsonObject;
import io.queztl.docker.buildx.Builder;
import io.queztl.docker.buildx.BuildxRoutes;
import io.queztl.docker.http.Frames;
import io.queztl.docker.http.HttpConnection;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The built-in replacement for the container of {@code docker buildx create}. buildx reaches it by
 * running {@code buildctl} in it, so it has no port; its builds are the engine's.
 */
final class BuildKit implements BuiltinService {
    /** The settings of the container that apply to each RUN. */
    private static final List<String> APPLIED =
            List.of("Memory", "CpuShares", "CpuPeriod", "CpuQuota");

    private final BuildxRoutes buildx;
    private final BuiltinContainer container;
    private final Set<HttpConnection> connections = ConcurrentHashMap.newKeySet();
    private volatile boolean closed;

    BuildKit(BuildxRoutes buildx, BuiltinContainer container) {
        this.buildx = buildx;
        this.container = container;
    }

    /** Carries BuildKit's API on the streams of an exec instance, until either side ends. */
    void serve(HttpConnection connection) throws IOException, InterruptedException {
        connections.add(connection);
        try {
            if (!closed) {
                buildx.serve(
                        builder(), connection.in(), Frames.stream(connection.out(), Frames.OUTPUT));
            }
        } finally {
            connections.remove(connection);
        }
    }

    private Builder builder() {
        JsonObject given = container.request().object("HostConfig");
        Map<String, @Nullable Object> host = new LinkedHashMap<>();
        APPLIED.stream().filter(given::isSet).forEach(name -> host.put(name, given.get(name)));
        if (!given.text("NetworkMode").matches("|default|host|container:.*")) {
            host.put("NetworkMode", given.text("NetworkMode"));
        }
        List<String> warnings = new ArrayList<>();
        if (container.request().textOrTexts("Cmd").stream()
                .anyMatch(word -> word.startsWith("--config"))) {
            warnings.add(
                    "the builder's buildkitd.toml is not applied; set mirrors and insecure registries in Docker's daemon.json.");
        }
        if (!container.request().textOrTexts("Env").isEmpty()) {
            warnings.add("the builder's variables are not applied; set them for 'queztl daemon'.");
        }
        return new Builder(false, host, warnings);
    }

    @Override
    public void start() {
        // Each connection is served by the thread of its request.
    }

    @Override
    public int port() {
        return 0;
    }

    @Override
    public boolean runs() {
        return !closed;
    }

    @Override
    public void pause(boolean paused) {
        // A paused container refuses new exec instances.
    }

    /** Cancels its builds. */
    @Override
    public void close() {
        closed = true;
        for (HttpConnection each : connections) {
            try {
                each.close();
            } catch (IOException e) {
                // The connection is unusable either way.
            }
        }
    }
}
