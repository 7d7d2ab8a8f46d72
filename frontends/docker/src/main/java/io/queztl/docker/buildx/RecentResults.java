package io.queztl.docker.buildx;

import io.queztl.api.spec.Digest;
import io.queztl.docker.build.BuiltImage;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.stream.Collectors;

/**
 * The results of the latest builds, on which other targets of a bake may build. They are not in the
 * image store; the build cache has their layers. Thread-safe.
 */
final class RecentResults {
    private static final int KEPT = 256;

    private final SequencedMap<String, List<BuiltImage>> results = new LinkedHashMap<>();

    /** Adds the images of one build, and returns a name for them. */
    synchronized String add(List<BuiltImage> images) {
        String ids = images.stream().map(BuiltImage::id).collect(Collectors.joining(" "));
        String name = "result@" + Digest.of(ids.getBytes(StandardCharsets.UTF_8));
        results.putLast(name, images);
        if (results.size() > KEPT) {
            results.pollFirstEntry();
        }
        return name;
    }

    /** Those that have one of some names. */
    synchronized Map<String, List<BuiltImage>> named(Collection<String> names) {
        Map<String, List<BuiltImage>> named = new HashMap<>(results);
        named.keySet().retainAll(names);
        return named;
    }
}
