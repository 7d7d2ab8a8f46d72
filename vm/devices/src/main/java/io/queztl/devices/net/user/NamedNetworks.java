package io.queztl.devices.net.user;

import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.Endpoints;
import io.queztl.devices.net.IpAddress;
import io.queztl.devices.net.NetworkBackend;
import io.queztl.devices.net.NetworkBackend.Offloads;
import io.queztl.devices.net.NetworkBackend.Receiver;
import io.queztl.devices.net.VmConnection;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The named networks behind one interface. Packets from the guest to their members are sent
 * directly, never through a host socket. The guest may have its address from one of the networks,
 * and then also receives that network's group traffic. Any thread may call; changes are guarded by
 * the stack's lock.
 */
final class NamedNetworks {
    private static final int NETWORK = NetworkBackend.HEADER_BYTES + GuestPacket.ETHER_HEADER;
    private static final int IPV4_HEADER = 20;
    private static final int DESTINATION = 16;

    private final Endpoints everywhere;
    private final NetworkAddresses addresses;
    private final LongSupplier guestMac;
    private volatile @Nullable Endpoint home;
    private volatile List<Endpoint> all = List.of();
    private @Nullable Receiver receiver;
    private volatile Offloads offloads = Offloads.NONE;

    /**
     * @param home that of the guest's address; null if there is none
     * @param everywhere those of all interfaces
     */
    NamedNetworks(
            @Nullable Endpoint home,
            Endpoints everywhere,
            NetworkAddresses addresses,
            LongSupplier guestMac) {
        this.everywhere = everywhere;
        this.addresses = addresses;
        this.guestMac = guestMac;
        if (home != null) {
            addHome(home);
        }
    }

    /** Adds the one of the guest's address. */
    void addHome(Endpoint endpoint) {
        home = endpoint;
        add(endpoint);
    }

    /** Whether the guest has its address from this endpoint's network. */
    boolean isHome(Endpoint endpoint) {
        return endpoint.equals(home);
    }

    /** Those of all interfaces, for names. */
    Endpoints everywhere() {
        return everywhere;
    }

    /** Those of this one. */
    List<Endpoint> all() {
        return all;
    }

    void add(Endpoint endpoint) {
        addresses.add(endpoint);
        Receiver to = receiver;
        if (to != null) {
            start(endpoint, to);
        }
        all = Stream.concat(all.stream(), Stream.of(endpoint)).toList();
        endpoint.guestOffloads(offloads); // which may change until it is among them
        everywhere.add(endpoint);
    }

    void remove(Endpoint endpoint) {
        all = all.stream().filter(each -> !each.equals(endpoint)).toList();
        everywhere.remove(endpoint);
    }

    void start(Receiver to) {
        receiver = to;
        all.forEach(each -> start(each, to));
    }

    private void start(Endpoint endpoint, Receiver to) {
        endpoint.start(to, addresses.guest().v4(), guestMac, NetworkAddresses.GATEWAY_MAC);
    }

    /** The guest has another address now. */
    void moved() {
        all.forEach(each -> each.inside(addresses.guest().v4()));
    }

    /** Without the stack's lock. */
    void guestOffloads(Offloads guest) {
        offloads = guest;
        all.forEach(each -> each.guestOffloads(guest));
    }

    void receiverReady() {
        all.forEach(Endpoint::receiverReady);
    }

    /** Whether another VM has an address, or this one does while its guest has another. */
    boolean reaches(IpAddress address) {
        for (Endpoint each : all) {
            if (each.reaches(address) || address.isV4() && each.isTranslated(address.v4())) {
                return true;
            }
        }
        return false;
    }

    /** The connections that the guest has there. */
    List<UserConnectionState> connections() {
        return all.stream()
                .flatMap(each -> each.connections().stream())
                .map(each ->
                        new UserConnectionState(
                                addresses.guest().toString(),
                                each.guestPort(),
                                IpAddress.v4(each.remote()).toString(),
                                each.remotePort(),
                                null))
                .toList();
    }

    /** The guest is restored from a snapshot and considers these connections open. */
    void restore(List<UserConnectionState> before) {
        List<VmConnection> others =
                before.stream()
                        .filter(each -> each.sequence() == null)
                        .map(UserConnectionState::flow)
                        .filter(flow -> flow.remote().isV4())
                        .map(flow ->
                                new VmConnection(
                                        flow.remote().v4(), flow.guestPort(), flow.remotePort()))
                        .toList();
        for (Endpoint each : all) {
            each.restore(
                    others.stream()
                            .filter(one -> each.network().subnet().contains(one.remote()))
                            .toList());
        }
    }

    /**
     * Takes a packet of the guest that is for another VM; false if it is not, or not only, or the
     * gateway has to answer it.
     */
    boolean send(ByteBuffer packet) {
        List<Endpoint> networks = all;
        if (!networks.isEmpty() && Endpoint.isExtra(packet)) {
            for (int i = 0; i < networks.size(); i++) {
                if (networks.get(i).sendExtra(packet)) {
                    return true;
                }
            }
        }
        int at = packet.position() + NETWORK;
        if (networks.isEmpty()
                || packet.limit() - at < IPV4_HEADER
                || packet.getShort(at - 2) != GuestPacket.IPV4) {
            return false;
        }
        int to = packet.getInt(at + DESTINATION);
        if (to == addresses.gateway().v4() || to == addresses.dns().v4()) {
            return false; // also if a network's subnet includes the guest's own
        }
        for (int i = 0; i < networks.size(); i++) {
            Endpoint each = networks.get(i);
            if (each.reaches(to)) {
                return each.send(packet, to);
            }
            if (each.isTranslated(to)) {
                each.loopBack(packet);
                return true;
            }
            if (each.equals(home) && each.isGroup(to)) {
                boolean _ = each.send(packet, to);
            }
        }
        return false;
    }

    void flush() {
        List<Endpoint> networks = all;
        for (int i = 0; i < networks.size(); i++) {
            networks.get(i).flush();
        }
    }

    void close() {
        for (Endpoint each : all) {
            remove(each);
            each.close();
        }
    }
}
