package io.queztl.api.resource;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a new network.
 *
 * @param subnet such as {@code 10.1.2.0/24}; null for a free one
 * @param gateway an address of the subnet; null for the first
 * @param internal its members reach each other, but nothing outside
 */
public record NetworkRequest(
        String name,
        @Nullable String subnet,
        @Nullable String gateway,
        boolean internal,
        Map<String, String> labels) {
    /** Copies the labels. */
    public NetworkRequest {
        labels = Map.copyOf(labels);
    }

    /** A request with default settings. */
    public static NetworkRequest named(String name) {
        return new NetworkRequest(name, null, null, false, Map.of());
    }
}
