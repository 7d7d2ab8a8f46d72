package io.queztl.docker.build;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.Layer;
import io.queztl.guests.oci.ManifestChoice;
import io.queztl.guests.registry.ImageSource;
import io.queztl.guests.registry.LayerProgress;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The images that a build names with {@code FROM} and {@code --from}. A name means the same image
 * throughout the build.
 */
final class BaseImages {
    private final BuildJob job;
    private final BuildOptions.Names names;
    private final BuildProgress progress;
    private final Map<Request, Base> taken = new HashMap<>();
    private final Map<Request, Base> described = new HashMap<>();

    /**
     * An image.
     *
     * @param layers none if it was only described
     */
    record Base(String id, JsonObject document, List<Layer> layers) {
        static final Base SCRATCH = new Base("scratch", new JsonObject(Map.of()), List.of());

        static Base of(byte[] config, List<Layer> layers) throws IOException {
            return new Base(Digest.of(config), JsonObject.parseDocument(config), layers);
        }
    }

    /**
     * @param platform null for whatever is stored, or else that of guests
     */
    private record Request(String name, @Nullable Platform platform) {
        boolean accepts(JsonObject document) {
            return platform == null || platform.accepts(Platform.of(document));
        }

        String pulled() {
            return (platform == null || platform.isNative() ? Platform.NATIVE : platform)
                    .toString();
        }
    }

    BaseImages(BuildJob job, BuildOptions.Names names, BuildProgress progress) {
        this.job = job;
        this.names = names;
        this.progress = progress;
    }

    /** An image with its layers, pulled first if necessary. */
    Base get(String word, @Nullable Platform platform) throws DockerException, IOException {
        Request request = new Request(names.images().getOrDefault(word, word), platform);
        Base base = taken.get(request);
        if (base == null) {
            base = names.results().containsKey(request.name) ? result(request) : image(request);
            taken.put(request, base);
        }
        return base;
    }

    /** Like {@link #get}, but reads only the configuration of an image that is not stored. */
    Base describe(String word, @Nullable Platform platform) throws DockerException, IOException {
        Request request = new Request(names.images().getOrDefault(word, word), platform);
        Base base = taken.getOrDefault(request, described.get(request));
        if (base != null) {
            return base;
        }
        if (names.results().containsKey(request.name) || stored(request) != null) {
            return get(word, platform);
        }
        ImageReference reference = ImageReference.parse(request.name);
        try {
            byte[] config =
                    job.store(reference, progress)
                            .read(
                                    reference,
                                    registry ->
                                            config(
                                                    registry,
                                                    ManifestChoice.of(
                                                                    registry,
                                                                    reference.version(),
                                                                    request.pulled())
                                                            .manifest()));
            base = Base.of(config, List.of());
        } catch (IOException e) {
            throw new DockerfileException(
                    "cannot use image %s: %s.".formatted(reference, Reasons.withFile(e)));
        }
        described.put(request, base);
        return base;
    }

    /** The configuration that a manifest names. */
    static byte[] config(ImageSource source, JsonObject manifest) throws IOException {
        String digest = manifest.object("config").text("digest");
        if (!Digest.isOne(digest)) {
            throw new IOException("its manifest is not an image manifest");
        }
        return source.blob(digest);
    }

    private StoredImages.@Nullable Stored stored(Request request)
            throws DockerException, IOException {
        StoredImages.Stored stored = names.pull() ? null : job.images().find(request.name);
        return stored != null && request.accepts(stored.document()) ? stored : null;
    }

    private Base image(Request request) throws DockerException, IOException {
        ImageStore.Image image =
                stored(request) instanceof StoredImages.Stored stored
                        ? stored.image()
                        : pull(request);
        Base base = Base.of(image.document(), job.work().layers(image));
        if (!request.accepts(base.document)) {
            throw unavailable(request, Platform.of(base.document));
        }
        return base;
    }

    private ImageStore.Image pull(Request request) throws IOException {
        ImageReference reference = ImageReference.parse(request.name);
        ImageStore.Image image =
                job.store(reference, progress)
                        .pull(reference, request.pulled(), LayerProgress.NONE);
        String title = StoredImages.familiar(reference.toString());
        job.images().report("pull", title, title);
        return image;
    }

    private static DockerfileException unavailable(Request request, Platform other) {
        return new DockerfileException(
                "the image %s is not available for %s, only for %s"
                        .formatted(
                                DockerfileException.shown(request.name), request.platform, other));
    }

    private Base result(Request request) throws IOException {
        List<BuiltImage> all = Objects.requireNonNull(names.results().get(request.name));
        Platform platform = request.platform;
        BuiltImage image =
                all.stream()
                        .filter(each -> platform == null || platform.accepts(each.platform()))
                        .max(
                                Comparator.comparing(each ->
                                        each.platform()
                                                .equals(
                                                        Objects.requireNonNullElse(
                                                                platform, Platform.NATIVE))))
                        .orElseThrow(() -> unavailable(request, all.getFirst().platform()));
        for (Layer layer : image.layers()) {
            if (!job.work().take(layer)) {
                throw new DockerfileException(
                        "the result of another target has left the build cache; build again");
            }
        }
        return Base.of(image.document(), image.layers());
    }
}
