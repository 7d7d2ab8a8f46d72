package io.queztl.api.resource;

import io.queztl.base.json.RecordJson;
import io.queztl.vmm.config.Membership;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A named network. The components are the keys of its file ({@code docs/formats/networks.md}).
 *
 * @param id 64 hexadecimal digits
 * @param subnet its IPv4 addresses, such as {@code 10.89.0.0/24}
 * @param gateway the address of each member's own gateway
 * @param internal its members reach each other, but nothing outside
 * @param labels set by its creator
 * @param scope {@link #CLUSTER} if it spans a cluster; null if it is local to one node
 * @param bridge for guests on TAP, the kernel's bridge on each node, joined by VXLAN; else null
 * @param ipv6 null if it has IPv4 only
 */
public record NetworkInfo(
        String id,
        String name,
        Instant created,
        String subnet,
        String gateway,
        boolean internal,
        Map<String, String> labels,
        @Nullable String scope,
        @Nullable String bridge,
        @Nullable Ipv6Settings ipv6) {
    /** The scope of a network that spans a cluster. */
    public static final String CLUSTER = "cluster";

    /**
     * The network of the containers that name none. Every node has it, without a file, and lists
     * leave it out. Its id is the SHA-256 of "network bridge".
     */
    public static final NetworkInfo DEFAULT =
            new NetworkInfo(
                    "4bab106e9b34ca3c822a8fa3c08106fa082f28b3573da7d2aa50593a2cb38f4b",
                    Membership.DEFAULT,
                    Instant.EPOCH,
                    "10.87.0.0/22",
                    "10.87.0.1",
                    false,
                    Map.of());

    /** Copies the labels. */
    public NetworkInfo {
        labels = Map.copyOf(labels);
    }

    /** Creates a network with IPv4 only. */
    public NetworkInfo(
            String id,
            String name,
            Instant created,
            String subnet,
            String gateway,
            boolean internal,
            Map<String, String> labels,
            @Nullable String scope,
            @Nullable String bridge) {
        this(id, name, created, subnet, gateway, internal, labels, scope, bridge, null);
    }

    /** Creates a network that is local to one node. */
    public NetworkInfo(
            String id,
            String name,
            Instant created,
            String subnet,
            String gateway,
            boolean internal,
            Map<String, String> labels) {
        this(id, name, created, subnet, gateway, internal, labels, null, null);
    }

    /** Returns this network as the cluster's, or as a local one. */
    public NetworkInfo spanningCluster(boolean spans) {
        return new NetworkInfo(
                id,
                name,
                created,
                subnet,
                gateway,
                internal,
                labels,
                spans ? CLUSTER : null,
                bridge,
                ipv6);
    }

    /** Whether it spans a cluster. */
    public boolean spansCluster() {
        return scope != null;
    }

    /** The error message, without a full stop, for a VM that names a network with a bridge. */
    public String onlyForTap() {
        return "network '%s' is for guests on TAP; use '--net tap,bridge=%s'"
                .formatted(name, bridge);
    }

    /** The JSON object that the command line and REST show. */
    public Map<String, Object> json() {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("id", id);
        members.put("name", name);
        members.put("created", created.toString());
        members.put("subnet", subnet);
        members.put("gateway", gateway);
        members.put("internal", internal);
        members.put("labels", new TreeMap<>(labels));
        if (scope != null) {
            members.put("scope", scope);
        }
        if (bridge != null) {
            members.put("bridge", bridge);
        }
        if (ipv6 != null) {
            members.put("ipv6", RecordJson.PLAIN.write(ipv6));
        }
        return members;
    }

    /** The JSON object of {@link #json()}, with the running VMs in the network. */
    public Map<String, Object> json(List<NetworkService.Member> vms) {
        Map<String, Object> members = json();
        members.put("members", vms.stream().map(RecordJson.PLAIN::write).toList());
        return members;
    }
}
