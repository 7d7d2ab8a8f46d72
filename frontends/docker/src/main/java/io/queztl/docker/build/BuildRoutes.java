package io.queztl.docker.build;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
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
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.StepStore;
import io.queztl.guests.registry.RegistryLogin;
import io.queztl.store.snapshot.ReadyStore;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** {@code /build}: the builder for clients without buildx. */
public final class BuildRoutes {
    private final Containers containers;

    private BuildRoutes(Containers containers) {
        this.containers = containers;
    }

    public static void addTo(Routes routes, Containers containers) {
        BuildRoutes all = new BuildRoutes(containers);
        routes.add("POST", "/build", all::build);
        routes.add("POST", "/build/prune", all::prune);
    }

    private void build(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        BuildOptions options = BuildOptions.of(exchange);
        BuildClient client = new Client(ClientLogins.of(exchange));
        String dockerfile = exchange.query("dockerfile").lines().findFirst().orElse("");
        try (BuildDisks disks = BuildDisks.in(containers.images().steps());
                BuildSources sources = new BuildSources(disks, containers.node().home())) {
            List<Instruction> file;
            try {
                String name = dockerfile.isEmpty() ? "Dockerfile" : dockerfile;
                String url = exchange.query("remote");
                file =
                        url.isEmpty()
                                ? sources.receive(exchange.body(), name)
                                : sources.fetch(url, name);
            } catch (DockerfileException e) {
                throw DockerException.invalid(String.valueOf(e.getMessage()));
            }
            options = options.cachedFrom(exchange, containers.images(), file);
            boolean quiet = exchange.flag("q");
            try (OutputStream out = exchange.stream("application/json");
                    OutputStream progressOut = quiet ? OutputStream.nullOutputStream() : out;
                    Closeable _ = exchange.interruptOnDisconnect()) {
                try {
                    BuildProgress progress = new TextProgress(progressOut);
                    StoredImages.Stored created =
                            new Build(containers, disks, sources, options, client, progress)
                                    .run(file);
                    finish(exchange, created, progressOut);
                    if (quiet) {
                        JsonLines.write(out, Map.of("stream", created.id() + "\n"));
                    }
                } catch (CommandException | DockerException | DockerfileException e) {
                    JsonLines.write(out, DockerException.streamError(e));
                }
            }
        }
    }

    /**
     * Deletes the build cache, and the ready snapshots that clients see as part of it; images stay.
     */
    private void prune(HttpExchange exchange) throws DockerException, IOException {
        Filters.of(exchange); // refuses every filter
        StepStore steps = containers.images().steps();
        List<String> ids =
                new ArrayList<>(CacheRecord.list(steps).stream().map(CacheRecord::id).toList());
        long bytes = steps.clear();
        ReadyStore ready = new ReadyStore(containers.node().home());
        for (ReadyStore.Entry each : ready.list()) {
            ready.remove(each.key());
            ids.add(each.key());
            bytes += each.bytes();
        }
        exchange.json(200, Map.of("CachesDeleted", ids, "SpaceReclaimed", bytes));
    }

    private void finish(HttpExchange exchange, StoredImages.Stored created, OutputStream out)
            throws IOException {
        JsonLines.write(out, Map.of("aux", Map.of("ID", created.id())));
        JsonLines.write(
                out,
                Map.of("stream", "Successfully built %s\n".formatted(Digest.shown(created.id()))));
        List<String> tags = exchange.query("t").lines().filter(tag -> !tag.isEmpty()).toList();
        for (String name : Build.tag(containers.images(), created, tags)) {
            JsonLines.write(
                    out,
                    Map.of(
                            "stream",
                            "Successfully tagged %s\n".formatted(StoredImages.familiar(name))));
        }
    }

    /** A client of this route sends its logins with the request, and cannot send secrets. */
    private record Client(ClientLogins logins) implements BuildClient {
        @Override
        public @Nullable RegistryLogin login(ImageReference image) {
            return logins.of(image);
        }

        @Override
        public byte @Nullable [] secret(String id) {
            return null;
        }
    }
}
