package io.queztl.docker.container;

import io.queztl.docker.cluster.ContainerQuery;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Filters;
import io.queztl.docker.http.NameFilters;
import io.queztl.docker.image.StoredImages;
import io.queztl.docker.network.Networks;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * What the filters of a list ask of a container, apart from its state and ports.
 *
 * @param exitStatus null unless it has run and ended
 * @param networks their names and ids
 * @param mounts their sources and targets
 */
public record ContainerFacts(
        String id,
        String name,
        String image,
        String imageId,
        Map<String, String> labels,
        Instant created,
        boolean active,
        @Nullable Integer exitStatus,
        String health,
        List<String> networks,
        List<String> mounts) {
    /** Those of a stored container; its networks are read only if a filter needs them. */
    static ContainerFacts of(Container container, Networks all, Filters filters)
            throws DockerException, IOException {
        List<String> networks = new ArrayList<>();
        if (!filters.values("network").isEmpty()) {
            container.networks().forEach(each -> networks.add(each.network()));
            Optional.ofNullable(container.builtInNetwork()).ifPresent(networks::add);
            networks.addAll(networks.stream().map(all::id).toList());
        }
        List<String> mounts = new ArrayList<>();
        container.mounts().forEach(each -> mounts.addAll(List.of(each.source(), each.target())));
        boolean ended = !container.vm().running() && container.vm().run() != null;
        return new ContainerFacts(
                container.id(),
                container.vm().title(),
                container.image(),
                StoredImages.idOf(container.vm().folder()),
                container.labels(),
                container.vm().metadata().created(),
                container.active(),
                ended ? (Integer) container.exitStatus() : null,
                HealthRequest.status(container),
                networks,
                mounts);
    }

    boolean matches(ContainerQuery query, Filters filters) {
        return (query.all() || active)
                && (query.before() == null || created.isBefore(query.before()))
                && (query.since() == null || created.isAfter(query.since()))
                && filters.any("volume", mounts::contains)
                && filters.any("is-task", word -> word.matches("false|0"))
                && filters.any("id", id::startsWith)
                && filters.any("name", word -> NameFilters.container(word, name))
                && filters.any("ancestor", this::isOfImage)
                && filters.any("health", health::equals)
                && filters.any(
                        "exited", word -> exitStatus != null && word.equals(exitStatus.toString()))
                && filters.any("network", networks::contains)
                && filters.labels(labels);
    }

    private boolean isOfImage(String word) {
        return word.equals(image)
                || (word + ":latest").equals(image)
                || word.equals(imageId)
                || (word.matches("[0-9a-f]{4,64}") && imageId.startsWith("sha256:" + word));
    }
}
