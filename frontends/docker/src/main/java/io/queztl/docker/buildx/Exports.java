package io.queztl.docker.buildx;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.json.Json;
import io.queztl.docker.build.BuildJob;
import io.queztl.docker.build.BuildOptions;
import io.queztl.docker.build.BuiltImage;
import io.queztl.docker.build.OciDocument;
import io.queztl.docker.build.Platform;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.grpc.GrpcClient;
import io.queztl.docker.grpc.OutgoingCall;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.ArchiveWriter;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.ImagePush;
import io.queztl.linux.Reasons;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Delivers the result of a build, for each {@code --output}. */
final class Exports {
    /** The types that go to the image store or a registry. */
    private static final String IMAGE = "moby|image";

    private static final String LAYOUT = "oci|docker";
    private static final String FILES = "local|tar";

    /**
     * The attributes that are applied, by the engine or by the client, or that ask for what is done
     * anyway.
     */
    private static final String KNOWN =
            "(name|push|push-by-digest|name-canonical|rewrite-timestamp|dest|tar|context|mode|unpack|store|prefer-image-digest"
                    + "|annotation(-manifest|-index)?(\\[[^]]*])?\\.[^=]*)=.*|compression=gzip|(oci-mediatypes|platform-split)=true";

    private final BuildJob job;
    private final List<BuiltImage> images;
    private final @Nullable GrpcClient session;
    private final StatusStream status;
    private final Map<String, String> response = new HashMap<>();

    /**
     * @param session null if the client has none
     */
    Exports(
            BuildJob job,
            List<BuiltImage> images,
            @Nullable GrpcClient session,
            StatusStream status) {
        this.job = job;
        this.images = images;
        this.session = session;
        this.status = status;
    }

    /**
     * Refuses impossible outputs, before anything is built.
     *
     * @param stores as in {@link Builder#storesImages}
     */
    static void check(List<Target> outputs, int platforms, boolean stores) throws DockerException {
        for (Target each : outputs) {
            if (!each.type().matches(String.join("|", IMAGE, LAYOUT, FILES, "cacheonly"))) {
                throw DockerException.invalid(
                        "--output type=%s is not supported; use image, registry, docker, oci, local or tar."
                                .formatted(DockerfileException.shown(each.type())));
            }
            if (platforms > 1 && stores && each.type().matches(IMAGE) && !each.flag("push")) {
                throw DockerException.invalid(
                        "the image store cannot hold an index of several platforms; add --push or --output type=oci,dest=FILE, or build for one.");
            }
            if (each.flag("push") && names(each).isEmpty()) {
                throw DockerException.invalid("--push needs a name; add --tag.");
            }
        }
    }

    /** Adds what the outputs ask of the builder. */
    static BuildOptions adjusted(BuildOptions options, List<Target> outputs) {
        return outputs.stream().anyMatch(each -> each.flag("rewrite-timestamp"))
                ? options.redated()
                : options;
    }

    private static List<ImageReference> names(Target output) {
        return SolveOptions.list(output.text("name")).stream().map(ImageReference::parse).toList();
    }

    /** Writes the outputs, and returns members of the {@code SolveResponse}. */
    Map<String, String> all(List<Target> outputs, boolean stores)
            throws DockerException, IOException {
        for (int i = 0; i < outputs.size(); i++) {
            Target each = outputs.get(i);
            if (each.type().equals("cacheonly")) {
                continue;
            }
            status.begin("exporting to " + (each.type().matches(IMAGE) ? "image" : "client"));
            each.warnOfOthers(KNOWN, status);
            if (each.type().matches(FILES)) {
                sendFiles(each, i);
            } else if (each.type().matches(LAYOUT)) {
                sendLayout(each, i);
            } else {
                image(each, stores);
            }
            status.end("");
        }
        return response;
    }

    private GrpcClient session() throws DockerException {
        if (session == null) {
            throw DockerException.invalid(
                    "this output needs a session of the client; use 'docker buildx build'.");
        }
        return session;
    }

    private void describe(Target output) {
        response.put(
                "image.name",
                names(output).stream()
                        .map(ImageReference::toString)
                        .collect(Collectors.joining(",")));
        if (images.size() == 1) {
            response.put("containerimage.config.digest", images.getFirst().id());
            response.putIfAbsent("containerimage.digest", images.getFirst().id());
        }
    }

    private void describe(Map<String, Object> descriptor) {
        response.put("containerimage.digest", String.valueOf(descriptor.get("digest")));
        response.put(
                "containerimage.descriptor",
                Base64.getEncoder()
                        .encodeToString(Json.write(descriptor).getBytes(StandardCharsets.UTF_8)));
    }

    private void image(Target output, boolean stores) throws IOException {
        describe(output);
        boolean tagged = !output.flag("push-by-digest");
        if (stores && images.size() == 1 && tagged) {
            status.done("writing image " + images.getFirst().id());
            for (String name :
                    job.store(images.getFirst(), SolveOptions.list(output.text("name")))) {
                status.done("naming to " + name);
            }
        }
        for (ImageReference name :
                output.flag("push") ? names(output) : List.<ImageReference>of()) {
            try (ImagePush.Transfer transfer = job.push(name, status)) {
                describe(push(output, transfer, tagged));
            } catch (IOException e) {
                throw new IOException(
                        "cannot push image %s: %s.".formatted(name, Reasons.withFile(e)), e);
            }
            status.done(
                    "pushing manifest for %s@%s"
                            .formatted(name, response.get("containerimage.digest")));
            job.images().report("push", StoredImages.familiar(name.toString()), name.toString());
        }
    }

    /** Returns the descriptor of what the name refers to. */
    private Map<String, Object> push(Target output, ImagePush.Transfer transfer, boolean tagged)
            throws IOException {
        BuiltImage first = images.getFirst();
        if (images.size() == 1 && annotations(output, "(-manifest)?", first.platform()).isEmpty()) {
            // This way also suits registries that take only Docker's manifests.
            ImagePush.Pushed pushed = transfer.image(first.document(), first.layers(), tagged);
            return Map.of(
                    "mediaType",
                    pushed.mediaType(),
                    "digest",
                    pushed.digest(),
                    "size",
                    pushed.size());
        }
        Destination registry = Destination.of(transfer);
        OciDocument top = write(output, registry);
        registry.manifest(top, tagged);
        return top.descriptor();
    }

    /** Writes the images, and returns the manifest of a single one, or else their index. */
    private OciDocument write(Target output, Destination to) throws IOException {
        List<Map<String, Object>> descriptors = new ArrayList<>();
        for (BuiltImage each : images) {
            OciDocument manifest =
                    to.artifact(
                            OciDocument.config(each),
                            each.layers(),
                            annotations(output, "(-manifest)?", each.platform()));
            if (images.size() == 1) {
                return manifest;
            }
            descriptors.add(manifest.descriptor());
            descriptors.getLast().put("platform", each.platform().members());
        }
        OciDocument index =
                OciDocument.index(descriptors, annotations(output, "-index", Platform.NATIVE));
        to.manifest(index, false);
        return index;
    }

    /**
     * The values of {@code --annotation}, whose attributes are {@code
     * annotation-LEVEL[PLATFORM].NAME}.
     */
    private static Map<String, String> annotations(Target output, String level, Platform platform) {
        Pattern prefix =
                Pattern.compile(
                        "annotation%s(\\[%s])?\\."
                                .formatted(level, Pattern.quote(platform.toString())));
        Map<String, String> annotations = new TreeMap<>();
        output.attributes()
                .forEach((name, value) -> {
                    Matcher found = prefix.matcher(name);
                    if (found.lookingAt()) {
                        annotations.put(name.substring(found.end()), value);
                    }
                });
        return annotations;
    }

    private void sendLayout(Target output, int number) throws DockerException, IOException {
        describe(output);
        if (output.attributes().containsKey("tar") && !output.flag("tar")) {
            describe(
                    write(output, Destination.of(job, new ClientStore(session(), "export")::write))
                            .descriptor());
            return;
        }
        ArchiveWriter archive = new ArchiveWriter();
        OciDocument top = write(output, Destination.of(job, archive::add));
        for (ImageReference name : names(output)) {
            archive.list(top.descriptor(), name);
        }
        if (names(output).isEmpty()) {
            archive.list(top.descriptor(), null);
        }
        try (OutgoingCall call = FileExport.begin(session(), number)) {
            archive.write(FileExport.file(call));
            FileExport.end(call);
        }
        describe(top.descriptor());
    }

    private void sendFiles(Target output, int number) throws DockerException, IOException {
        Map<String, DiskConfig> folders = new HashMap<>();
        for (BuiltImage each : images) {
            boolean split = images.size() > 1 || output.flag("platform-split");
            folders.put(
                    split ? each.platform().toString().replace('/', '_') : "",
                    job.disk(each.layers()));
        }
        try (OutgoingCall call = FileExport.begin(session(), number)) {
            FileExport.send(folders, output.type().equals("tar"), call);
            FileExport.end(call);
        }
    }
}
