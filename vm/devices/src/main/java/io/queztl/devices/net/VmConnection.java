package io.queztl.devices.net;

/**
 * A TCP connection of a guest's with another VM of a network.
 *
 * @param remote that one's address
 * @param guestPort the guest's port
 * @param remotePort the port there
 */
public record VmConnection(int remote, int guestPort, int remotePort) {}
