package io.queztl.docker.build;

import io.queztl.api.spec.Digest;
import io.queztl.base.CommandException;
import io.queztl.docker.container.Containers;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Filters;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.JsonLines;
import io.queztl.docker.http.Routes;
import io.queztl.docker.image.ClientLogins;
import io.queztl.docker.image.StoredImages;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** {@code /build}: the builder for clients without buildx. */
public final class BuildRoutes {
    private final Containers containers;

    private BuildRoutes(Containers containers) {
        this.containers = containers;
    }

    /**
     * @param buildKit answers the clients that ask for BuildKit
     */
    public static void addTo(Routes routes, Containers containers, Routes.Handler buildKit) {
        BuildRoutes all = new BuildRoutes(containers);
        Routes.Handler classic = all::build;
        routes.add(
                "POST",
                "/build",
                exchange -> (wantsBuildKit(exchange) ? buildKit : classic).handle(exchange));
        routes.add("POST", "/build/prune", all::prune);
    }

    static boolean wantsBuildKit(HttpExchange exchange) {
        return exchange.query("version").equals("2");
    }

    public static List<String> tags(HttpExchange exchange) {
        return exchange.query("t").lines().filter(tag -> !tag.isEmpty()).toList();
    }

    public static String dockerfileName(HttpExchange exchange) {
        return exchange.query("dockerfile")
                .lines()
                .filter(name -> !name.isEmpty())
                .findFirst()
                .orElse("Dockerfile");
    }

    /** Receives or fetches the context of a request, and parses the Dockerfile in it. */
    public static List<Instruction> dockerfile(HttpExchange exchange, BuildSources sources)
            throws DockerException, IOException, InterruptedException {
        try {
            String url = exchange.query("remote");
            return url.isEmpty()
                    ? sources.receive(exchange.body(), dockerfileName(exchange))
                    : sources.fetch(url, dockerfileName(exchange));
        } catch (DockerfileException e) {
            throw DockerException.invalid(String.valueOf(e.getMessage()));
        }
    }

    private void build(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        BuildOptions options = BuildOptions.of(exchange);
        if (options.platforms().size() > 1) {
            throw DockerException.invalid(
                    "--platform: several platforms need 'docker buildx build --push'.");
        }
        try (BuildJob job = new BuildJob(containers, ClientLogins.of(exchange)::of)) {
            List<Instruction> file = dockerfile(exchange, job.sources());
            boolean quiet = exchange.flag("q");
            RecentLines hidden = new RecentLines();
            try (OutputStream out = exchange.stream("application/json");
                    OutputStream progressOut = quiet ? hidden : out;
                    Closeable _ = exchange.interruptOnDisconnect()) {
                try {
                    BuildProgress progress = new TextProgress(progressOut);
                    if (BuildOptions.json(exchange, "outputs") instanceof List<?> outputs
                            && !outputs.isEmpty()) {
                        progress.warning(
                                "--output is not applied: this builder's result is an image; use 'docker buildx build'.");
                    }
                    BuiltImage image = job.run(file, options, progress).getFirst();
                    finish(image.id(), job.store(image, tags(exchange)), progressOut);
                    if (quiet) {
                        JsonLines.write(out, Map.of("stream", image.id() + "\n"));
                    }
                } catch (CommandException | DockerException | DockerfileException | IOException e) {
                    hidden.writeTo(out);
                    JsonLines.write(out, DockerException.streamError(e));
                }
            }
        }
    }

    private static void finish(String id, List<String> names, OutputStream out) throws IOException {
        JsonLines.write(out, Map.of("aux", Map.of("ID", id)));
        JsonLines.write(
                out, Map.of("stream", "Successfully built %s\n".formatted(Digest.shown(id))));
        for (String name : names) {
            JsonLines.write(
                    out,
                    Map.of(
                            "stream",
                            "Successfully tagged %s\n".formatted(StoredImages.familiar(name))));
        }
    }

    private void prune(HttpExchange exchange) throws DockerException, IOException {
        Filters filters = Filters.of(exchange, "until", "unused-for", "id", "type");
        Instant until =
                Filters.of(
                                Map.of(
                                        "until",
                                        Stream.of("until", "unused-for")
                                                .flatMap(name -> filters.values(name).stream())
                                                .toList()))
                        .until();
        List<CacheRecord> deleted =
                new CachePrune(
                                until,
                                each ->
                                        filters.any("id", each.id()::contains)
                                                && filters.any("type", each.type()::equals),
                                exchange.number(
                                        "reserved-space", exchange.number("keep-storage", 0)),
                                exchange.number("max-used-space", 0),
                                exchange.number("min-free-space", 0))
                        .run(containers);
        exchange.json(
                200,
                Map.of(
                        "CachesDeleted", deleted.stream().map(CacheRecord::id).toList(),
                        "SpaceReclaimed", deleted.stream().mapToLong(CacheRecord::bytes).sum()));
    }
}
