package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageConfig;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.guests.registry.LayerProgress;
import io.queztl.guests.registry.Registry;
import io.queztl.guests.registry.RegistryLogin;
import io.queztl.guests.registry.RetryPolicy;
import io.queztl.images.tree.FileTree;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads images and layers from registries. Pulls take turns by a lock of their own, which comes
 * before that of the {@link ImageCatalog}, so other changes of images need not wait for downloads.
 *
 * @param login null for the user's own
 * @param progress receives the reasons for retries
 */
record ImagePull(
        CacheFolder cache,
        Home home,
        @Nullable RegistryLogin login,
        RetryPolicy retryPolicy,
        Consumer<String> progress) {
    private static final String LOCK = "pulls";
    private static final String INDEX = "index";

    /** A blob that is needed again has a substitute, so a silent registry is given up soon. */
    private static final RetryPolicy ONCE =
            new RetryPolicy(Duration.ofSeconds(10), Duration.ZERO, Duration.ZERO, 1);

    /** Reads from the repository of an image. */
    <T> T read(ImageReference image, Registry.Reading<T> reading) throws IOException {
        return Registry.read(image, home, login, retryPolicy, progress, reading);
    }

    /** Downloads a blob with the user's own login, since this one may be for another registry. */
    void downloadAgain(ImageReference source, Layer layer, Path file) throws IOException {
        Registry.read(
                source,
                home,
                null,
                ONCE,
                _ -> {},
                registry -> {
                    registry.download(layer.digest(), layer.size(), file);
                    return file;
                });
    }

    /** The folder for the blobs of unfinished pulls. */
    private Path downloads() {
        return cache.folder("images/layers");
    }

    private <T> T locked(ImageReference image, Registry.Reading<T> reading) throws IOException {
        try {
            return cache.locked(
                    LOCK,
                    () -> {
                        T result = read(image, reading);
                        LayerDownloads.sweep(downloads());
                        return result;
                    });
        } catch (IOException e) {
            Path folder = cache.folder("images");
            throw DiskSpace.isBlamed(e, folder) && !(e instanceof DiskSpace.FullException)
                    ? new IOException(DiskSpace.full(folder, 0), e)
                    : e;
        }
    }

    /** See {@link ImageWork#fetch}. */
    List<Layer> fetch(
            ImageWork work, ImageReference image, List<Layer> described, LayerProgress listener)
            throws IOException {
        return locked(
                image,
                registry -> {
                    try (LayerDownloads downloads =
                            new LayerDownloads(registry, image, downloads(), work, listener)) {
                        return downloads.all(described, _ -> {}, _ -> {});
                    }
                });
    }

    /**
     * Pulls an image. One of another platform is named by its digest, and leaves the tag alone.
     *
     * @param steps receives the slow steps
     */
    ImageStore.Image image(
            ImageStore store,
            ImageReference reference,
            String platform,
            Consumer<String> steps,
            LayerProgress listener)
            throws IOException {
        steps.accept("pulling " + reference);
        boolean usual = platform.equals(ImageConfig.PLATFORM);
        return locked(
                reference,
                registry -> {
                    if (usual
                            && current(store, registry, reference)
                                    instanceof ImageStore.Image same) {
                        return same;
                    }
                    ManifestChoice choice =
                            ManifestChoice.of(registry, reference.version(), platform);
                    String name =
                            usual
                                    ? reference.toString()
                                    : LayerDownloads.repository(reference) + "@" + choice.digest();
                    try (ImageWork work = store.work()) {
                        return new Pull(work, registry, reference, choice, steps, listener)
                                .store(name, platform);
                    }
                });
    }

    /** Returns the stored image of a tag if the registry's is the same, by one HEAD request. */
    private static ImageStore.@Nullable Image current(
            ImageStore store, Registry registry, ImageReference reference) throws IOException {
        ImageStore.Image stored = reference.tag() == null ? null : store.find(reference);
        String tagged = stored == null ? null : registry.digestOf(reference.version());
        if (stored == null
                || tagged == null
                || !store.isPulled(reference)
                || store.layers(stored) == null) {
            return null;
        }
        Path index = stored.disk().resolveSibling(INDEX);
        return tagged.equals(stored.digest())
                        || ImageFiles.has(index, tagged.getBytes(StandardCharsets.UTF_8))
                ? stored
                : null;
    }

    /** Whether a manifest describes an image rather than another kind of artifact. */
    static boolean isImage(JsonObject manifest) {
        String type = manifest.object("config").text("mediaType");
        return type.isEmpty()
                || type.startsWith("application/vnd.oci.image.config.")
                || type.startsWith("application/vnd.docker.container.image.")
                || type.equals("application/octet-stream");
    }

    /** One manifest on its way into the store. */
    private final class Pull {
        private final ImageWork work;
        private final Registry registry;
        private final ImageReference reference;
        private final ManifestChoice choice;
        private final Consumer<String> steps;
        private final LayerProgress listener;

        Pull(
                ImageWork work,
                Registry registry,
                ImageReference reference,
                ManifestChoice choice,
                Consumer<String> steps,
                LayerProgress listener) {
            this.work = work;
            this.registry = registry;
            this.reference = reference;
            this.choice = choice;
            this.steps = steps;
            this.listener = listener;
        }

        ImageStore.Image store(String name, String platform) throws IOException {
            ImageCatalog catalog = work.catalog();
            Path early = catalog.isWhole(choice.digest()) ? null : draft(platform);
            return catalog.locked(() ->
                    catalog.addPulled(
                            name,
                            choice.digest(),
                            true,
                            folder ->
                                    ImageFiles.copy(
                                            early != null ? early : draft(platform), folder)));
        }

        /** The disk takes in each layer as soon as that and those below it are unpacked. */
        private Path draft(String platform) throws IOException {
            JsonObject manifest = choice.manifest();
            check(manifest);
            byte[] config = registry.blob(manifest.object("config").text("digest"));
            ImageConfig.requirePlatform(ImageConfig.platformOf(config), platform);
            List<Layer> described = layers(manifest, ImageConfig.parse(config).layers());
            ImageDisk disk = new ImageDisk();
            List<Layer> layers;
            try (LayerDownloads downloads =
                    new LayerDownloads(registry, reference, downloads(), work, listener)) {
                layers =
                        downloads.all(
                                described,
                                i ->
                                        steps.accept(
                                                "fetching layer %d of %d, %s"
                                                        .formatted(
                                                                i + 1,
                                                                described.size(),
                                                                mebibytes(
                                                                        described.get(i).size()))),
                                layer -> disk.add(layer, work.folder()));
            }
            steps.accept(
                    "writing its file system, "
                            + mebibytes(layers.stream().mapToLong(Layer::bytes).sum()));
            Path draft =
                    new ImageMaker(work)
                            .draft(
                                    new ImageMaker.Source(
                                            choice.digest(), choice.bytes(), config, layers, false),
                                    disk);
            if (!choice.top().equals(choice.digest())) {
                Files.writeString(draft.resolve(INDEX), choice.top());
            }
            return draft;
        }
    }

    private static void check(JsonObject manifest) throws IOException {
        if (manifest.number("schemaVersion") == 1) {
            throw new IOException(
                    "its manifest uses Docker's obsolete schema 1; push the image again with a"
                            + " newer tool");
        }
        JsonObject config = manifest.object("config");
        if (!isImage(manifest)) {
            String type = manifest.text("artifactType");
            throw new IOException(
                    "it is not an image, but an artifact of type '%s'"
                            .formatted(
                                    FileTree.shown(
                                            type.isEmpty() ? config.text("mediaType") : type)));
        }
        if (!Digest.isOne(config.text("digest"))) {
            throw new IOException("its manifest is not an image manifest");
        }
    }

    private static List<Layer> layers(JsonObject manifest, List<String> diffIds)
            throws IOException {
        List<JsonObject> items = manifest.objects("layers");
        ImageMaker.checkCount(items.size());
        List<Layer> layers = new ArrayList<>();
        for (int i = 0; i < items.size(); i++) {
            try {
                layers.add(Layer.described(items.get(i), i < diffIds.size() ? diffIds.get(i) : ""));
            } catch (IOException e) {
                throw new IOException("its layer %d %s".formatted(i + 1, e.getMessage()), e);
            }
        }
        if (!diffIds.isEmpty() && diffIds.size() != items.size()) {
            throw new IOException("its manifest and its configuration list different layers");
        }
        return layers;
    }

    private static String mebibytes(long bytes) {
        return String.format(Locale.ROOT, "%.1f MiB", bytes / (double) (1 << 20));
    }
}
