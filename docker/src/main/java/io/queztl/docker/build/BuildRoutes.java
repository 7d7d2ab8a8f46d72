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
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.StepStore;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;

/** {@code /build}: the classic builder, without BuildKit. */
public final class BuildRoutes {
    private final Containers containers;

    private BuildRoutes(Containers containers) {
        this.containers = containers;
    }

    public static void addTo(Routes routes, Containers containers) {
        BuildRoutes all = new BuildRoutes(containers);
        routes.add("POST", "/build", all::build);
        routes.add("POST", "/build/prune", all::prune);
        routes.refuse(
                "POST",
                "/session",
                "BuildKit is not supported; set DOCKER_BUILDKIT=0 for 'docker build'.");
    }

    private void build(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        BuildOptions options = BuildOptions.of(exchange);
        try (BuildDisks disks = BuildDisks.in(containers.images().steps());
                BuildSources sources = new BuildSources(disks)) {
            List<Instruction> file;
            try {
                file = sources.receive(exchange.body(), options.dockerfile());
            } catch (DockerfileException e) {
                throw DockerException.invalid(String.valueOf(e.getMessage()));
            }
            boolean quiet = exchange.flag("q");
            try (OutputStream out = exchange.stream("application/json");
                    OutputStream progressOut = quiet ? OutputStream.nullOutputStream() : out;
                    Closeable _ = exchange.interruptOnDisconnect()) {
                try {
                    Build.Progress progress =
                            text -> JsonLines.write(progressOut, Map.of("stream", text));
                    for (String warning : options.warnings()) {
                        progress.text("[Warning] " + warning + "\n");
                    }
                    StoredImages.Stored created =
                            new Build(containers, disks, sources, options, progress).run(file);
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

    /** Deletes the build cache; images stay. */
    private void prune(HttpExchange exchange) throws DockerException, IOException {
        Filters.of(exchange); // refuses every filter
        StepStore steps = containers.images().steps();
        List<String> ids = steps.list().stream().map(StepStore.Step::id).toList();
        exchange.json(200, Map.of("CachesDeleted", ids, "SpaceReclaimed", steps.clear()));
    }

    private void finish(HttpExchange exchange, StoredImages.Stored created, OutputStream out)
            throws IOException {
        JsonLines.write(out, Map.of("aux", Map.of("ID", created.id())));
        JsonLines.write(
                out,
                Map.of("stream", "Successfully built %s\n".formatted(Digest.shown(created.id()))));
        String tags = exchange.query("t");
        for (String tag : tags.split("\n")) {
            if (!tag.isEmpty()) {
                ImageReference reference = ImageReference.parse(tag);
                containers.images().store().name(created.image(), reference);
                JsonLines.write(
                        out,
                        Map.of(
                                "stream",
                                "Successfully tagged %s\n"
                                        .formatted(StoredImages.familiar(reference.toString()))));
            }
        }
        if (!tags.isEmpty()) {
            // The tags replace the placeholder name.
            for (String name : created.names()) {
                if (name.matches(StoredImages.UNNAMED)) {
                    containers.images().store().remove(ImageReference.parse(name));
                }
            }
        }
    }
}
