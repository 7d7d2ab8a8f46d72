package io.queztl.devices.net;

import java.net.InetSocketAddress;

/**
 * A host port that is forwarded to a guest port.
 *
 * @param udp UDP instead of TCP
 * @param host where the host listens
 * @param guestPort the guest's port
 */
public record PublishedPort(boolean udp, InetSocketAddress host, int guestPort) {}
