package io.queztl.e2e.engine;

import java.util.List;
import java.util.Random;

/**
 * The objects that steps choose from. There are few, so that steps meet.
 *
 * @param repository begins the name of each image; Queztl's image store is shared with other tests
 */
record Names(String repository) {
    /** None can be taken for the beginning of an id. */
    static final List<String> CONTAINERS = List.of("s0", "s1", "s2");

    static final List<String> VOLUMES = List.of("v0", "v1");
    static final List<String> NETWORKS = List.of("n0", "n1");

    /** The image that is always there. */
    String base() {
        return repository + "base:1";
    }

    /** The images that builds and commits make. */
    List<String> images() {
        return List.of(repository + "i0:1", repository + "i1:1");
    }

    static <T> T any(Random random, List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }
}
