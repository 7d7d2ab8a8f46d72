package io.queztl.devices.net.user;

import io.queztl.devices.net.Cidr;
import io.queztl.devices.net.IpAddress;
import io.queztl.devices.net.NamedNetwork;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;

/**
 * The settings of a user-mode network.
 *
 * @param subnet the guest's IPv4 network as ADDRESS/BITS, of 8 to 27 bits; the gateway is its
 *     number 2, the DNS server 3, the guest 15
 * @param hostname what the DHCP server calls the guest
 * @param mtu bytes of an IP packet, 1,280 to 65,520
 * @param resolvers DNS servers to ask instead of the host's; none for the host's
 * @param ipv6 the guest gets IPv6 too
 * @param hostAccess the gateway's address is forwarded to the host's own services, and the guest
 *     reaches the host's addresses
 * @param hostLoopback the gateway's address is forwarded to them, and nothing more
 * @param restricted nothing outside can be reached; forwarded ports still reach the guest
 * @param allowed blocks of addresses that may be reached whatever else forbids it
 * @param denied blocks of addresses that may not be reached
 * @param forwards host ports that are forwarded to the guest
 * @param destinations the only destinations that the guest may reach, such as {@code
 *     example.org:443}; none for all that is not forbidden
 */
public record UserNetworkOptions(
        String subnet,
        String hostname,
        int mtu,
        List<InetSocketAddress> resolvers,
        boolean ipv6,
        boolean hostAccess,
        boolean hostLoopback,
        boolean restricted,
        List<String> allowed,
        List<String> denied,
        List<PortForward> forwards,
        List<String> destinations) {

    /** How {@link #parse} wants it. */
    public static final String SYNTAX =
            "user[,net=ADDRESS/BITS][,hostname=NAME][,mtu=BYTES][,dns=ADDRESS][,ipv6=off]"
                    + "[,host-access[=loopback]][,restrict][,allow=ADDRESS/BITS][,deny=ADDRESS/BITS]";

    /** What a guest gets without options. */
    public static final UserNetworkOptions DEFAULT =
            new UserNetworkOptions(
                    "10.0.2.0/24",
                    "queztl",
                    1500,
                    List.of(),
                    true,
                    false,
                    false,
                    false,
                    List.of(),
                    List.of(),
                    List.of(),
                    List.of());

    private static final int MIN_MTU = 1280;
    private static final int MAX_MTU = 65_520;
    private static final int DNS_PORT = 53;

    /**
     * Validates the options.
     *
     * @throws IllegalArgumentException with an error message
     */
    public UserNetworkOptions {
        Cidr network = Cidr.parse(subnet);
        if (!network.base().isV4() || network.bits() < 8 || network.bits() > 27) {
            throw new IllegalArgumentException(
                    ("a guest's network must be an IPv4 subnet with a prefix of 8 to 27 bits, not"
                                    + " '%s'.")
                            .formatted(subnet));
        }
        if (!hostname.matches("[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?")) {
            throw new IllegalArgumentException(
                    ("the guest's host name must be 1 to 63 letters, digits and inner hyphens, not"
                                    + " '%s'.")
                            .formatted(hostname));
        }
        if (mtu < MIN_MTU || mtu > MAX_MTU) {
            throw new IllegalArgumentException(
                    "the MTU must be %d to %d, not %d.".formatted(MIN_MTU, MAX_MTU, mtu));
        }
        for (String block : allowed) {
            Cidr.parse(block);
        }
        for (String block : denied) {
            Cidr.parse(block);
        }
        for (String place : destinations) {
            Destination _ = Destination.parse(place);
        }
        if (restricted && !destinations.isEmpty()) {
            throw new IllegalArgumentException(
                    "'restrict' blocks what --allow permits; use only one of them.");
        }
        destinations = List.copyOf(destinations);
        resolvers = List.copyOf(resolvers);
        allowed = List.copyOf(allowed);
        denied = List.copyOf(denied);
        forwards = List.copyOf(forwards);
    }

    /**
     * Reads {@link #SYNTAX}; {@code dns}, {@code allow} and {@code deny} may be given several
     * times.
     *
     * @param forwards goes into the result as it is
     * @throws IllegalArgumentException with an error message if it is malformed
     */
    public static UserNetworkOptions parse(String text, List<PortForward> forwards) {
        String[] parts = text.split(",", -1);
        if (!parts[0].equals("user")) {
            throw wrong(text);
        }
        String subnet = DEFAULT.subnet;
        String hostname = DEFAULT.hostname;
        int mtu = DEFAULT.mtu;
        boolean ipv6 = DEFAULT.ipv6;
        boolean hostAccess = false;
        boolean hostLoopback = false;
        boolean restricted = false;
        List<InetSocketAddress> resolvers = new ArrayList<>();
        List<String> allowed = new ArrayList<>();
        List<String> denied = new ArrayList<>();
        for (int i = 1; i < parts.length; i++) {
            int equals = parts[i].indexOf('=');
            String value = parts[i].substring(equals + 1);
            switch (equals < 0 ? parts[i] : parts[i].substring(0, equals + 1)) {
                case "net=" -> subnet = value;
                case "hostname=" -> hostname = value;
                case "mtu=" -> mtu = number(value, text);
                case "dns=" -> resolvers.add(resolver(value));
                case "ipv6=" -> ipv6 = onOrOff(value, text);
                case "host-access" -> hostAccess = true;
                case "host-access=" -> hostLoopback = isLoopback(value, text);
                case "restrict" -> restricted = true;
                case "allow=" -> allowed.add(value);
                case "deny=" -> denied.add(value);
                default -> throw wrong(text);
            }
        }
        return new UserNetworkOptions(
                subnet,
                hostname,
                mtu,
                resolvers,
                ipv6,
                hostAccess,
                hostLoopback,
                restricted,
                allowed,
                denied,
                forwards,
                DEFAULT.destinations);
    }

    /** Returns a copy with these forwarded host ports. */
    public UserNetworkOptions withForwards(List<PortForward> ports) {
        return change(hostLoopback, ports, destinations);
    }

    /** Returns a copy that restricts the guest to these destinations, if there are any. */
    public UserNetworkOptions withDestinations(List<String> places) {
        return change(hostLoopback, forwards, places);
    }

    /** Returns a copy that exposes the host's own services at the gateway's address. */
    public UserNetworkOptions withHostLoopback() {
        return change(true, forwards, destinations);
    }

    private UserNetworkOptions change(
            boolean loopback, List<PortForward> ports, List<String> places) {
        return new UserNetworkOptions(
                subnet,
                hostname,
                mtu,
                resolvers,
                ipv6,
                hostAccess,
                loopback,
                restricted,
                allowed,
                denied,
                ports,
                places);
    }

    /** The gateway's IPv4 address, if the guest is in no named network. */
    public String gateway() {
        return NetworkAddresses.of(Cidr.parse(subnet)).gateway().inet().getHostAddress();
    }

    /** Returns a copy for a guest in a named network. */
    UserNetworkOptions in(NamedNetwork network) {
        List<String> unreachable = new ArrayList<>(denied);
        // Packets to these subnets would reach machines on the host's networks that use those
        // addresses.
        network.others().forEach(other -> unreachable.add(other.toString()));
        return new UserNetworkOptions(
                subnet,
                hostname,
                mtu,
                resolvers,
                ipv6,
                hostAccess,
                hostLoopback,
                restricted || network.internal(),
                allowed,
                unreachable,
                forwards,
                network.internal() ? List.of() : destinations);
    }

    private static IllegalArgumentException wrong(String text) {
        return new IllegalArgumentException(
                "a user-mode network must have the form %s, not '%s'.".formatted(SYNTAX, text));
    }

    private static int number(String value, String text) {
        try {
            return Integer.parseInt(value);
        } catch (NumberFormatException e) {
            throw wrong(text);
        }
    }

    private static boolean onOrOff(String value, String text) {
        return switch (value) {
            case "on" -> true;
            case "off" -> false;
            default -> throw wrong(text);
        };
    }

    private static boolean isLoopback(String value, String text) {
        if (!value.equals("loopback")) {
            throw wrong(text);
        }
        return true;
    }

    /** An address, or {@code ADDRESS:PORT}, that of IPv6 in brackets. */
    private static InetSocketAddress resolver(String text) {
        try {
            int colon = text.lastIndexOf(':');
            boolean bracketed = text.startsWith("[");
            boolean port = colon > 0 && (bracketed || text.indexOf(':') == colon);
            if (port && text.charAt(colon - 1) == ']' == bracketed) {
                String address =
                        bracketed ? text.substring(1, colon - 1) : text.substring(0, colon);
                return new InetSocketAddress(
                        IpAddress.host(address), Integer.parseInt(text.substring(colon + 1)));
            }
            return new InetSocketAddress(IpAddress.host(text), DNS_PORT);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(
                    "a DNS server must be ADDRESS or ADDRESS:PORT, not '%s'.".formatted(text), e);
        }
    }
}
