package io.queztl.docker.buildx;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.docker.build.BuildJob;
import io.queztl.docker.build.BuiltImage;
import io.queztl.docker.build.CacheExport;
import io.queztl.docker.build.CacheOptions;
import io.queztl.docker.build.OciDocument;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.grpc.GrpcClient;
import io.queztl.docker.grpc.Message;
import io.queztl.docker.http.DockerException;
import io.queztl.guests.oci.ImagePush;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * {@code --cache-from} and {@code --cache-to}.
 *
 * @param request the {@code CacheOptions} of a build
 */
record CacheTargets(Message request, GrpcClient session, BuildJob job, StatusStream status) {
    private static final int EXPORTS = 4;
    private static final int IMPORTS = 5;

    /** The attributes that are applied, by the engine or by the client. */
    private static final String KNOWN =
            "(ref|dest|tag|reset|ignore-error)=.*|mode=(min|max)|compression=gzip|(image-manifest|oci-mediatypes)=true";

    /** Checks them, and returns what the builder needs. */
    CacheOptions options(Predicate<String> cached) throws DockerException, IOException {
        boolean allStages = false;
        for (Target each : Target.all(request, EXPORTS)) {
            if (!each.type().matches("inline|registry|local")) {
                throw DockerException.invalid(
                        "--cache-to type=%s is not supported; use inline, registry or local."
                                .formatted(DockerfileException.shown(each.type())));
            }
            each.warnOfOthers(KNOWN, status);
            allStages |= hasAllStages(each);
        }
        List<CacheOptions.Import> imports = new ArrayList<>();
        for (Target each : Target.all(request, IMPORTS)) {
            switch (each.type()) {
                case "registry" -> imports.add(new CacheOptions.Import(each.text("ref"), null));
                case "local" ->
                        imports.add(
                                new CacheOptions.Import(
                                        each.text("digest"), folder(each.text("src"))));
                default ->
                        status.warning(
                                "--cache-from type=%s is not applied; use registry or local."
                                        .formatted(DockerfileException.shown(each.type())));
            }
        }
        return new CacheOptions(cached, imports, false, allStages);
    }

    private static boolean hasAllStages(Target target) {
        return !target.type().equals("inline") && target.text("mode").equals("max");
    }

    private ClientStore folder(String path) {
        return new ClientStore(session, "local:" + path);
    }

    /**
     * Writes the caches. Every image lists its own steps, so {@code inline} needs nothing more.
     *
     * @return members of the {@code SolveResponse}
     */
    Map<String, String> export(List<BuiltImage> images) throws IOException {
        Map<String, String> response = new HashMap<>();
        for (Target each : Target.all(request, EXPORTS)) {
            if (each.type().equals("inline")) {
                continue;
            }
            status.begin(
                    "exporting cache to "
                            + (each.type().equals("local") ? "client directory" : "registry"));
            try {
                CacheExport cache = CacheExport.of(images, hasAllStages(each));
                if (each.type().equals("local")) {
                    Destination folder = Destination.of(job, folder(each.text("dest"))::write);
                    response.put("cache.manifest", Json.write(write(cache, folder).descriptor()));
                } else {
                    push(cache, ImageReference.parse(each.text("ref")));
                }
            } catch (CommandException | IOException e) {
                String reason = "cannot export the build cache: " + e.getMessage();
                if (!each.flag("ignore-error")) {
                    throw new IOException(reason, e);
                }
                status.warning(reason);
            }
            status.end("");
        }
        return response;
    }

    private void push(CacheExport cache, ImageReference name) throws IOException {
        try (ImagePush.Transfer transfer = job.push(name, status)) {
            Destination registry = Destination.of(transfer);
            registry.manifest(write(cache, registry), true);
        }
    }

    private OciDocument write(CacheExport cache, Destination to) throws IOException {
        OciDocument manifest = to.artifact(cache.config(), cache.layers(), Map.of());
        status.done("writing cache manifest " + manifest.digest());
        return manifest;
    }
}
