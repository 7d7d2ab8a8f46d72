package io.queztl.devices.net.user;

import io.queztl.devices.net.Cidr;
import io.queztl.devices.net.Endpoints;
import io.queztl.devices.net.IpAddress;
import java.net.InetAddress;
import java.util.List;

/**
 * The default policy for what guests may reach through host sockets, for code that fetches
 * something on a guest's behalf.
 */
public final class UsualReach {
    private final AccessPolicy policy;

    /** As it is now: the host's own addresses change. */
    public UsualReach() {
        UserNetworkOptions usual = UserNetworkOptions.DEFAULT;
        policy =
                new AccessPolicy(
                        usual,
                        NetworkAddresses.of(Cidr.parse(usual.subnet())),
                        new Endpoints(),
                        new Destinations(usual.destinations(), List::of));
    }

    /** Whether an address is outside, as guests see it. */
    public boolean has(InetAddress address) {
        return policy.mayReach(IpAddress.of(address));
    }
}
