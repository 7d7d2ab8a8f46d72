package io.queztl.docker.saved;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.build.OciDocument;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.Blob;
import io.queztl.guests.oci.ImageMetadata;
import io.queztl.guests.registry.NoSuchImageException;
import io.queztl.guests.registry.Registry;
import io.queztl.guests.registry.RegistryPush;
import io.queztl.guests.registry.RetryPolicy;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The ready snapshots of one image in a repository ({@code docs/formats/saved-containers.md}). One
 * index lists them all, so that a search tells the registry nothing about the container.
 *
 * @param index the name of that index
 */
record ReadyRegistry(Home home, ImageReference index) {
    /** Names the repository for the snapshots of all images, or turns the search {@code off}. */
    static final String VARIABLE = "QUEZTL_READY_REPOSITORY";

    private static final String TYPE = "application/vnd.queztl.ready.v1";
    private static final String MANIFEST = "application/vnd.oci.image.manifest.v1+json";
    private static final String KEY = "io.queztl.ready.key";
    private static final String MEMORY = "io.queztl.ready.memory";
    private static final String DISK = "io.queztl.ready.disk";

    private static final int MAX_ENTRIES = 256;
    private static final long MAX_BYTES = 8L << 30;
    private static final int INDEX_ATTEMPTS = 3;

    /** A twin is the substitute for a registry that does not answer. */
    private static final RetryPolicy ONCE =
            new RetryPolicy(Duration.ofSeconds(10), Duration.ZERO, Duration.ZERO, 1);

    /** Returns where a container's snapshot may be; null if it is not worth a search. */
    static @Nullable ReadyRegistry toSearch(TwinPlan plan) throws IOException {
        ReadyRegistry place = of(plan);
        if (place == null || !setting(plan).isEmpty()) {
            return place;
        }
        // Only Docker's maintainers push to its official images. The name of a built one is
        // private.
        boolean local =
                place.index.toString().matches("(docker\\.io/library|localhost)/.*")
                        || ImageMetadata.isBuilt(plan.container().vm().folder());
        return local ? null : place;
    }

    /** Returns where a container's snapshot belongs; null if that is turned off. */
    static @Nullable ReadyRegistry of(TwinPlan plan) {
        String setting = setting(plan);
        if (setting.equals("off")) {
            return null;
        }
        ImageReference name =
                ImageReference.parse(
                        setting.isEmpty() ? ((Guest.Image) plan.spec().guest()).image() : setting);
        String tag = StoredImages.idOf(plan.container().vm().folder()).replace(':', '-') + ".ready";
        return new ReadyRegistry(
                plan.container().home(),
                new ImageReference(name.registry(), name.repository(), tag, null));
    }

    private static String setting(TwinPlan plan) {
        return plan.container().home().environment().getOrDefault(VARIABLE, "");
    }

    private Registry open(RetryPolicy retries) throws IOException {
        return new Registry(index, home, null, retries, _ -> {});
    }

    private List<JsonObject> entries(Registry registry) throws IOException {
        try {
            return JsonObject.parseDocument(registry.manifest(index.version()))
                    .objects("manifests");
        } catch (NoSuchImageException e) {
            return List.of();
        }
    }

    private static boolean serves(JsonObject entry, String key, ReadySize size) {
        Map<String, String> notes = entry.strings("annotations");
        return key.equals(notes.get(KEY))
                && Digest.isOne(entry.text("digest"))
                && new ReadySize(number(notes.get(MEMORY)), number(notes.get(DISK))).suits(size);
    }

    private static long number(@Nullable String text) {
        return text != null && text.matches("[0-9]{1,18}") ? Long.parseLong(text) : -1;
    }

    /**
     * Returns the digest of the manifest of a snapshot; null if the repository has none.
     *
     * @param key the shared one of {@link ReadyKey}
     */
    @Nullable String find(String key, ReadySize size) throws IOException {
        try (Registry registry = open(ONCE)) {
            return entries(registry).stream()
                    .filter(each -> serves(each, key, size))
                    .map(each -> each.text("digest"))
                    .findFirst()
                    .orElse(null);
        }
    }

    /**
     * Downloads and checks the snapshot for a plan.
     *
     * @param folder must not exist; its parent receives the download
     */
    void fetch(String manifest, TwinPlan plan, Path folder) throws IOException {
        Path file = folder.resolveSibling("download");
        try (Registry registry = open(RetryPolicy.DEFAULT)) {
            List<JsonObject> layers =
                    JsonObject.parseDocument(registry.manifest(manifest)).objects("layers");
            if (layers.size() != 1
                    || !Digest.isOne(layers.getFirst().text("digest"))
                    || layers.getFirst().number("size") <= 0
                    || layers.getFirst().number("size") > MAX_BYTES) {
                throw new IOException("its manifest does not describe one file of up to 8 GiB");
            }
            registry.download(
                    layers.getFirst().text("digest"), layers.getFirst().number("size"), file);
        }
        try (InputStream in = Files.newInputStream(file)) {
            ReadyArtifact.unpack(in, plan, folder);
        }
    }

    /**
     * Uploads a snapshot, in place of those that would serve the same containers.
     *
     * @param work an empty folder
     */
    void push(Path snapshot, String key, ReadySize size, Path work) throws IOException {
        Path archive = work.resolve("archive");
        ReadyArtifact.pack(snapshot, archive);
        Blob layer = Blob.of(archive);
        Blob config = Blob.of(Files.writeString(work.resolve("config"), "{}"));
        if (layer.size() > MAX_BYTES) {
            throw new IOException("it is larger than 8 GiB");
        }
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("schemaVersion", 2);
        members.put("mediaType", MANIFEST);
        members.put("config", config.descriptor(TYPE + "+json"));
        members.put("layers", List.of(layer.descriptor(TYPE + ".tar")));
        OciDocument manifest = new OciDocument(MANIFEST, Json.write(members));
        Map<String, Object> entry = manifest.descriptor();
        entry.put(
                "annotations",
                Map.of(KEY, key, MEMORY, "" + size.memory(), DISK, "" + size.disk()));
        try (RegistryPush target =
                        new RegistryPush(index, home, null, RetryPolicy.DEFAULT, _ -> {});
                Registry registry = open(RetryPolicy.DEFAULT)) {
            for (Blob blob : List.of(layer, config)) {
                if (!target.has(blob.digest())) {
                    target.upload(blob.digest(), blob.file(), blob.size(), _ -> {});
                }
            }
            put(target, manifest.digest(), manifest);
            // Registries have no conditional update, so another push may replace the index.
            for (int attempt = 0; ; attempt++) {
                List<JsonObject> old = entries(registry);
                if (old.stream().anyMatch(each -> each.text("digest").equals(manifest.digest()))) {
                    return;
                } else if (attempt == INDEX_ATTEMPTS) {
                    throw new IOException("other pushes keep replacing its index; try again");
                }
                List<Map<String, Object>> all = new ArrayList<>(List.of(entry));
                old.stream()
                        .filter(each -> !serves(each, key, size))
                        .limit(MAX_ENTRIES - 1)
                        .forEach(each -> all.add(copy(each)));
                put(target, index.version(), OciDocument.index(all, Map.of()));
            }
        }
    }

    private static Map<String, Object> copy(JsonObject entry) {
        return Map.of(
                "mediaType", entry.text("mediaType"),
                "digest", entry.text("digest"),
                "size", entry.number("size"),
                "annotations", entry.strings("annotations"));
    }

    private static void put(RegistryPush target, String version, OciDocument document)
            throws IOException {
        if (!target.manifest(version, document.mediaType(), document.bytes())) {
            throw new IOException("the registry does not accept OCI artifacts");
        }
    }
}
