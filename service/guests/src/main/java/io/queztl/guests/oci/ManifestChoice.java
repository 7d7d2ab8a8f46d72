package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageConfig;
import io.queztl.base.json.JsonObject;
import io.queztl.guests.registry.ImageSource;
import io.queztl.images.tree.FileTree;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds the manifest of a platform for a name. Indexes may contain nested indexes, images without a
 * platform, attestations and other artifacts (OCI image specification, "Image Index").
 */
public final class ManifestChoice {
    private static final int MAX_DEPTH = 4;

    /** How many entries without a platform are fetched at most. */
    private static final int MAX_TRIES = 16;

    /**
     * The architecture levels without AVX-512, which all of Queztl's CPUs support; the default
     * first.
     */
    private static final List<String> VARIANTS = List.of("", "v1", "v2", "v3");

    private final String digest;
    private final byte[] bytes;
    private final JsonObject manifest;
    private String top;

    private ManifestChoice(String digest, byte[] bytes) throws IOException {
        this.digest = digest;
        this.bytes = bytes;
        top = digest;
        manifest = JsonObject.parseDocument(bytes);
    }

    /** Returns the digest of the manifest. */
    public String digest() {
        return digest;
    }

    /** The digest of the document that the name refers to: an index, or this manifest. */
    String top() {
        return top;
    }

    /** Returns the parsed document. */
    public JsonObject manifest() {
        return manifest;
    }

    /** Returns the document as its source has it. */
    byte[] bytes() {
        return bytes;
    }

    /** Finds the manifest for linux/amd64. */
    public static ManifestChoice of(ImageSource source, String version) throws IOException {
        return of(source, version, ImageConfig.PLATFORM);
    }

    /**
     * Finds the manifest.
     *
     * @param version a tag or a digest
     * @param platform {@code OS/ARCHITECTURE[/VARIANT]}
     * @throws IOException if there is none
     */
    public static ManifestChoice of(ImageSource source, String version, String platform)
            throws IOException {
        byte[] bytes = source.manifest(version);
        String digest = Digest.isOne(version) ? version : Digest.of(bytes);
        Search search = new Search(source, platform);
        ManifestChoice found = search.in(new ManifestChoice(digest, bytes), MAX_DEPTH);
        if (found != null) {
            found.top = digest;
            return found;
        }
        List<String> others = search.others.stream().distinct().limit(20).toList();
        throw new IOException(
                "it is not available for "
                        + platform
                        + (others.isEmpty() ? "" : ", only for " + String.join(", ", others)));
    }

    private static final class Search {
        private final ImageSource source;
        private final List<String> others = new ArrayList<>();
        private int tries;

        private final String system;
        private final String machine;

        /** Those that are acceptable, the best first. */
        private final List<String> variants;

        Search(ImageSource source, String platform) {
            this.source = source;
            String[] parts = platform.split("/", 3);
            system = parts[0];
            machine = parts.length > 1 ? parts[1] : "";
            variants =
                    parts.length > 2
                            ? List.of(parts[2], "")
                            : machine.equals("amd64") ? VARIANTS : List.of("", "v8", "v7");
        }

        @Nullable ManifestChoice in(ManifestChoice candidate, int depth) throws IOException {
            JsonObject document = candidate.manifest;
            if (!isIndex(document)) {
                return candidate;
            }
            List<JsonObject> entries =
                    document.objects("manifests").stream()
                            .filter(entry -> rank(entry) >= 0)
                            .sorted(Comparator.comparingInt(this::rank))
                            .toList();
            for (JsonObject each : document.objects("manifests")) {
                if (rank(each) < 0 && !isNote(each)) {
                    others.add(shown(each.object("platform")));
                }
            }
            for (JsonObject entry : entries) {
                String next = entry.text("digest");
                boolean sure = rank(entry) < variants.size();
                if (!Digest.isOne(next) || depth == 0 || !sure && ++tries > MAX_TRIES) {
                    continue;
                }
                ManifestChoice inner = new ManifestChoice(next, source.manifest(next));
                if (sure || isIndex(inner.manifest) || isForPlatform(inner.manifest)) {
                    ManifestChoice found = in(inner, depth - 1);
                    if (found != null) {
                        return found;
                    }
                }
            }
            return null;
        }

        private static boolean isIndex(JsonObject document) {
            return !document.objects("manifests").isEmpty()
                    || document.text("mediaType").matches(".*(image\\.index|manifest\\.list)\\..*");
        }

        /** Attestations, signatures and the like, which buildx and others put beside images. */
        private static boolean isNote(JsonObject entry) {
            return !entry.object("annotations").text("vnd.docker.reference.type").isEmpty()
                    || entry.object("platform").text("os").equals("unknown");
        }

        /** Returns an entry's position in the search order; negative if it is unsuitable. */
        private int rank(JsonObject entry) {
            JsonObject platform = entry.object("platform");
            if (isNote(entry)) {
                return -1;
            }
            if (platform.names().isEmpty()) {
                return variants.size();
            }
            boolean right =
                    platform.text("os").equals(system)
                            && platform.text("architecture").equals(machine);
            return right ? variants.indexOf(platform.text("variant")) : -1;
        }

        private static String shown(JsonObject platform) {
            String variant = platform.text("variant");
            return FileTree.shown(
                    platform.text("os")
                            + "/"
                            + platform.text("architecture")
                            + (variant.isEmpty() ? "" : "/" + variant));
        }

        /** Reads the platform from the image's configuration, when the index does not state it. */
        private boolean isForPlatform(JsonObject manifest) throws IOException {
            JsonObject descriptor = manifest.object("config");
            String config = descriptor.text("digest");
            if (!Digest.isOne(config) || !ImagePull.isImage(manifest)) {
                return false;
            }
            JsonObject document = JsonObject.parseDocument(source.blob(config));
            others.add(shown(document));
            return document.text("os").equals(system)
                    && document.text("architecture").equals(machine);
        }
    }
}
