package io.queztl.devices.net.user;

/**
 * The limits on the host resources that one guest may use through its network.
 *
 * @param connections TCP connections, in any state
 * @param halfOpen TCP connections that one side has not accepted yet
 * @param udpFlows pairs of UDP endpoints
 * @param queries outstanding DNS queries
 * @param pings outstanding echo requests to the outside
 * @param bufferBytes memory for TCP data in transit, in both directions
 * @param streamBytes memory for one direction of one connection
 */
public record UserNetworkLimits(
        int connections,
        int halfOpen,
        int udpFlows,
        int queries,
        int pings,
        int bufferBytes,
        int streamBytes) {

    /** The default limits for a guest. */
    public static final UserNetworkLimits DEFAULT =
            new UserNetworkLimits(4096, 1024, 2048, 512, 64, 64 << 20, 512 << 10);
}
