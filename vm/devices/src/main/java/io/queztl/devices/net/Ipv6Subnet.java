package io.queztl.devices.net;

import java.io.IOException;
import java.util.Set;

/**
 * The IPv6 addresses of a {@link NamedNetwork}.
 *
 * @param range the part of the block for members without a fixed address
 */
public record Ipv6Subnet(Cidr block, IpAddress gateway, Cidr range) {
    /** Whether a member can have an address. */
    public boolean isMember(IpAddress address) {
        return block.contains(address) && !address.equals(block.base()) && !address.equals(gateway);
    }

    /**
     * Chooses a free address. It has the number that the member has in the IPv4 subnet, so members
     * on different nodes need not agree on it; if that is taken, one beyond these numbers.
     *
     * @param member its address in the IPv4 subnet
     */
    IpAddress choose(Subnet subnet, int member, Set<IpAddress> taken) throws IOException {
        IpAddress same = range.address(member - subnet.base());
        if (range.contains(same) && isMember(same) && !taken.contains(same)) {
            return same;
        }
        for (int first : new int[] {1 << 32 - subnet.bits(), 1}) {
            for (int number = first; range.contains(range.address(number)); number++) {
                IpAddress address = range.address(number);
                if (isMember(address) && !taken.contains(address)) {
                    return address;
                }
            }
        }
        throw new IOException("all its IPv6 addresses are in use");
    }
}
