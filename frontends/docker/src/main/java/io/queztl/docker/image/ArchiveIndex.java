package io.queztl.docker.image;

import io.queztl.api.request.Limit;
import io.queztl.api.spec.Digest;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import io.queztl.guests.oci.ManifestChoice;
import io.queztl.guests.registry.ImageSource;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Lists the images of an archive by Docker's {@code manifest.json}, or else by the index of an OCI
 * image layout.
 */
final class ArchiveIndex implements ImageSource {
    static final String MANIFEST = "manifest.json";
    static final String INDEX = "index.json";

    /** The annotation with an image's whole name. */
    static final String FULL_NAME = "io.containerd.image.name";

    /** The annotation with its tag; Podman writes the whole name here. */
    static final String REF_NAME = "org.opencontainers.image.ref.name";

    /**
     * Of all documents that are read for an index, whose entries may name the same ones many times.
     */
    private static final int MAX_INDEXED_BYTES = 4 << 20;

    private final SavedArchive archive;
    private long indexedBytes;

    /**
     * An image in the archive.
     *
     * @param config the member with its configuration
     * @param layers the members with its layers
     * @param manifest null if the archive has none for it
     */
    record Entry(
            List<String> names,
            String config,
            List<String> layers,
            @Nullable ManifestChoice manifest) {}

    ArchiveIndex(SavedArchive archive) {
        this.archive = archive;
    }

    /** Returns the member of an OCI image layout that holds a blob. */
    static String path(String digest) {
        return "blobs/" + digest.replace(':', '/');
    }

    List<Entry> entries() throws DockerException, IOException {
        List<Entry> indexed = archive.has(INDEX) ? indexed() : List.of();
        if (!archive.has(MANIFEST) && !indexed.isEmpty()) {
            return indexed;
        }
        Map<String, @Nullable Object> all = new LinkedHashMap<>();
        all.put("images", json(MANIFEST));
        List<Entry> entries = new ArrayList<>();
        for (JsonObject image : new JsonObject(all).objects("images")) {
            List<String> names = image.textOrTexts("RepoTags");
            String config = image.text("Config");
            List<String> layers = image.textOrTexts("Layers");
            ManifestChoice manifest = null;
            for (Entry each : indexed) {
                // Manifests of two formats can describe the same files.
                if (each.config.equals(config)
                        && each.layers.equals(layers)
                        && (manifest == null || each.names.stream().anyMatch(names::contains))) {
                    manifest = each.manifest;
                }
            }
            entries.add(new Entry(names, config, layers, manifest));
        }
        return entries;
    }

    private List<Entry> indexed() throws DockerException, IOException {
        List<Entry> entries = new ArrayList<>();
        for (JsonObject each : JsonObject.lenient(json(INDEX)).objects("manifests")) {
            try {
                ManifestChoice choice = ManifestChoice.of(this, each.text("digest"));
                entries.add(
                        new Entry(
                                names(each.object("annotations")),
                                member(choice.manifest().object("config")),
                                choice.manifest().objects("layers").stream()
                                        .map(ArchiveIndex::member)
                                        .toList(),
                                choice));
            } catch (IOException e) {
                if (!archive.has(MANIFEST)) {
                    throw DockerException.invalid(
                            "cannot load an image of the archive: %s.".formatted(e.getMessage()));
                }
            }
        }
        return entries;
    }

    private static String member(JsonObject descriptor) {
        return path(descriptor.text("digest"));
    }

    /** A tag without a repository names nothing. */
    private static List<String> names(JsonObject annotations) {
        return Stream.of(FULL_NAME, REF_NAME)
                .map(key -> annotations.text(key))
                .filter(name -> name.contains(":") || name.contains("/"))
                .limit(1)
                .map(StoredImages::familiar)
                .toList();
    }

    private @Nullable Object json(String name) throws DockerException, IOException {
        try {
            return Json.parse(
                    new String(archive.document(name), StandardCharsets.UTF_8),
                    Limit.JSON_VALUES.value());
        } catch (Json.SyntaxException e) {
            throw DockerException.invalid(
                    "%s is not valid JSON: %s".formatted(name, e.getMessage()));
        }
    }

    @Override
    public byte[] manifest(String version) throws IOException {
        return blob(version);
    }

    @Override
    public byte[] blob(String digest) throws IOException {
        if (!Digest.isOne(digest)) {
            throw new IOException("its index has an invalid digest");
        }
        try {
            indexedBytes += Files.size(archive.file(path(digest)));
            if (indexedBytes > MAX_INDEXED_BYTES) {
                throw new IOException(
                        "its manifests exceed the limit of %d MiB"
                                .formatted(MAX_INDEXED_BYTES >> 20));
            }
            byte[] bytes = archive.document(path(digest));
            if (!Digest.of(bytes, digest).equals(digest)) {
                throw new IOException("%s does not match its digest".formatted(path(digest)));
            }
            return bytes;
        } catch (DockerException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
