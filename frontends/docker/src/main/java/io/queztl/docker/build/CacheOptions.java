package io.queztl.docker.build;

import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * How a build uses the results of earlier ones.
 *
 * @param cached whether the stage with a name may use any
 * @param imports the values of {@code --cache-from}
 * @param classic whether the classic builder's rules apply to them: Docker Hub is not asked, and
 *     the host's cache is not used unless one of them has steps
 * @param allStages whether the steps of all stages are to be exported, so that none may be skipped
 */
public record CacheOptions(
        Predicate<String> cached, List<Import> imports, boolean classic, boolean allStages) {
    /**
     * A value of {@code --cache-from}.
     *
     * @param name of a stored image, or of an image or a cache in a registry; for a folder, the
     *     digest of its manifest
     * @param folder null unless it is one of the client
     */
    public record Import(String name, @Nullable LayerSource folder) {}
}
