package io.queztl.docker.container;

import io.queztl.api.resource.Ipv6Settings;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.base.json.JsonObject;
import io.queztl.devices.net.IpAddress;
import io.queztl.devices.net.MacAddress;
import io.queztl.devices.net.NetworkMember;
import io.queztl.docker.http.DockerException;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.config.EndpointSettings;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.VmException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Translates the settings of an endpoint, including {@code --link}, into a network membership. */
final class Memberships {
    private static final String SYSCTLS = "com.docker.network.endpoint.sysctls";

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
    Membership of(
            NetworkInfo network,
            JsonObject endpoint,
            List<String> moreLinks,
            Consumer<String> warnings)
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
                links,
                settings(network, endpoint, warnings));
    }

    private static EndpointSettings settings(
            NetworkInfo network, JsonObject endpoint, Consumer<String> warnings)
            throws DockerException {
        List<String> sysctls = new ArrayList<>();
        Map<String, String> options = new HashMap<>(endpoint.strings("DriverOpts"));
        if (options.remove(SYSCTLS) instanceof String text && !text.isEmpty()) {
            sysctls.addAll(List.of(text.split(",", -1)));
        }
        if (!options.isEmpty()) {
            warnings.accept(
                    "--network driver-opt (DriverOpts) is not applied, except for %s; leave the others out."
                            .formatted(SYSCTLS));
        }
        JsonObject addresses = endpoint.object("IPAMConfig");
        EndpointSettings settings;
        try {
            settings =
                    new EndpointSettings(
                            addresses.isSet("IPv6Address") ? addresses.text("IPv6Address") : null,
                            addresses.textOrTexts("LinkLocalIPs"),
                            sysctls);
        } catch (VmException e) {
            throw new DockerException(DockerException.BAD_REQUEST, String.valueOf(e.getMessage()));
        }
        if (settings.addresses().fixed() instanceof IpAddress fixed
                && !(network.ipv6() instanceof Ipv6Settings ipv6 && ipv6.parse().isMember(fixed))) {
            throw new DockerException(
                    DockerException.BAD_REQUEST,
                    "--ip6 (IPv6Address): %s is not available in network '%s'; it must be in a subnet of 'docker network create --ipv6 --subnet'."
                            .formatted(fixed.text(), network.name()));
        }
        return settings;
    }

    /** Reads a MAC address; null if the text is empty. */
    static @Nullable MacAddress mac(String text) throws DockerException {
        try {
            return text.isEmpty() ? null : MacAddress.parse(text);
        } catch (IllegalArgumentException e) {
            throw new DockerException(
                    DockerException.BAD_REQUEST,
                    "--mac-address (MacAddress): %s.".formatted(e.getMessage()));
        }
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
