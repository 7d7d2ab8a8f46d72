package io.queztl.devices.net;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What a new member of a {@link NamedNetwork} requests beside its IPv4 address.
 *
 * @param ipv6 whether it gets an address of the network's IPv6 subnet, if there is one
 * @param fixed that address; null for any
 * @param linkLocal link-local addresses of either family
 */
public record ExtraAddresses(boolean ipv6, @Nullable IpAddress fixed, List<IpAddress> linkLocal) {
    /** For a guest that has IPv4 only. */
    public static final ExtraAddresses NONE = new ExtraAddresses(false, null, List.of());

    /** Copies the list. */
    public ExtraAddresses {
        linkLocal = List.copyOf(linkLocal);
    }

    boolean isEmptyIn(NamedNetwork network) {
        return (!ipv6 || network.ipv6() == null) && fixed == null && linkLocal.isEmpty();
    }

    /**
     * Returns the addresses of a member.
     *
     * @param member its IPv4 address; a claim to the same one is of its predecessor
     * @throws IOException if one is not available
     */
    List<IpAddress> choose(NamedNetwork network, int member, List<NetworkMember> others)
            throws IOException {
        Set<IpAddress> taken = new HashSet<>();
        for (NetworkMember other : others) {
            if (other.address() != member) {
                taken.addAll(other.extra());
            }
        }
        Ipv6Subnet subnet = network.ipv6();
        List<IpAddress> chosen = new ArrayList<>();
        if (fixed != null) {
            if (subnet == null || !subnet.isMember(fixed)) {
                throw new IOException(
                        "the address %s is not in its IPv6 subnet".formatted(fixed.text()));
            }
            chosen.add(fixed);
        } else if (ipv6 && subnet != null) {
            chosen.add(subnet.choose(network.subnet(), member, taken));
        }
        chosen.addAll(linkLocal);
        for (IpAddress address : chosen) {
            if (taken.contains(address)) {
                throw new IOException("the address " + address.text() + " is in use by another VM");
            }
        }
        return chosen;
    }
}
