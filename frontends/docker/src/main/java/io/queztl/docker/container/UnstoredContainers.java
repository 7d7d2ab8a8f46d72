package io.queztl.docker.container;

import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Filters;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Containers that are no VMs, for the requests that concern all containers. */
public interface UnstoredContainers {
    /** There are none. */
    UnstoredContainers NONE = new UnstoredContainers() {};

    /**
     * One of them.
     *
     * @param line its entry in {@code GET /containers/json}
     */
    record Listed(ContainerFacts facts, Map<String, @Nullable Object> line) {}

    /** Returns all of them. */
    default List<Listed> list() {
        return List.of();
    }

    /** Removes the stopped ones that match, and returns their ids. */
    default List<String> prune(Filters filters) throws DockerException {
        return List.of();
    }
}
