package io.queztl.docker.buildx;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The builder that a client has selected: the engine's own, or one of {@code docker buildx create}.
 * All have the same cache.
 *
 * @param storesImages whether a result goes to the image store without {@code --load}
 * @param host the {@code HostConfig} of each RUN, apart from the build's own options
 * @param warnings about settings of the builder that have no effect
 */
public record Builder(
        boolean storesImages, Map<String, @Nullable Object> host, List<String> warnings) {
    static final Builder ENGINE = new Builder(true, Map.of(), List.of());
}
