package io.queztl.docker.container;

import io.queztl.base.files.Home;
import io.queztl.devices.net.NetworkMember;
import io.queztl.docker.http.DockerException;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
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
            StoredVm other = VmStore.of(Home.current()).find(word);
            if (other == null && !NetworkMember.NAME.matcher(word).matches()) {
                throw new DockerException(
                        DockerException.MISSING, "No such container: %s".formatted(word));
            }
            // By its id, the link outlasts a rename; by its name, it resolves once that one exists.
            all.put(
                    parts.length == 2 ? parts[1] : word,
                    other == null ? word : Containers.shortId(other.id()));
        }
        return new Membership(place.network(), place.aliases(), place.address(), all);
    }
}
