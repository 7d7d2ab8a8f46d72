package io.queztl.devices.net.user;

import io.queztl.linux.InetSocket;

/**
 * The limits on the host resources that one guest may use through its network.
 *
 * @param connections TCP connections, in any state
 * @param halfOpen TCP connections that one side has not accepted yet, in each direction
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

    /** The limit of connections on a host that allows more. */
    public static final int MOST_CONNECTIONS = 1 << 20;

    /** The most that a connection takes of the heap, with its own small buffer. */
    private static final int CONNECTION_BYTES = 8 << 10;

    /** The default limits for a guest. */
    public static final UserNetworkLimits DEFAULT =
            new UserNetworkLimits(mostConnections(), 1024, 2048, 512, 64, 192 << 20, 512 << 10);

    /** Leaves the rest of the VM an eighth of the descriptors, and half of the heap. */
    private static int mostConnections() {
        long descriptors = InetSocket.mostDescriptors();
        long memory = Runtime.getRuntime().maxMemory() / 2 / CONNECTION_BYTES;
        return Math.clamp(Math.min(descriptors - descriptors / 8, memory), 1, MOST_CONNECTIONS);
    }
}
