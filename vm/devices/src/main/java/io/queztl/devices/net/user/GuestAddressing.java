package io.queztl.devices.net.user;

import io.queztl.devices.net.Cidr;
import java.util.List;
import java.util.Map;

/**
 * What a running {@link UserNetwork} has beyond its options: the guest may have joined or left a
 * named network since it was created. Addresses are IPv4.
 *
 * @param subnet the guest's network, in CIDR notation
 * @param gateway the gateway's address
 * @param dns the DNS server's address
 * @param assigned the address that the guest's network assigned to it
 * @param guest the address that the guest uses
 * @param restricted the guest reaches only what is allowed explicitly
 * @param denied blocks that the guest must not reach, in CIDR notation
 * @param advertising the guest depends on periodic router advertisements
 * @param hostPorts maps ports of the gateway to ports of the host's loopback address
 */
public record GuestAddressing(
        String subnet,
        int gateway,
        int dns,
        int assigned,
        int guest,
        boolean restricted,
        List<String> denied,
        boolean advertising,
        Map<Integer, Integer> hostPorts) {
    /**
     * Checks blocks and ports.
     *
     * @throws IllegalArgumentException if one is invalid
     */
    public GuestAddressing {
        denied = List.copyOf(denied);
        hostPorts = Map.copyOf(hostPorts);
        denied.forEach(Cidr::parse);
        if (!Cidr.parse(subnet).base().isV4()) {
            throw new IllegalArgumentException("'%s' is not an IPv4 subnet.".formatted(subnet));
        }
    }
}
