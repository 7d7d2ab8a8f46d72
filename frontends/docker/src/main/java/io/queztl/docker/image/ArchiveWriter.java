package io.queztl.docker.image;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.guests.oci.Blob;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.ImageBlobs;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * Writes the archive of {@code docker save}. Like that of Docker 25 and later, it is an OCI image
 * layout, which keeps digests, with a {@code manifest.json} for older readers.
 */
public final class ArchiveWriter {
    private final Map<String, Blob> blobs = new LinkedHashMap<>();
    private final Set<Map<String, Object>> index = new LinkedHashSet<>();

    /** By the digest of the manifest. */
    private final Map<String, Image> images = new LinkedHashMap<>();

    private record Image(JsonObject manifest, Set<String> tags) {}

    /**
     * Adds an image.
     *
     * @param name with a tag; null for none
     */
    void add(ImageBlobs image, @Nullable ImageReference name) throws IOException {
        image.all().forEach(this::add);
        list(image.manifest().descriptor(image.mediaType()), name);
    }

    /** Adds a blob of any kind. */
    public void add(Blob blob) {
        blobs.putIfAbsent(blob.digest(), blob);
    }

    /**
     * Lists a manifest or an index whose blobs have been added.
     *
     * @param descriptor is changed
     * @param name with a tag; null for none
     */
    public void list(Map<String, Object> descriptor, @Nullable ImageReference name)
            throws IOException {
        Blob blob = Objects.requireNonNull(blobs.get(String.valueOf(descriptor.get("digest"))));
        JsonObject document = JsonObject.parseDocument(Files.readAllBytes(blob.file()));
        Image entry =
                images.computeIfAbsent(
                        blob.digest(), _ -> new Image(document, new LinkedHashSet<>()));
        if (name != null) {
            entry.tags.add(StoredImages.familiar(name.toString()));
            descriptor.put(
                    "annotations",
                    new TreeMap<>(
                            Map.of(
                                    ArchiveIndex.FULL_NAME,
                                    name.toString(),
                                    ArchiveIndex.REF_NAME,
                                    name.version())));
        }
        index.add(descriptor);
    }

    /** Writes the archive, which is the same for the same images, and closes the stream. */
    public void write(OutputStream out) throws IOException {
        try (TarArchiveOutputStream tar =
                DiskFolder.archive(new BufferedOutputStream(out, 1 << 16))) {
            Set<String> folders = new HashSet<>();
            for (Blob blob : blobs.values()) {
                String path = path(blob);
                for (String folder :
                        List.of("blobs/", path.substring(0, path.lastIndexOf('/') + 1))) {
                    if (folders.add(folder)) {
                        begin(tar, folder, 0);
                        tar.closeArchiveEntry();
                    }
                }
                begin(tar, path, blob.size());
                Files.copy(blob.file(), tar);
                tar.closeArchiveEntry();
            }
            writeJson(
                    tar,
                    ArchiveIndex.INDEX,
                    new TreeMap<>(
                            Map.of(
                                    "schemaVersion",
                                    2,
                                    "mediaType",
                                    "application/vnd.oci.image.index.v1+json",
                                    "manifests",
                                    List.copyOf(index))));
            writeJson(
                    tar,
                    ArchiveIndex.MANIFEST,
                    images.values().stream()
                            .filter(each -> each.manifest.isSet("config"))
                            .map(ArchiveWriter::line)
                            .toList());
            writeJson(tar, "oci-layout", Map.of("imageLayoutVersion", "1.0.0"));
        }
    }

    private static Map<String, Object> line(Image image) {
        Map<String, Object> line = new LinkedHashMap<>();
        line.put("Config", ArchiveIndex.path(image.manifest.object("config").text("digest")));
        line.put("RepoTags", List.copyOf(image.tags));
        line.put(
                "Layers",
                image.manifest.objects("layers").stream()
                        .map(layer -> ArchiveIndex.path(layer.text("digest")))
                        .toList());
        return line;
    }

    private static String path(Blob blob) {
        return ArchiveIndex.path(blob.digest());
    }

    private static void writeJson(TarArchiveOutputStream tar, String name, Object value)
            throws IOException {
        byte[] bytes = Json.write(value).getBytes(StandardCharsets.UTF_8);
        begin(tar, name, bytes.length);
        tar.write(bytes);
        tar.closeArchiveEntry();
    }

    private static void begin(TarArchiveOutputStream tar, String name, long size)
            throws IOException {
        TarArchiveEntry entry = new TarArchiveEntry(name);
        entry.setSize(size);
        entry.setModTime(0);
        tar.putArchiveEntry(entry);
    }
}
