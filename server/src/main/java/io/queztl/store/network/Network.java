package io.queztl.store.network;

import java.time.Instant;
import java.util.Map;

/**
 * A network that VMs can be in.
 *
 * @param id what it is known by for ever: 64 hexadecimal digits
 * @param name what it is called
 * @param created when
 * @param subnet its IPv4 addresses, such as {@code 10.89.0.0/24}
 * @param gateway the one that each member's own gateway has
 * @param internal its members reach each other, and nothing outside
 * @param labels of whoever made it, for whoever looks for it
 */
public record Network(
        String id,
        String name,
        Instant created,
        String subnet,
        String gateway,
        boolean internal,
        Map<String, String> labels) {
    /** The labels stay as they are now. */
    public Network {
        labels = Map.copyOf(labels);
    }
}
