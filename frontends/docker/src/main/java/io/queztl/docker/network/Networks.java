package io.queztl.docker.network;

import io.queztl.api.resource.Ipv6Settings;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkService;
import io.queztl.base.CommandException;
import io.queztl.docker.event.RequestEvents;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.EngineSocket;
import io.queztl.docker.image.StoredImages;
import io.queztl.store.vm.StoredVm;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The user's named networks, by the names and ids that Docker's clients use. */
public final class Networks {
    private final NetworkService service;
    private final Supplier<NetworkService> cluster;
    private final RequestEvents events;

    /** The networks of a node, and those of its cluster. */
    public Networks(
            NetworkService service, Supplier<NetworkService> cluster, RequestEvents events) {
        this.cluster = cluster;
        this.service = service;
        this.events = events;
    }

    /** Records an event of a network, with further attributes. */
    public void report(NetworkInfo network, String action, Map<String, String> more) {
        Map<String, String> attributes = new TreeMap<>(more);
        attributes.put("name", network.name());
        attributes.put("type", "bridge");
        events.add("network", action, network.id(), attributes);
    }

    /** The node's service. */
    public NetworkService service() {
        return service;
    }

    /** The id of a network with this name, whether or not it exists. */
    public String id(String name) {
        NetworkInfo network = usable(name);
        return network != null
                ? network.id()
                : StoredImages.id(("network " + name).getBytes(StandardCharsets.UTF_8))
                        .substring(7);
    }

    /** The network of a name or id; null if there is none, or it is damaged. */
    public @Nullable NetworkInfo usable(String word) {
        try {
            return service.find(word);
        } catch (CommandException e) {
            return null;
        }
    }

    /** The network of a name or id, which must exist. */
    public NetworkInfo get(String word) throws DockerException {
        NetworkInfo network = service.find(word);
        if (network == null) {
            throw new DockerException(
                    DockerException.NOT_FOUND, "network %s not found".formatted(word));
        }
        return network;
    }

    /** The address of a container in a network; empty if it is not connected now. */
    public String address(NetworkInfo network, StoredVm vm) {
        return member(service.members(network), vm) instanceof NetworkService.Member member
                ? member.address()
                : "";
    }

    /** A container among the members of a network; null if it is not one. */
    public static NetworkService.@Nullable Member member(
            List<NetworkService.Member> members, StoredVm vm) {
        String name = vm.id().substring(0, 12);
        String title = vm.title().toLowerCase(Locale.ROOT);
        for (NetworkService.Member member : members) {
            if (member.names().contains(name) || member.names().contains(title)) {
                return member;
            }
        }
        return null;
    }

    /** Deletes the unused networks that have all of these labels. */
    public void removeUnused(Map<String, String> labels) {
        for (NetworkInfo each : service.list()) {
            if (each.labels().entrySet().containsAll(labels.entrySet())) {
                tryRemove(each);
            }
        }
    }

    /** Deletes a network, or fails if a VM is connected to it. */
    void remove(NetworkInfo network) {
        (network.spansCluster() ? cluster.get() : service).remove(network.name(), true);
        report(network, "destroy", Map.of());
    }

    /** Deletes a network; false if a VM is connected to it, or it is the cluster's. */
    boolean tryRemove(NetworkInfo network) {
        if (network.spansCluster()) {
            return false; // stopped VMs of other nodes may need it
        }
        try {
            remove(network);
            return true;
        } catch (CommandException e) {
            return false;
        }
    }

    /**
     * The gateway that a client is told. Testcontainers looks for published ports at that of the
     * default network; on the host they are on the loopback address.
     */
    public static String gateway(NetworkInfo network) {
        return network.name().equals(NetworkInfo.DEFAULT.name()) && !EngineSocket.INNER.isCurrent()
                ? "127.0.0.1"
                : network.gateway();
    }

    /** The length of a network's IPv6 prefix, in bits; 0 without one. */
    public static int ipv6PrefixLength(NetworkInfo network) {
        return network.ipv6() instanceof Ipv6Settings ipv6 ? ipv6.parse().block().bits() : 0;
    }

    /** The length of a network's prefix, in bits. */
    public static int prefixLength(NetworkInfo network) {
        return Integer.parseInt(network.subnet().replaceFirst(".*/", ""));
    }
}
