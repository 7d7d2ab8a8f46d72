package io.queztl.devices.net.user;

import io.queztl.devices.net.Cidr;
import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.IpAddress;
import io.queztl.devices.net.Ipv6Subnet;
import io.queztl.devices.net.NamedNetwork;
import java.util.HashSet;
import java.util.Set;

/** The addresses of the guest's network: those that we are, and those that the guest may have. */
final class NetworkAddresses {
    /** The gateway's MAC address: locally administered, "QZTL" and 2. */
    static final long GATEWAY_MAC = 0x5251_5a54_4c02L;

    private static final Cidr PREFIX = Cidr.parse("fd51:7a74:6c00:2::/64");
    private static final int GATEWAY = 2;
    private static final int DNS = 3;
    private static final int GUEST = 15;

    /** 127.0.0.11, where programs expect Docker's DNS server. An image's guest routes it to us. */
    private static final IpAddress EMBEDDED_DNS = IpAddress.v4(0x7f00_000b);

    static final IpAddress LINK_LOCAL_GATEWAY = new IpAddress(0xfe80L << 48, GATEWAY);
    static final IpAddress ALL_NODES = new IpAddress(0xff02L << 48, 1);

    private Cidr subnet;
    private IpAddress gateway;
    private IpAddress dns;
    private IpAddress given;
    private IpAddress guest;

    // Never reduced: after a migration, connections to the outside outlast the endpoints.
    private final Set<IpAddress> extra = new HashSet<>();
    private final Set<IpAddress> extraGateways = new HashSet<>();

    private NetworkAddresses(Cidr subnet, IpAddress gateway, IpAddress dns, IpAddress guest) {
        this.subnet = subnet;
        this.gateway = gateway;
        this.dns = dns;
        this.guest = guest;
        given = guest;
    }

    /** Those of a network with one guest. */
    static NetworkAddresses of(Cidr subnet) {
        return new NetworkAddresses(
                subnet, subnet.address(GATEWAY), subnet.address(DNS), subnet.address(GUEST));
    }

    /** Those of a guest in a named network; the gateway is its DNS server, too. */
    static NetworkAddresses of(NamedNetwork network, int guest) {
        IpAddress gateway = IpAddress.v4(network.gateway());
        Cidr subnet = new Cidr(IpAddress.v4(network.subnet().base()), network.subnet().bits());
        return new NetworkAddresses(subnet, gateway, gateway, IpAddress.v4(guest));
    }

    /** Those of a guest that another process has served until now. */
    static NetworkAddresses of(GuestAddressing source) {
        NetworkAddresses addresses =
                new NetworkAddresses(
                        Cidr.parse(source.subnet()),
                        IpAddress.v4(source.gateway()),
                        IpAddress.v4(source.dns()),
                        IpAddress.v4(source.assigned()));
        addresses.guest(source.guest());
        return addresses;
    }

    /** The guest is in another network now. */
    void become(NetworkAddresses other) {
        subnet = other.subnet;
        gateway = other.gateway;
        dns = other.dns;
        given = other.given;
        guest = other.guest;
    }

    /** Adds the guest's extra addresses in a named network, and the IPv6 gateway there. */
    void add(Endpoint endpoint) {
        extra.addAll(endpoint.self().extra());
        if (endpoint.network().ipv6() instanceof Ipv6Subnet ipv6) {
            extraGateways.add(ipv6.gateway());
        }
    }

    Cidr subnet() {
        return subnet;
    }

    /** The guest's IPv6 network, of 64 bits. */
    Cidr prefix() {
        return PREFIX;
    }

    IpAddress gateway() {
        return gateway;
    }

    IpAddress dns() {
        return dns;
    }

    /** The guest's address unless it was restored with another one. */
    IpAddress assigned() {
        return given;
    }

    /** The one that the DHCP server gives. */
    IpAddress guest() {
        return guest;
    }

    /** A guest from a snapshot may have another one of the subnet already. */
    void guest(int address) {
        IpAddress other = IpAddress.v4(address);
        guest = mayBeGuest(other) ? other : given;
    }

    IpAddress broadcast() {
        return subnet.address((1 << 32 - subnet.bits()) - 1);
    }

    IpAddress netmask() {
        return IpAddress.v4(-1 << 32 - subnet.bits());
    }

    IpAddress gatewayV6() {
        return PREFIX.address(GATEWAY);
    }

    IpAddress dnsV6() {
        return PREFIX.address(DNS);
    }

    boolean isGateway(IpAddress a) {
        return a.equals(gateway)
                || a.equals(gatewayV6())
                || a.equals(LINK_LOCAL_GATEWAY)
                || !a.isV4() && extraGateways.contains(a);
    }

    boolean isDns(IpAddress a) {
        return a.equals(dns) || a.equals(dnsV6()) || a.equals(EMBEDDED_DNS);
    }

    /** True for the addresses that we answer for. */
    boolean isOurs(IpAddress a) {
        return isGateway(a) || isDns(a);
    }

    /** True if an address is one that the guest may send from. */
    boolean mayBeGuest(IpAddress a) {
        if (isOurs(a)) {
            return false;
        }
        if (a.isV4()) {
            return subnet.contains(a) && !a.equals(subnet.base()) && !a.equals(broadcast())
                    || extra.contains(a);
        }
        return PREFIX.contains(a) || a.isLinkLocalV6() || extra.contains(a);
    }

    /** True if an address is on the guest's link. */
    boolean onLink(IpAddress a) {
        return subnet.contains(a) || PREFIX.contains(a) || a.isLinkLocalV6();
    }
}
