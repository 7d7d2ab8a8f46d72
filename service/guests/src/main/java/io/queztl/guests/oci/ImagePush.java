package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.guests.registry.LayerProgress;
import io.queztl.guests.registry.Registry;
import io.queztl.guests.registry.RegistryLogin;
import io.queztl.guests.registry.RegistryPush;
import io.queztl.guests.registry.RetryPolicy;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Pushes stored images to registries, and sends only the blobs that a registry lacks. */
public final class ImagePush {
    /** How many other repositories are asked for a blob before it is uploaded. */
    private static final int MAX_MOUNTS = 3;

    private final CacheFolder cache;
    private final Home home;
    private final RetryPolicy retryPolicy;
    private final Consumer<String> progress;
    private final @Nullable RegistryLogin login;

    /**
     * The manifest that was pushed.
     *
     * @param digest its digest
     * @param size its size in bytes
     */
    public record Pushed(String digest, long size, String mediaType) {}

    /**
     * @param progress receives warnings, and the reason for each retry
     */
    public ImagePush(CacheFolder cache, Home home, Consumer<String> progress) {
        this(cache, home, RetryPolicy.DEFAULT, progress, null);
    }

    ImagePush(
            CacheFolder cache,
            Home home,
            RetryPolicy retryPolicy,
            Consumer<String> progress,
            @Nullable RegistryLogin login) {
        this.cache = cache;
        this.home = home;
        this.retryPolicy = retryPolicy;
        this.progress = progress;
        this.login = login;
    }

    /** Returns a copy that uses the given login; null selects the user's own. */
    public ImagePush as(@Nullable RegistryLogin other) {
        return new ImagePush(cache, home, retryPolicy, progress, other);
    }

    /**
     * Pushes an image.
     *
     * @param target its name in the registry, with a tag
     * @throws CommandException if the push fails
     */
    public Pushed push(ImageStore.Image image, ImageReference target, LayerProgress listener) {
        ImageStore store = new ImageStore(cache, home, retryPolicy, progress);
        try (ImageWork work = store.work();
                Transfer transfer = open(target, work, listener)) {
            // Fails early without a login, before a layer is packed.
            boolean _ = transfer.registry.has(image.digest());
            if (store.layers(image) == null) {
                Pushed pushed = transfer.mountWhole(image);
                if (pushed != null) {
                    return pushed;
                }
                progress.accept(
                        "the layers of %s are not stored; pushing it as one layer, with another id"
                                .formatted(target));
            }
            return transfer.send(ImageExport.source(work, image), true);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "cannot push image %s: %s.".formatted(target, Reasons.withFile(e)),
                    e);
        }
    }

    /**
     * Begins to send blobs and manifests to a repository.
     *
     * @param target with the tag for the manifests that get one
     */
    public Transfer open(ImageReference target, ImageWork work, LayerProgress listener)
            throws IOException {
        return new Transfer(target, work, listener);
    }

    /** A connection to one repository. The messages of its exceptions are clauses. */
    public final class Transfer implements AutoCloseable {
        private final ImageStore store = new ImageStore(cache, home, progress);
        private final ImageReference target;
        private final ImageWork work;
        private final RegistryPush registry;
        private final LayerProgress listener;

        /**
         * The stored images with names in the same registry; pulled ones, which it surely had, come
         * first.
         */
        private final SequencedMap<ImageReference, ImageStore.Image> neighbours =
                new LinkedHashMap<>();

        private Transfer(ImageReference target, ImageWork work, LayerProgress listener)
                throws IOException {
            this.target = target;
            this.work = work;
            this.listener = listener;
            for (ImageStore.Image each : store.list()) {
                ImageReference name = ImageReference.parse(each.reference());
                if (!name.registry().equals(target.registry())) {
                    continue;
                }
                if (store.isPulled(name)) {
                    neighbours.putFirst(name, each);
                } else {
                    neighbours.putLast(name, each);
                }
            }
            registry = new RegistryPush(target, home, login, retryPolicy, progress);
        }

        /**
         * Sends all of an image.
         *
         * @param tagged false if only its digest names it
         */
        public Pushed image(byte[] config, List<Layer> layers, boolean tagged) throws IOException {
            return send(ImageMaker.Source.of(config, layers, true), tagged);
        }

        private Pushed send(ImageMaker.Source image, boolean tagged) throws IOException {
            List<Layer> layers = new ArrayList<>();
            for (Layer layer : image.layers()) {
                layers.add(send(layer));
            }
            send(image.config());
            Pushed pushed = image.hasBlobsOf(layers) ? offer(image.manifest(), tagged) : null;
            for (ManifestFormat format : ManifestFormat.values()) {
                if (pushed == null) {
                    pushed = offer(format.write(image.config(), layers), tagged);
                }
            }
            if (pushed == null) {
                throw new IOException(
                        "the registry accepts neither OCI nor Docker image manifests");
            }
            return pushed;
        }

        /** Sends a layer unless the registry has it, and returns it as {@link ImageWork#export}. */
        public Layer send(Layer layer) throws IOException {
            if (reuse(layer.digest(), layer.source(), listener)) {
                return layer;
            }
            listener.layer(layer.digest(), "Preparing", 0, 0);
            ImageWork.Exported exported = work.export(layer);
            Blob blob = exported.blob();
            LayerProgress shown =
                    (_, status, done, size) -> listener.layer(layer.digest(), status, done, size);
            if (blob.digest().equals(layer.digest()) || !reuse(blob.digest(), "", shown)) {
                upload(blob, shown);
            }
            return exported.layer();
        }

        /** Sends a small blob, such as a configuration, unless the registry has it. */
        public void send(byte[] document) throws IOException {
            String digest = Digest.of(document);
            if (!reuse(digest, "", LayerProgress.NONE)) {
                Path file = Files.write(work.newFile(), document);
                upload(new Blob(digest, document.length, file), LayerProgress.NONE);
            }
        }

        private void upload(Blob blob, LayerProgress shown) throws IOException {
            String digest = blob.digest();
            registry.upload(
                    digest,
                    blob.file(),
                    blob.size(),
                    n -> shown.layer(digest, "Pushing", n, blob.size()));
            shown.layer(digest, "Pushed", 0, 0);
        }

        /** Whether the repository has a blob, or has mounted it from another. */
        private boolean reuse(String digest, String source, LayerProgress shown)
                throws IOException {
            if (registry.has(digest)) {
                shown.layer(digest, "Layer already exists", 0, 0);
                return true;
            }
            for (String other : repositoriesWith(digest, source)) {
                if (registry.mount(digest, other)) {
                    shown.layer(digest, "Mounted from " + other, 0, 0);
                    return true;
                }
            }
            return false;
        }

        private List<String> repositoriesWith(String digest, String source) {
            String here = target.registry() + "/";
            return Stream.concat(
                            Stream.of(source)
                                    .filter(each -> each.startsWith(here))
                                    .map(each -> each.substring(here.length())),
                            neighbours.entrySet().stream()
                                    .filter(each -> mentions(each.getValue(), digest))
                                    .map(each -> each.getKey().repository()))
                    .filter(each -> !each.equals(target.repository()))
                    .distinct()
                    .limit(MAX_MOUNTS)
                    .toList();
        }

        private static boolean mentions(ImageStore.Image image, String digest) {
            try {
                Path manifest = image.disk().resolveSibling(ImageFiles.MANIFEST);
                return Files.readString(manifest, StandardCharsets.ISO_8859_1).contains(digest);
            } catch (IOException e) {
                return false; // it was stored without, or has just been deleted
            }
        }

        /** Uploads an image's manifest; returns null if the registry refuses its format. */
        private @Nullable Pushed offer(byte[] manifest, boolean tagged) throws IOException {
            String type = ManifestFormat.typeOf(JsonObject.parseDocument(manifest));
            String digest = Digest.of(manifest);
            return registry.manifest(tagged ? target.version() : digest, type, manifest)
                    ? new Pushed(digest, manifest.length, type)
                    : null;
        }

        /**
         * Uploads any manifest or index, under the tag or only by its digest. What it refers to
         * must be there.
         */
        public Pushed manifest(String mediaType, byte[] document, boolean tagged)
                throws IOException {
            if (!registry.manifest(
                    tagged ? target.version() : Digest.of(document), mediaType, document)) {
                throw new IOException(
                        "the registry does not accept a manifest of type " + mediaType);
            }
            return new Pushed(Digest.of(document), document.length, mediaType);
        }

        /**
         * Pushes an image whose blobs only the registry has, under another name; returns null if it
         * lacks any.
         */
        private @Nullable Pushed mountWhole(ImageStore.Image image) throws IOException {
            for (Map.Entry<ImageReference, ImageStore.Image> other : neighbours.entrySet()) {
                if (!other.getValue().digest().equals(image.digest())) {
                    continue;
                }
                byte[] manifest;
                try (Registry from =
                        new Registry(other.getKey(), home, login, retryPolicy, progress)) {
                    manifest = from.manifest(image.digest());
                } catch (IOException e) {
                    continue; // it was never there, or has been deleted
                }
                String source = LayerDownloads.repository(other.getKey());
                return reuseAll(JsonObject.parseDocument(manifest), source)
                        ? offer(manifest, true)
                        : null;
            }
            return null;
        }

        private boolean reuseAll(JsonObject manifest, String source) throws IOException {
            for (JsonObject layer : manifest.objects("layers")) {
                if (!reuse(layer.text("digest"), source, listener)) {
                    return false;
                }
            }
            return reuse(manifest.object("config").text("digest"), source, LayerProgress.NONE);
        }

        @Override
        public void close() {
            registry.close();
        }
    }
}
