package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.JsonDocument;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.json.Json;
import io.queztl.guests.registry.ImageErrors;
import io.queztl.guests.registry.LayerProgress;
import io.queztl.guests.registry.Registry;
import io.queztl.guests.registry.RegistryLogin;
import io.queztl.guests.registry.RegistryPush;
import io.queztl.guests.registry.RetryPolicy;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.function.Consumer;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * Pushes stored images to registries. The store has one disk per image, so an image is pushed as a
 * single layer; but an image that was pulled from the same registry keeps its layers.
 */
public final class ImagePush {
    private static final String PACKED = "packed.properties";

    /** Layers packed before this version field existed lack extended attributes. */
    private static final String PACKED_VERSION = "2";

    private static final String CONFIG = "application/vnd.oci.image.config.v1+json";
    private static final String LAYER = "application/vnd.oci.image.layer.v1.tar+gzip";
    private static final String MANIFEST = "application/vnd.oci.image.manifest.v1+json";

    /** The equivalent media types for older registries. */
    private static final Map<String, String> OLDER =
            Map.of(
                    CONFIG, "application/vnd.docker.container.image.v1+json",
                    LAYER, "application/vnd.docker.image.rootfs.diff.tar.gzip",
                    MANIFEST, "application/vnd.docker.distribution.manifest.v2+json");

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

    /** An image's files as an archive. */
    private record Layer(String content, String digest, long size) {}

    /**
     * @param progress receives the reason for each retry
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
        try (RegistryPush registry = new RegistryPush(target, home, login, retryPolicy, progress)) {
            // Fails early without a login, before the layer is packed.
            boolean _ = registry.has(image.digest());
            List<ImageReference> others = others(image, target);
            Pushed pushed = pushByMounting(image, target, others, registry, listener);
            return pushed == null
                    ? pushAsOneLayer(image, target, others, registry, listener)
                    : pushed;
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "cannot push image %s: %s.".formatted(target, ImageErrors.reason(e)),
                    e);
        }
    }

    /** Returns the image's other names in the same registry, whose blobs need not be sent again. */
    private List<ImageReference> others(ImageStore.Image image, ImageReference target) {
        return new ImageStore(cache, home, progress)
                .list().stream()
                        .filter(each -> each.digest().equals(image.digest()))
                        .map(each -> ImageReference.parse(each.reference()))
                        .filter(each -> each.registry().equals(target.registry()))
                        .toList();
    }

    // ---- images that the registry has

    /**
     * Pushes by mounting blobs that the registry has under another name; returns null if any is
     * missing.
     */
    private @Nullable Pushed pushByMounting(
            ImageStore.Image image,
            ImageReference target,
            List<ImageReference> others,
            RegistryPush registry,
            LayerProgress listener)
            throws IOException {
        for (ImageReference other : others) {
            byte[] manifest;
            try (Registry from = new Registry(other, home, login, retryPolicy, progress)) {
                manifest = from.manifest(image.digest());
            } catch (IOException e) {
                continue; // it was never there, or has been deleted
            }
            JsonDocument document = JsonDocument.parse(manifest);
            String type = document.get("mediaType").text();
            if (mounted(document, other, registry, listener)
                    && registry.manifest(
                            target.version(), type.isEmpty() ? MANIFEST : type, manifest)) {
                return new Pushed(image.digest(), manifest.length);
            }
        }
        return null;
    }

    private static boolean mounted(
            JsonDocument manifest,
            ImageReference other,
            RegistryPush registry,
            LayerProgress listener)
            throws IOException {
        Deque<JsonDocument> blobs = new ArrayDeque<>(manifest.get("layers").items());
        blobs.add(manifest.get("config"));
        for (; !blobs.isEmpty(); blobs.remove()) {
            String digest = blobs.element().get("digest").text();
            boolean there = registry.has(digest);
            if (!there && !registry.mount(digest, other.repository())) {
                return false;
            }
            if (blobs.size() > 1) {
                listener.layer(
                        digest,
                        there ? "Layer already exists" : "Mounted from " + other.repository(),
                        0,
                        0);
            }
        }
        return true;
    }

    // ---- others

    private Pushed pushAsOneLayer(
            ImageStore.Image image,
            ImageReference target,
            List<ImageReference> others,
            RegistryPush registry,
            LayerProgress listener)
            throws IOException {
        Layer layer = packed(image);
        if (layer == null || !reuse(layer, target, others, registry, listener)) {
            layer = send(image, registry, listener);
        }
        byte[] config = OneLayer.config(image, layer.content());
        String digest = Digest.of(config);
        if (!registry.has(digest)) {
            Path folder = WorkFolder.make(cache.folder("runs"), "push-");
            try {
                Path file = Files.write(folder.resolve("config"), config);
                registry.upload(digest, file, config.length, n -> {});
            } finally {
                CacheFolder.delete(folder);
            }
        }
        for (boolean older : new boolean[] {false, true}) {
            byte[] manifest = manifest(layer, digest, config.length, older);
            if (registry.manifest(target.version(), type(MANIFEST, older), manifest)) {
                return new Pushed(Digest.of(manifest), manifest.length);
            }
        }
        throw new IOException("the registry accepts neither OCI nor Docker image manifests");
    }

    private static boolean reuse(
            Layer layer,
            ImageReference target,
            List<ImageReference> others,
            RegistryPush registry,
            LayerProgress listener)
            throws IOException {
        if (registry.has(layer.digest())) {
            listener.layer(layer.content(), "Layer already exists", 0, 0);
            return true;
        }
        for (ImageReference each : others) {
            String other = each.repository();
            if (!other.equals(target.repository()) && registry.mount(layer.digest(), other)) {
                listener.layer(layer.content(), "Mounted from " + other, 0, 0);
                return true;
            }
        }
        return false;
    }

    private static String type(String type, boolean older) {
        return older ? OLDER.getOrDefault(type, type) : type;
    }

    private static byte[] manifest(Layer layer, String config, int configSize, boolean older) {
        Map<String, Object> document = new LinkedHashMap<>();
        document.put("schemaVersion", 2);
        document.put("mediaType", type(MANIFEST, older));
        document.put("config", descriptor(type(CONFIG, older), config, configSize));
        document.put(
                "layers", List.of(descriptor(type(LAYER, older), layer.digest(), layer.size())));
        return Json.write(document).getBytes(StandardCharsets.UTF_8);
    }

    private static Map<String, Object> descriptor(String type, String digest, long size) {
        Map<String, Object> descriptor = new LinkedHashMap<>();
        descriptor.put("mediaType", type);
        descriptor.put("size", size);
        descriptor.put("digest", digest);
        return descriptor;
    }

    /** Returns the layer's digests and size from the last push; null if there was none. */
    private static @Nullable Layer packed(ImageStore.Image image) throws IOException {
        Properties facts = new Properties();
        try (InputStream in = Files.newInputStream(image.disk().resolveSibling(PACKED))) {
            facts.load(in);
            if (!PACKED_VERSION.equals(facts.getProperty("version"))) {
                return null;
            }
            Layer layer =
                    new Layer(
                            facts.getProperty("content", ""),
                            facts.getProperty("digest", ""),
                            Long.parseLong(facts.getProperty("size", "")));
            return Digest.isOne(layer.content()) && Digest.isOne(layer.digest()) ? layer : null;
        } catch (NoSuchFileException | NumberFormatException e) {
            return null;
        }
    }

    private Layer send(ImageStore.Image image, RegistryPush registry, LayerProgress listener)
            throws IOException {
        Path folder = WorkFolder.make(cache.folder("runs"), "push-");
        try {
            listener.layer(image.digest(), "Preparing", 0, 0);
            Path file = folder.resolve("layer");
            Layer layer = pack(image, file);
            String id = layer.content();
            if (registry.has(layer.digest())) {
                listener.layer(id, "Layer already exists", 0, 0);
            } else {
                registry.upload(
                        layer.digest(),
                        file,
                        layer.size(),
                        n -> listener.layer(id, "Pushing", n, layer.size()));
                listener.layer(id, "Pushed", 0, 0);
            }
            Properties facts = new Properties();
            facts.setProperty("version", PACKED_VERSION);
            facts.setProperty("content", layer.content());
            facts.setProperty("digest", layer.digest());
            facts.setProperty("size", "" + layer.size());
            ImageStore.store(facts, image.disk().resolveSibling(PACKED));
            return layer;
        } finally {
            CacheFolder.delete(folder);
        }
    }

    private static Layer pack(ImageStore.Image image, Path target) throws IOException {
        MessageDigest packed = Digest.start();
        String content;
        try (OutputStream out = new DigestOutputStream(Files.newOutputStream(target), packed);
                OutputStream gzip = new GZIPOutputStream(out, 1 << 16)) {
            content = OneLayer.pack(image, gzip);
        }
        return new Layer(content, Digest.end(packed), Files.size(target));
    }
}
