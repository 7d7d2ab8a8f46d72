package io.queztl.api.resource;

import io.queztl.devices.net.Cidr;
import io.queztl.devices.net.IpAddress;
import io.queztl.devices.net.Ipv6Subnet;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The IPv6 addresses of a network.
 *
 * @param subnet such as {@code fd00:1::/64}; in a request, null for a random one
 * @param gateway in a request, null for the first address
 * @param range the part for containers without a fixed address; null for all
 */
public record Ipv6Settings(
        @Nullable String subnet, @Nullable String gateway, @Nullable String range) {
    private static final int LEAST_BITS = 8;

    /** The subnet's own address, a gateway and two members. */
    private static final int MOST_BITS = 126;

    /**
     * Returns the addresses.
     *
     * @throws IllegalArgumentException with part of an error message if they are invalid
     */
    public Ipv6Subnet parse() {
        Cidr block = block(Objects.requireNonNullElse(subnet, ""));
        IpAddress base = block.base();
        if (block.bits() < LEAST_BITS || block.bits() > MOST_BITS) {
            throw new IllegalArgumentException(
                    "the prefix of %s must have %d to %d bits"
                            .formatted(subnet, LEAST_BITS, MOST_BITS));
        }
        if (base.high() >>> 56 == 0 || base.high() >>> 57 == 0x7f) {
            throw new IllegalArgumentException(
                    "%s is reserved; use a part of fd00::/8".formatted(subnet));
        }
        IpAddress router = gateway == null ? block.address(1) : IpAddress.parsePlain(gateway);
        Cidr part = range == null ? block : block(range);
        if (!block.contains(router)
                || router.equals(base)
                || !block.contains(part.base())
                || part.bits() < block.bits()) {
            throw new IllegalArgumentException(
                    "the gateway and the range must be within " + block.text());
        }
        return new Ipv6Subnet(block, router, part);
    }

    private static Cidr block(String text) {
        if (text.matches("[0-9a-fA-F]*:[0-9a-fA-F:]+/(12[0-8]|1[01][0-9]|[1-9]?[0-9])")) {
            int slash = text.indexOf('/');
            IpAddress base = IpAddress.parsePlain(text.substring(0, slash));
            if (!base.isV4()) {
                return new Cidr(base, Integer.parseInt(text.substring(slash + 1)));
            }
        }
        throw new IllegalArgumentException(
                "'%s' is not an IPv6 subnet, such as fd00:1::/64".formatted(text));
    }
}
