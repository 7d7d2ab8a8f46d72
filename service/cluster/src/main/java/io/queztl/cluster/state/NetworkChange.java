package io.queztl.cluster.state;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.store.network.NetworkSettings;
import io.queztl.store.network.Reservation;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** A change of networks, addresses and published ports. Each also drops what is void. */
public sealed interface NetworkChange extends Change {
    /** The most networks of a cluster. */
    int MAX_NETWORKS = 256;

    /** The state version since which nodes know IPv6, endpoint settings and names with spaces. */
    int IPV6_VERSION = 3;

    /** The state version since which nodes change the devices and ports of a VM. */
    int DEVICES_VERSION = 4;

    /** Adds a network whose name and subnet no other has. */
    record CreateNetwork(NetworkInfo network) implements NetworkChange {
        @Override
        public int version() {
            return network.ipv6() != null || network.name().contains(" ") ? IPV6_VERSION : 1;
        }

        @Override
        public ClusterState apply(ClusterState state) {
            Networks now = Networks.of(state);
            NetworkSettings.checkUnique(network, new TreeMap<>(now.named()).values());
            if (now.named().size() >= MAX_NETWORKS) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "the cluster has the maximum of %d networks; delete unused ones with 'queztl network prune'."
                                .formatted(MAX_NETWORKS));
            }
            return state.withNetworks(
                    new Networks(
                            ClusterState.with(now.named(), network.name(), network),
                            now.vms(),
                            now.slots()));
        }
    }

    /** Removes a network with its reserved addresses, unless another has taken its name. */
    record RemoveNetwork(String name, String id) implements NetworkChange {
        @Override
        public ClusterState apply(ClusterState state) {
            Networks now = state.networks();
            NetworkInfo network = now.named().get(name);
            if (network == null || !network.id().equals(id)) {
                throw Reserving.noNetwork(name);
            }
            for (Group group : state.groups().all()) {
                if (group.networking().addresses().containsKey(name)) {
                    throw new CommandException(
                            ErrorCode.CONFLICT,
                            "cannot delete network '%s': group '%s' uses it; remove the group first."
                                    .formatted(name, group.name()));
                }
            }
            Networks fewer =
                    new Networks(
                            ClusterState.with(now.named(), name, null), now.vms(), now.slots());
            return state.withNetworks(Networks.of(state.withNetworks(fewer)));
        }
    }

    /**
     * A request for an address.
     *
     * @param address null for the one that the VM has, or a free one
     */
    record Address(String network, @Nullable String address) {}

    /** Reserves addresses and ports for a VM, in addition to those that it has; all or none. */
    record ReserveNetworking(String vm, List<Address> addresses, List<Reservation.Port> ports)
            implements NetworkChange {
        /** Copies the lists. */
        public ReserveNetworking {
            addresses = List.copyOf(addresses);
            ports = List.copyOf(ports);
        }

        @Override
        public ClusterState apply(ClusterState state) {
            Reserving reserving = Reserving.forVm(state, vm);
            addresses.forEach(reserving::add);
            ports.forEach(reserving::add);
            return state.withNetworks(Networks.of(state).withReservation(vm, reserving.result()));
        }
    }

    /** Releases a VM's address in a network, if it has one. */
    record ReleaseAddress(String vm, String network) implements NetworkChange {
        @Override
        public ClusterState apply(ClusterState state) {
            Networks now = Networks.of(state);
            Reservation own = now.reservation(vm);
            return state.withNetworks(
                    now.withReservation(
                            vm,
                            new Reservation(
                                    ClusterState.with(own.addresses(), network, null),
                                    own.ports())));
        }
    }

    /** Releases those of these ports that a VM has. */
    record ReleasePorts(String vm, List<Reservation.Port> ports) implements NetworkChange {
        /** Copies the list. */
        public ReleasePorts {
            ports = List.copyOf(ports);
        }

        @Override
        public int version() {
            return DEVICES_VERSION;
        }

        @Override
        public ClusterState apply(ClusterState state) {
            Networks now = Networks.of(state);
            Reservation own = now.reservation(vm);
            return state.withNetworks(
                    now.withReservation(
                            vm,
                            new Reservation(
                                    own.addresses(),
                                    own.ports().stream()
                                            .filter(port -> !ports.contains(port))
                                            .toList())));
        }
    }

    /** Only drops what is void, and gives new nodes their slots. */
    record TidyNetworks() implements NetworkChange {
        @Override
        public ClusterState apply(ClusterState state) {
            return state.withNetworks(Networks.of(state));
        }
    }
}
