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

    /** Returns the host's end as {@code ADDRESS:PORT}. */
    public String address() {
        String address = host.getAddress().getHostAddress().replaceFirst("(^|:)(0(:|$)){2,}", "::");
        return "%s:%d"
                .formatted(
                        address.indexOf(':') < 0 ? address : "[" + address + "]", host.getPort());
    }

    /** Returns the port in the format of {@code docker ps}. */
    public String text() {
        return "%s->%d/%s".formatted(address(), guestPort, udp ? "udp" : "tcp");
    }
}
