package io.queztl.docker.buildx;

import io.queztl.base.CommandException;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.build.BuildClient;
import io.queztl.docker.build.BuildJob;
import io.queztl.docker.build.BuildOptions;
import io.queztl.docker.build.BuildRoutes;
import io.queztl.docker.build.BuildSources;
import io.queztl.docker.build.BuiltImage;
import io.queztl.docker.container.Containers;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.grpc.GrpcClient;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.JsonLines;
import io.queztl.docker.image.ClientLogins;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * {@code POST /build?version=2}: the classic request, answered with BuildKit's progress. A session
 * is optional; with one, the context may be a folder of the client.
 */
record TracedBuild(Containers containers, Rendezvous<GrpcClient> sessions, HttpExchange exchange) {
    void run() throws DockerException, IOException, InterruptedException {
        List<Target> outputs = outputs();
        BuildOptions options = BuildOptions.of(exchange);
        Exports.check(outputs, options.platforms().size(), true);
        if (exchange.query("remote").equals("upload-request")) {
            throw DockerException.invalid(
                    "this client cannot send a context from standard input; set DOCKER_BUILDKIT=0, or install buildx.");
        }
        String id = exchange.query("session");
        GrpcClient session = id.isEmpty() ? null : sessions.await(id);
        BuildClient client =
                session == null
                        ? ClientLogins.of(exchange)::of
                        : new Session(session, ClientLogins.of(exchange));
        try (BuildJob job = new BuildJob(containers, client)) {
            List<Instruction> file = dockerfile(job.sources(), session);
            try (OutputStream out = exchange.stream("application/json");
                    Closeable _ = exchange.interruptOnDisconnect()) {
                StatusStream status = new StatusStream(UUID.randomUUID().toString());
                if (!exchange.flag("q")) {
                    status.sendTo(message ->
                            aux(
                                    out,
                                    "moby.buildkit.trace",
                                    Base64.getEncoder().encodeToString(message.encoded())));
                }
                try {
                    status.begin("[internal] load build definition");
                    List<BuiltImage> images =
                            job.run(file, Exports.adjusted(options, outputs), status);
                    Map<String, String> _ =
                            new Exports(job, images, session, status).all(outputs, true);
                    aux(out, "moby.image.id", Map.of("ID", images.getFirst().id()));
                } catch (CommandException | DockerException | DockerfileException | IOException e) {
                    status.end(String.valueOf(e.getMessage()));
                    JsonLines.write(out, DockerException.streamError(e));
                }
            }
        }
    }

    private static void aux(OutputStream out, String id, Object value) throws IOException {
        JsonLines.write(out, Map.of("id", id, "aux", value));
    }

    private List<Instruction> dockerfile(BuildSources sources, @Nullable GrpcClient session)
            throws DockerException, IOException, InterruptedException {
        if (session == null || !exchange.query("remote").equals("client-session")) {
            return BuildRoutes.dockerfile(exchange, sources);
        }
        ClientFolder context = new ClientFolder(session, "context", sources.spool());
        sources.context(context);
        try {
            return new ClientFolder(session, "dockerfile", sources.spool())
                    .dockerfile(BuildRoutes.dockerfileName(exchange), context);
        } catch (DockerfileException e) {
            throw DockerException.invalid(String.valueOf(e.getMessage()));
        }
    }

    /** The parameter {@code outputs}; without it, an image with the request's tags. */
    private List<Target> outputs() throws DockerException {
        List<Target> outputs = new ArrayList<>();
        String tags = String.join(",", BuildRoutes.tags(exchange));
        if (BuildOptions.json(exchange, "outputs") instanceof List<?> given) {
            for (Object each : given) {
                JsonObject output = JsonObject.of(each);
                Map<String, String> attributes = new HashMap<>(output.strings("Attrs"));
                attributes.putIfAbsent("name", tags);
                outputs.add(new Target(output.text("Type"), attributes));
            }
        }
        return outputs.isEmpty() ? List.of(new Target("moby", Map.of("name", tags))) : outputs;
    }
}
