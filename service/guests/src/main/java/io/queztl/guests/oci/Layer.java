package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.base.json.JsonObject;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.UnpackedLayer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A layer of an image. Its <i>blob</i> is the archive as registries have it, usually compressed.
 *
 * @param diffId the digest of the uncompressed archive; empty until it is unpacked, if the image
 *     does not state it
 * @param bytes the total size of its files; 0 until it is unpacked
 * @param digest of the blob
 * @param size of the blob
 * @param compression of the blob: {@code gzip} or {@code zstd}, which have media types; else empty
 * @param source the repository that the blob came from; empty if there is none
 */
public record Layer(
        String diffId, long bytes, String digest, long size, String compression, String source) {
    /** Validates it, since the digests become names of files. */
    public Layer {
        if (!(diffId.isEmpty() || Digest.isOne(diffId))
                || !Digest.isOne(digest)
                || !Set.of("gzip", "zstd", "").contains(compression)) {
            throw new IllegalArgumentException("invalid layer");
        }
    }

    /**
     * Reads a layer of a manifest.
     *
     * @throws IOException if it is invalid; the message continues "its layer 1"
     */
    public static Layer described(JsonObject descriptor, String diffId) throws IOException {
        String digest = descriptor.text("digest");
        long size = descriptor.number("size", -1);
        String type = descriptor.text("mediaType");
        if (!Digest.isOne(digest) || size < 0 || !(diffId.isEmpty() || Digest.isOne(diffId))) {
            throw new IOException("has an invalid size or digest");
        }
        if (size > UnpackedLayer.MAX_BYTES) {
            throw new IOException(
                    "is %d GiB, and the limit is %d GiB"
                            .formatted(size >> 30, UnpackedLayer.MAX_BYTES >> 30));
        }
        if (!LayerFile.isKnown(type)) {
            throw new IOException(
                    "has the unsupported media type '%s'".formatted(FileTree.shown(type)));
        }
        String compression = digest.equals(diffId) ? "" : type.endsWith("zstd") ? "zstd" : "gzip";
        return new Layer(diffId, 0, digest, size, compression, "");
    }

    /** Returns how an OCI manifest refers to it. */
    public Map<String, Object> descriptor() {
        return ManifestFormat.OCI.descriptor(this);
    }

    /** Returns the names of the files that {@link ImageWork#keep} may create for it. */
    public List<String> fileNames() {
        Path here = Path.of("");
        return List.of(
                LayerFile.unpacked(here, diffId).toString(),
                LayerFile.blob(here, digest).toString());
    }

    /** Whether the blob is the archive itself. */
    boolean isPlain() {
        return digest.equals(diffId);
    }

    Layer withBytes(long total) {
        return new Layer(diffId, total, digest, size, compression, source);
    }

    Layer from(String repository) {
        return new Layer(diffId, bytes, digest, size, compression, repository);
    }

    /** Returns the blob in a file. */
    Blob at(Path file) {
        return new Blob(digest, size, file);
    }
}
