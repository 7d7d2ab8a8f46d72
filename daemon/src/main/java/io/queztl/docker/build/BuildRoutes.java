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
import io.queztl.docker.http.Routes;
import io.queztl.docker.image.ImageRoutes;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.StepStore;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;

/** {@code /build}, as clients ask that do not speak BuildKit's protocol. */
public final class BuildRoutes {
    private final Containers containers;

    private BuildRoutes(Containers containers) {
        this.containers = containers;
    }

    public static void addTo(Routes routes, Containers containers) {
        BuildRoutes all = new BuildRoutes(containers);
        routes.add("POST", "/build", all::build);
        routes.add("POST", "/build/prune", BuildRoutes::prune);
        routes.refuse(
                "POST",
                "/session",
                "BuildKit is not spoken; set DOCKER_BUILDKIT=0 for 'docker build'.");
    }

    private void build(HttpExchange call)
            throws DockerException, IOException, InterruptedException {
        BuildOptions options = BuildOptions.of(call);
        try (BuildDisks disks = BuildDisks.in(StoredImages.steps());
                BuildSources sources = new BuildSources(disks)) {
            List<Instruction> file;
            try {
                file = sources.receive(call.body(), options.dockerfile());
            } catch (DockerfileException e) {
                throw Build.wrong(String.valueOf(e.getMessage()));
            }
            boolean quiet = call.flag("q");
            try (OutputStream out = call.stream("application/json");
                    OutputStream told = quiet ? OutputStream.nullOutputStream() : out;
                    Closeable _ = call.interruptedWhenLeft()) {
                try {
                    Build.Say say = said -> ImageRoutes.say(told, Map.of("stream", said));
                    for (String warning : options.warnings()) {
                        say.text("[Warning] " + warning + "\n");
                    }
                    StoredImages.Stored made =
                            new Build(containers, disks, sources, options, say).run(file);
                    finish(call, made, told);
                    if (quiet) {
                        ImageRoutes.say(out, Map.of("stream", made.id() + "\n"));
                    }
                } catch (CommandException | DockerException | DockerfileException e) {
                    ImageRoutes.say(out, DockerException.told(e));
                }
            }
        }
    }

    /** Deletes what steps have left; images stay. */
    private static void prune(HttpExchange call) throws DockerException, IOException {
        Filters _ = Filters.of(call); // that are not known are refused
        StepStore steps = StoredImages.steps();
        List<String> ids = steps.list().stream().map(StepStore.Step::id).toList();
        call.json(200, Map.of("CachesDeleted", ids, "SpaceReclaimed", steps.clear()));
    }

    private static void finish(HttpExchange call, StoredImages.Stored made, OutputStream out)
            throws IOException {
        ImageRoutes.say(out, Map.of("aux", Map.of("ID", made.id())));
        ImageRoutes.say(
                out,
                Map.of("stream", "Successfully built %s\n".formatted(Digest.shown(made.id()))));
        String tags = call.query("t");
        for (String tag : tags.split("\n")) {
            if (!tag.isEmpty()) {
                ImageReference reference = ImageReference.parse(tag);
                StoredImages.store().name(made.image(), reference);
                ImageRoutes.say(
                        out,
                        Map.of(
                                "stream",
                                "Successfully tagged %s\n"
                                        .formatted(StoredImages.familiar(reference.toString()))));
            }
        }
        if (!tags.isEmpty()) {
            // It has a better name now than the one that it was made with.
            for (String name : made.names()) {
                if (name.matches(StoredImages.UNNAMED)) {
                    boolean _ = StoredImages.store().remove(ImageReference.parse(name));
                }
            }
        }
    }
}
