package io.queztl.store.network;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What is wanted of a new {@link Network}.
 *
 * @param name what it is to be called
 * @param subnet as in {@code 10.1.2.0/24}; null for one that is free
 * @param gateway one of its addresses; null for the first
 * @param internal its members reach each other, and nothing outside
 * @param labels anything
 */
public record NetworkRequest(
        String name,
        @Nullable String subnet,
        @Nullable String gateway,
        boolean internal,
        Map<String, String> labels) {
    /** The labels stay as they are now. */
    public NetworkRequest {
        labels = Map.copyOf(labels);
    }

    /** An everyday one. */
    public static NetworkRequest named(String name) {
        return new NetworkRequest(name, null, null, false, Map.of());
    }
}
