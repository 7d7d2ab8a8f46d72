package io.queztl.devices.net;

import java.net.InetSocketAddress;

/**
 * A host port that is forwarded to a guest port.
 *
 * @param udp UDP instead of TCP
 * @param host where the host listens
 * @param guestPort the guest's port
 */
public record PublishedPort(boolean udp, InetSocketAddress host, int guestPort) {
    /** Whether it fulfils a request, in which a host port of 0 stands for any. */
    public boolean serves(boolean requestedUdp, int hostPort, int requestedGuestPort) {
        return udp == requestedUdp
                && guestPort == requestedGuestPort
                && (hostPort == 0 || hostPort == host.getPort());
    }
}
