package io.queztl.devices.net.user;

import io.queztl.devices.net.Cidr;
import io.queztl.devices.net.Endpoints;
import io.queztl.devices.net.IpAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Which addresses the guest may reach through the host's sockets, which can reach more than a
 * machine on a network of its own could: the host's loopback services, its link's neighbours and,
 * in a cloud, the service that gives out the host's credentials.
 */
final class AccessPolicy {
    private static final List<Cidr> REFUSED =
            Stream.of(
                            "0.0.0.0/8",
                            "127.0.0.0/8",
                            "169.254.0.0/16", // link local; metadata services
                            "224.0.0.0/4",
                            "240.0.0.0/4",
                            "100.100.100.200", // metadata services outside 169.254.0.0/16
                            "168.63.129.16",
                            "192.0.0.192",
                            "::/96",
                            "fe80::/10",
                            "fec0::/10",
                            "ff00::/8",
                            "fd00:ec2::254",
                            "fd20:ce::254",
                            "fd00:c1::a9fe:a9fe")
                    .map(Cidr::parse)
                    .toList();

    private static final Cidr NAT64 = Cidr.parse("64:ff9b::/96");
    private static final Cidr SIX_TO_FOUR = Cidr.parse("2002::/16");
    private static final long HOST_ADDRESSES_NANOS = 30_000_000_000L;

    private final NetworkAddresses addresses;
    private final Endpoints networks;
    private final Destinations destinations;
    private final boolean hostAccess;
    private final boolean hostLoopback;
    private final List<Cidr> allowed;
    private boolean restricted;
    private List<Cidr> denied;

    /**
     * Gateway ports that are forwarded to the host's loopback address, regardless of other rules.
     */
    private volatile Map<Integer, Integer> hostPorts = Map.of();

    private Set<IpAddress> hostAddresses = Set.of();
    private long hostAddressesRead;
    private boolean hostAddressesKnown;

    /**
     * @param networks whose members are reached without the host's sockets, or not at all
     * @param destinations where the guest may go, if it may not go elsewhere
     */
    AccessPolicy(
            UserNetworkOptions options,
            NetworkAddresses addresses,
            Endpoints networks,
            Destinations destinations) {
        this.addresses = addresses;
        this.networks = networks;
        this.destinations = destinations;
        hostAccess = options.hostAccess();
        hostLoopback = hostAccess || options.hostLoopback();
        allowed = blocks(options.allowed());
        restricted = options.restricted();
        denied = blocks(options.denied());
    }

    private static List<Cidr> blocks(List<String> texts) {
        return texts.stream().map(Cidr::parse).toList();
    }

    /** The guest is in another network now, which may keep it from more. */
    void follow(UserNetworkOptions options) {
        restricted = options.restricted();
        denied = blocks(options.denied());
    }

    /** Adds the limits that another process has applied to the guest. */
    void restrict(boolean allowedOnly, List<String> blocks) {
        restricted |= allowedOnly;
        denied = Stream.concat(denied.stream(), blocks(blocks).stream()).distinct().toList();
    }

    boolean restricted() {
        return restricted;
    }

    List<String> denied() {
        return denied.stream().map(Cidr::toString).toList();
    }

    Map<Integer, Integer> hostPorts() {
        return hostPorts;
    }

    /**
     * Forwards gateway ports to the host, replacing the previous set. Any thread may call.
     *
     * @param ports maps each to a port on the host's loopback address
     */
    void hostPorts(Map<Integer, Integer> ports) {
        hostPorts = Map.copyOf(ports);
    }

    /** Like {@link #target}; the gateway also leads to the ports that its networks' VMs publish. */
    @Nullable InetSocketAddress tcpTarget(IpAddress to, int port) {
        InetSocketAddress target = target(to, port);
        return target == null
                        && addresses.isGateway(to)
                        && !destinations.restrict()
                        && networks.isPublished(port)
                ? new InetSocketAddress(IpAddress.LOOPBACK_V4.inet(), port)
                : target;
    }

    /** Where the host connects to for the guest, or null if the guest may not go there. */
    @Nullable InetSocketAddress target(IpAddress to, int port) {
        if (port == 0) {
            return null;
        }
        Integer hostPort = addresses.isGateway(to) ? hostPorts.get(port) : null;
        if (hostPort != null) {
            return new InetSocketAddress(IpAddress.LOOPBACK_V4.inet(), hostPort);
        }
        boolean named = destinations.isNamed(to, port);
        if (destinations.restrict() && !destinations.has(to, port)) {
            destinations.refused(to, port);
            return null;
        }
        if (addresses.isGateway(to)) {
            IpAddress own = to.isV4() ? IpAddress.LOOPBACK_V4 : IpAddress.LOOPBACK_V6;
            return hostLoopback || named ? new InetSocketAddress(own.inet(), port) : null;
        }
        return leadsOut(to, named) ? new InetSocketAddress(to.inet(), port) : null;
    }

    /** True if the guest may reach some port of an address that is none of the gateway's. */
    boolean mayReach(IpAddress to) {
        if (destinations.restrict() && !destinations.has(to)) {
            destinations.refused(to, 0);
            return false;
        }
        return leadsOut(to, false);
    }

    /**
     * True if the guest may reach an address that is none of the gateway's.
     *
     * @param named the user has named the address itself
     */
    private boolean leadsOut(IpAddress to, boolean named) {
        if (networks.contains(to) || addresses.onLink(to) || to.isMulticast()) {
            return false;
        }
        if (named || contained(allowed, to)) {
            return true;
        }
        if (restricted || contained(denied, to) || contained(REFUSED, to)) {
            return false;
        }
        if (NAT64.contains(to)) {
            return leadsOut(IpAddress.v4((int) to.low()), false);
        }
        if (SIX_TO_FOUR.contains(to)) {
            return leadsOut(IpAddress.v4((int) (to.high() >>> 16)), false);
        }
        return hostAccess || !hostAddresses().contains(to);
    }

    private static boolean contained(List<Cidr> blocks, IpAddress address) {
        for (Cidr block : blocks) {
            if (block.contains(address)) {
                return true;
            }
        }
        return false;
    }

    /** The addresses of the host's interfaces, read anew now and then. */
    private Set<IpAddress> hostAddresses() {
        long now = System.nanoTime();
        if (!hostAddressesKnown || now - hostAddressesRead > HOST_ADDRESSES_NANOS) {
            Set<IpAddress> found = new HashSet<>();
            try {
                NetworkInterface.networkInterfaces()
                        .flatMap(NetworkInterface::inetAddresses)
                        .forEach(a -> found.add(IpAddress.of(a)));
            } catch (SocketException e) {
                found.addAll(hostAddresses); // those of before
            }
            hostAddresses = found;
            hostAddressesRead = now;
            hostAddressesKnown = true;
        }
        return hostAddresses;
    }

    /** True if the host has an address by which IPv6 leads out. */
    boolean hostHasIpv6() {
        for (IpAddress a : hostAddresses()) {
            if (!a.isV4() && !a.isLoopback() && !a.isLinkLocalV6()) {
                return true;
            }
        }
        return false;
    }
}
