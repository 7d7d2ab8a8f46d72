package io.queztl.daemon.docker;

import io.queztl.server.detached.StoredVm;
import io.queztl.server.detached.VmStore;
import io.queztl.vmm.config.Membership;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Names by which one container finds others of its network: {@code docker run --link}. */
final class ContainerLinks {
    private ContainerLinks() {}

    /**
     * The place in a network with more of them.
     *
     * @param links each {@code CONTAINER} or {@code CONTAINER:NAME}
     */
    static Membership with(Membership place, List<String> links) throws DockerException {
        Map<String, String> all = new HashMap<>(place.links());
        for (String link : links) {
            String[] parts = link.split(":", 2);
            String word = parts[0].replaceFirst("^/", "");
            StoredVm other = VmStore.of(System.getenv()).find(word);
            if (other == null) {
                throw new DockerException(
                        DockerException.MISSING, "No such container: %s".formatted(word));
            }
            // It keeps that one if it is renamed.
            String _ = all.put(parts.length == 2 ? parts[1] : word, Containers.shortId(other.id()));
        }
        return new Membership(place.network(), place.aliases(), place.address(), all);
    }
}
