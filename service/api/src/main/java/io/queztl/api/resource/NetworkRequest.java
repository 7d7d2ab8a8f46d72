package io.queztl.api.resource;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a new network.
 *
 * @param subnet such as {@code 10.1.2.0/24}; null for a free one
 * @param gateway an address of the subnet; null for the first
 * @param internal its members reach each other, but nothing outside
 * @param bridge in a cluster, the name of a bridge for guests on TAP; null for a usual network
 * @param ipv6 null for IPv4 only
 */
public record NetworkRequest(
        String name,
        @Nullable String subnet,
        @Nullable String gateway,
        boolean internal,
        Map<String, String> labels,
        @Nullable String bridge,
        @Nullable Ipv6Settings ipv6) {
    /** Copies the labels. */
    public NetworkRequest {
        labels = Map.copyOf(labels);
    }

    /** Creates a request without a bridge or IPv6. */
    public NetworkRequest(
            String name,
            @Nullable String subnet,
            @Nullable String gateway,
            boolean internal,
            Map<String, String> labels) {
        this(name, subnet, gateway, internal, labels, null, null);
    }

    /** A request with default settings. */
    public static NetworkRequest named(String name) {
        return new NetworkRequest(name, null, null, false, Map.of());
    }
}
