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
import java.nio.file.Files;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.function.Consumer;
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
    public record Pushed(String digest, long size) {}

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
        ImageStore store = new ImageStore(cache, home, progress);
        try (RegistryPush registry = new RegistryPush(target, home, login, retryPolicy, progress);
                ImagePacker packer = store.packer()) {
            // Fails early without a login, before a layer is packed.
            boolean _ = registry.has(image.digest());
            Transfer transfer = new Transfer(store, image, target, registry, listener);
            if (store.blobs(image) == null) {
                Pushed pushed = transfer.mountWhole();
                if (pushed != null) {
                    return pushed;
                }
                progress.accept(
                        "the layers of %s are not stored; pushing it as one layer, with another id"
                                .formatted(target));
            }
            return transfer.send(packer.export(image));
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "cannot push image %s: %s.".formatted(target, Reasons.withFile(e)),
                    e);
        }
    }

    /** One image on its way to one repository. */
    private final class Transfer {
        private final ImageStore.Image image;
        private final ImageReference target;
        private final RegistryPush registry;
        private final LayerProgress listener;

        /**
         * The stored images with names in the same registry; pulled ones, which it surely had, come
         * first.
         */
        private final SequencedMap<ImageReference, ImageStore.Image> neighbours =
                new LinkedHashMap<>();

        Transfer(
                ImageStore store,
                ImageStore.Image image,
                ImageReference target,
                RegistryPush registry,
                LayerProgress listener) {
            this.image = image;
            this.target = target;
            this.registry = registry;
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
        }

        Pushed send(ImageBlobs blobs) throws IOException {
            for (Layer layer : blobs.layers()) {
                send(layer.blob(), listener);
            }
            send(blobs.config(), LayerProgress.NONE);
            Pushed pushed = offer(Files.readAllBytes(blobs.manifest().file()));
            for (ManifestFormat format : ManifestFormat.values()) {
                if (pushed == null) {
                    pushed = offer(format.write(blobs.config(), blobs.layers()));
                }
            }
            if (pushed == null) {
                throw new IOException(
                        "the registry accepts neither OCI nor Docker image manifests");
            }
            return pushed;
        }

        private void send(Blob blob, LayerProgress shown) throws IOException {
            String digest = blob.digest();
            if (!reuse(digest, shown)) {
                shown.layer(digest, "Preparing", 0, 0);
                blob.verify();
                registry.upload(
                        digest,
                        blob.file(),
                        blob.size(),
                        n -> shown.layer(digest, "Pushing", n, blob.size()));
                shown.layer(digest, "Pushed", 0, 0);
            }
        }

        /** Whether the repository has a blob, or has mounted it from another. */
        private boolean reuse(String digest, LayerProgress shown) throws IOException {
            if (registry.has(digest)) {
                shown.layer(digest, "Layer already exists", 0, 0);
                return true;
            }
            for (String other : repositoriesWith(digest)) {
                if (registry.mount(digest, other)) {
                    shown.layer(digest, "Mounted from " + other, 0, 0);
                    return true;
                }
            }
            return false;
        }

        private List<String> repositoriesWith(String digest) {
            return neighbours.entrySet().stream()
                    .filter(each -> has(each.getValue(), digest))
                    .map(each -> each.getKey().repository())
                    .filter(each -> !each.equals(target.repository()))
                    .distinct()
                    .limit(MAX_MOUNTS)
                    .toList();
        }

        private boolean has(ImageStore.Image other, String digest) {
            return other.digest().equals(image.digest())
                    || Files.exists(ImageBlobs.layerFile(other.disk().resolveSibling("."), digest));
        }

        /** Uploads a manifest; returns null if the registry refuses its format. */
        private @Nullable Pushed offer(byte[] manifest) throws IOException {
            String type = ManifestFormat.typeOf(JsonObject.parseDocument(manifest));
            return registry.manifest(target.version(), type, manifest)
                    ? new Pushed(Digest.of(manifest), manifest.length)
                    : null;
        }

        /**
         * Pushes an image whose blobs only the registry has, under another name; returns null if it
         * lacks any.
         */
        @Nullable Pushed mountWhole() throws IOException {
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
                return reuseAll(JsonObject.parseDocument(manifest)) ? offer(manifest) : null;
            }
            return null;
        }

        private boolean reuseAll(JsonObject manifest) throws IOException {
            for (JsonObject layer : manifest.objects("layers")) {
                if (!reuse(layer.text("digest"), listener)) {
                    return false;
                }
            }
            return reuse(manifest.object("config").text("digest"), LayerProgress.NONE);
        }
    }
}
