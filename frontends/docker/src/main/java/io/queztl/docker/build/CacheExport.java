package io.queztl.docker.build;

import io.queztl.guests.oci.Layer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** What {@code --cache-to} writes: the steps of a build and their layers, as an OCI artifact. */
public record CacheExport(List<CachedStep> steps) {
    private static final String CONFIG_TYPE = "application/vnd.queztl.build-cache.v1+json";

    /**
     * @param allStages whether the steps of stages that are not part of the images are included
     */
    public static CacheExport of(List<BuiltImage> images, boolean allStages) {
        return new CacheExport(
                images.stream()
                        .flatMap(image -> (allStages ? image.allSteps() : image.steps()).stream())
                        .distinct()
                        .toList());
    }

    /** Each layer once. */
    public List<Layer> layers() {
        Map<String, Layer> layers = new LinkedHashMap<>();
        for (CachedStep each : steps) {
            if (each.layer() instanceof Layer layer) {
                layers.putIfAbsent(layer.diffId(), layer);
            }
        }
        return List.copyOf(layers.values());
    }

    public OciDocument config() {
        return OciDocument.of(CONFIG_TYPE, CachedStep.members(steps, layers()));
    }
}
