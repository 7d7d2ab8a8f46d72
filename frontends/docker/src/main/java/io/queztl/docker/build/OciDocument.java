package io.queztl.docker.build;

import io.queztl.api.spec.Digest;
import io.queztl.base.json.Json;
import io.queztl.guests.oci.Layer;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** A configuration, a manifest or an index (OCI image specification). */
public record OciDocument(String mediaType, String text) {
    private static final String CONFIG = "application/vnd.oci.image.config.v1+json";
    private static final String MANIFEST = "application/vnd.oci.image.manifest.v1+json";
    private static final String INDEX = "application/vnd.oci.image.index.v1+json";

    static OciDocument of(String mediaType, Map<String, Object> members) {
        return new OciDocument(mediaType, Json.write(members));
    }

    public static OciDocument config(BuiltImage image) {
        return new OciDocument(CONFIG, image.config());
    }

    public static OciDocument manifest(
            OciDocument config, List<Layer> layers, Map<String, String> annotations) {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("config", config.descriptor());
        members.put("layers", layers.stream().map(Layer::descriptor).toList());
        return versioned(MANIFEST, members, annotations);
    }

    public static OciDocument index(
            List<Map<String, Object>> descriptors, Map<String, String> annotations) {
        return versioned(INDEX, Map.of("manifests", descriptors), annotations);
    }

    private static OciDocument versioned(
            String type, Map<String, Object> members, Map<String, String> annotations) {
        Map<String, Object> all = new LinkedHashMap<>();
        all.put("schemaVersion", 2);
        all.put("mediaType", type);
        all.putAll(members);
        if (!annotations.isEmpty()) {
            all.put("annotations", new TreeMap<>(annotations));
        }
        return of(type, all);
    }

    public byte[] bytes() {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    public String digest() {
        return Digest.of(bytes());
    }

    /** How a manifest or an index refers to it; the map may be changed. */
    public Map<String, Object> descriptor() {
        Map<String, Object> descriptor = new LinkedHashMap<>();
        descriptor.put("mediaType", mediaType);
        descriptor.put("size", bytes().length);
        descriptor.put("digest", digest());
        return descriptor;
    }
}
