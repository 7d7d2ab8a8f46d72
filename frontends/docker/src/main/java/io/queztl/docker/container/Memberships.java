package io.queztl.docker.container;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.base.json.JsonObject;
import io.queztl.devices.net.NetworkMember;
import io.queztl.docker.http.DockerException;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.config.Membership;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Translates the settings of an endpoint, including {@code --link}, into a network membership. */
final class Memberships {
    private final VmStore vms;

    Memberships(VmStore vms) {
        this.vms = vms;
    }

    /**
     * The membership that a request to create or to connect a container asks for.
     *
     * @param moreLinks in addition to the endpoint's, each {@code CONTAINER} or {@code
     *     CONTAINER:NAME}
     */
    Membership of(NetworkInfo network, JsonObject endpoint, List<String> moreLinks)
            throws DockerException {
        Map<String, String> links = new HashMap<>();
        for (List<String> list : List.of(endpoint.textOrTexts("Links"), moreLinks)) {
            for (String link : list) {
                String[] parts = link.split(":", 2);
                String name = parts[0].replaceFirst("^/", "");
                links.put(
                        parts.length == 2 ? parts[1].replaceFirst(".*/", "") : name, target(name));
            }
        }
        String address = endpoint.object("IPAMConfig").text("IPv4Address");
        return new Membership(
                network.name(),
                endpoint.textOrTexts("Aliases"),
                address.isEmpty() ? null : address,
                links);
    }

    /** A link by id outlasts a rename; a link by name resolves once that container exists. */
    private String target(String name) throws DockerException {
        StoredVm other = vms.find(name);
        if (other == null && !NetworkMember.NAME.matcher(name).matches()) {
            throw Container.notFound(name);
        }
        return other == null ? name : Container.shortId(other.id());
    }
}
