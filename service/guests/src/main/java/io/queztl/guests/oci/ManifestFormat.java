package io.queztl.guests.oci;

import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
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

    /** Writes a manifest, which is the same for the same blobs. */
    byte[] write(Blob config, List<Layer> layers) throws IOException {
        List<Map<String, Object>> descriptors = new ArrayList<>();
        for (Layer layer : layers) {
            String compression = LayerFile.compression(layer.blob().file());
            String suffix = compression.isEmpty() ? "" : beforeCompression + compression;
            descriptors.add(layer.blob().descriptor(layerType + suffix));
        }
        Map<String, Object> document = new LinkedHashMap<>();
        document.put("schemaVersion", 2);
        document.put("mediaType", manifestType);
        document.put("config", config.descriptor(configType));
        document.put("layers", descriptors);
        return Json.write(document).getBytes(StandardCharsets.UTF_8);
    }
}
