package io.queztl.devices.net;

import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A network between VMs of one user, as each of them has to know it.
 *
 * @param name what people call it
 * @param folder where its members meet, as for a switch
 * @param subnet its addresses
 * @param gateway one of them, by which each member reaches its own gateway
 * @param internal nothing outside can be reached
 * @param others addresses of other networks of this kind, which are nowhere else either
 * @param ipv6 null if it has IPv4 only
 */
public record NamedNetwork(
        String name,
        Path folder,
        Subnet subnet,
        int gateway,
        boolean internal,
        List<Cidr> others,
        @Nullable Ipv6Subnet ipv6) {
    /** Copies the list. */
    public NamedNetwork {
        others = List.copyOf(others);
    }

    /** Creates one with IPv4 only. */
    public NamedNetwork(
            String name,
            Path folder,
            Subnet subnet,
            int gateway,
            boolean internal,
            List<Cidr> others) {
        this(name, folder, subnet, gateway, internal, others, null);
    }

    /** Whether an address is in one of its subnets. */
    public boolean contains(IpAddress address) {
        return address.isV4()
                ? subnet.contains(address.v4())
                : ipv6 != null && ipv6.block().contains(address);
    }

    /** Whether a member can have an address beside its IPv4 address. */
    boolean isExtra(IpAddress address) {
        return address.isLinkLocal() || ipv6 != null && ipv6.isMember(address);
    }

    /** Whether a member can have an address. */
    public boolean isMember(int address) {
        return subnet.hosts(address) && address != gateway;
    }

    /** Whether an address is a multicast or broadcast address. */
    public boolean isGroup(int address) {
        return address >>> 28 == 0xe || address == -1 || address == subnet.broadcast();
    }
}
