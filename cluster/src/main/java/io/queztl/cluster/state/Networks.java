package io.queztl.cluster.state;

import java.util.Map;

/**
 * The cluster's networks.
 *
 * @param subnets by the network's name
 */
public record Networks(Map<String, String> subnets) {
    /** No networks. */
    public static final Networks NONE = new Networks(Map.of());
}
