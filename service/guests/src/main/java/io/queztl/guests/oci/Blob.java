package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.base.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * A file that is known by its digest, and never changes: a manifest, a configuration or a layer.
 *
 * @param size in bytes
 */
public record Blob(String digest, long size, Path file) {
    /** Identifies a file by its SHA-256. */
    public static Blob of(Path file) throws IOException {
        String digest = Digest.ofFile(file, Digest.start());
        return new Blob(digest, Files.size(file), file);
    }

    /** Whether the file exists and has the right length. */
    boolean isPresent() {
        return Files.isRegularFile(file) && file.toFile().length() == size;
    }

    /** Whether the file matches the digest; reads all of it. */
    boolean isIntact() {
        try {
            return isPresent() && Digest.ofFile(file, Digest.start(digest)).equals(digest);
        } catch (IOException e) {
            return false;
        }
    }

    /** Parses a manifest or a configuration. */
    JsonObject document() throws IOException {
        return JsonObject.parseDocument(Files.readAllBytes(file));
    }

    /** Returns how a manifest or an index refers to it (OCI image specification, "Descriptor"). */
    public Map<String, Object> descriptor(String mediaType) {
        return descriptor(mediaType, size, digest);
    }

    static Map<String, Object> descriptor(String mediaType, long size, String digest) {
        Map<String, Object> descriptor = new LinkedHashMap<>();
        descriptor.put("mediaType", mediaType);
        descriptor.put("size", size);
        descriptor.put("digest", digest);
        return descriptor;
    }
}
