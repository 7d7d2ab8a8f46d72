package io.queztl.docker.build;

import io.queztl.api.spec.Digest;
import io.queztl.guests.oci.Layer;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * The result of a build for one platform.
 *
 * @param config its configuration (OCI image specification)
 * @param steps those that have led to its layers
 * @param allSteps those of all stages
 */
public record BuiltImage(
        Platform platform,
        String config,
        List<Layer> layers,
        List<CachedStep> steps,
        List<CachedStep> allSteps) {
    /** The configuration as a blob. */
    public byte[] document() {
        return config.getBytes(StandardCharsets.UTF_8);
    }

    public String id() {
        return Digest.of(document());
    }
}
