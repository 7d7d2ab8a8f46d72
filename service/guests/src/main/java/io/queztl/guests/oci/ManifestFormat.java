package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The two formats of image manifests, which differ only in their media types. */
enum ManifestFormat {
    OCI(
            "application/vnd.oci.image.manifest.v1+json",
            "application/vnd.oci.image.config.v1+json",
            "application/vnd.oci.image.layer.v1.tar",
            "+"),

    /** For older registries. */
    DOCKER(
            "application/vnd.docker.distribution.manifest.v2+json",
            "application/vnd.docker.container.image.v1+json",
            "application/vnd.docker.image.rootfs.diff.tar",
            ".");

    private final String manifestType;
    private final String configType;
    private final String layerType;
    private final String beforeCompression;

    ManifestFormat(
            String manifestType, String configType, String layerType, String beforeCompression) {
        this.manifestType = manifestType;
        this.configType = configType;
        this.layerType = layerType;
        this.beforeCompression = beforeCompression;
    }

    /** Returns the media type of a manifest; only OCI's need not state it. */
    static String typeOf(JsonObject manifest) {
        boolean docker = manifest.text("mediaType").equals(DOCKER.manifestType);
        return (docker ? DOCKER : OCI).manifestType;
    }

    /** Returns how a manifest refers to a layer. */
    Map<String, Object> descriptor(Layer layer) {
        String compression = layer.compression();
        String suffix = compression.isEmpty() ? "" : beforeCompression + compression;
        return Blob.descriptor(layerType + suffix, layer.size(), layer.digest());
    }

    /** Writes a manifest, which is the same for the same blobs. */
    byte[] write(byte[] config, List<Layer> layers) {
        Map<String, Object> document = new LinkedHashMap<>();
        document.put("schemaVersion", 2);
        document.put("mediaType", manifestType);
        document.put("config", Blob.descriptor(configType, config.length, Digest.of(config)));
        document.put("layers", layers.stream().map(this::descriptor).toList());
        return Json.write(document).getBytes(StandardCharsets.UTF_8);
    }
}
