package io.queztl.cluster.state;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.devices.net.PortNetwork;
import io.queztl.store.network.Reservation;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/**
 * The cluster's networks, addresses and published ports. What refers to a VM or a node that is gone
 * is void; {@link #of} leaves it out.
 *
 * @param named the networks by name
 * @param vms what is reserved for each VM, by its id
 * @param slots a small number for each node, from which its addresses are derived
 */
public record Networks(
        Map<String, NetworkInfo> named, Map<String, Reservation> vms, Map<String, Integer> slots) {
    /** No networks. */
    public static final Networks NONE = new Networks(Map.of(), Map.of(), Map.of());

    /** Copies the maps. */
    public Networks {
        named = Map.copyOf(named);
        vms = Map.copyOf(vms);
        slots = Map.copyOf(slots);
    }

    /** Returns the networks of a state without what is void, and with a slot for each new node. */
    public static Networks of(ClusterState state) {
        Networks stored = state.networks();
        Map<String, Reservation> vms = new HashMap<>();
        stored.vms.forEach((id, vm) -> {
            Map<String, String> addresses = new HashMap<>(vm.addresses());
            addresses.keySet().retainAll(stored.named.keySet());
            Reservation valid =
                    new Reservation(
                            addresses,
                            vm.ports().stream()
                                    .filter(port ->
                                            port.node() == null
                                                    || state.members().containsKey(port.node()))
                                    .toList());
            if (state.vms().containsKey(id) && !valid.equals(Reservation.NONE)) {
                vms.put(id, valid);
            }
        });
        Map<String, Integer> slots = new HashMap<>(stored.slots);
        slots.keySet().retainAll(state.members().keySet());
        for (String node : new TreeSet<>(state.members().keySet())) {
            for (int slot = 0; slot < PortNetwork.MAX_NODES && !slots.containsKey(node); slot++) {
                if (!slots.containsValue(slot)) {
                    slots.put(node, slot);
                }
            }
        }
        return new Networks(stored.named, vms, slots);
    }

    /**
     * Returns the reservation of a new group, with an address for each request that has none.
     *
     * @throws CommandException if a VM or a group has one of the addresses or ports
     */
    public static Reservation forGroup(
            ClusterState state,
            String name,
            List<NetworkChange.Address> addresses,
            List<Reservation.Port> ports) {
        Reserving reserving = Reserving.forGroup(state, name);
        addresses.forEach(reserving::add);
        ports.forEach(reserving::add);
        return reserving.result();
    }

    /** Whether there is neither a network nor a reservation. */
    public boolean isUnused() {
        return named.isEmpty() && vms.isEmpty();
    }

    /** Returns what is reserved for a VM. */
    public Reservation reservation(String vm) {
        return vms.getOrDefault(vm, Reservation.NONE);
    }

    Networks withReservation(String vm, Reservation reservation) {
        return new Networks(
                named,
                ClusterState.with(
                        vms, vm, reservation.equals(Reservation.NONE) ? null : reservation),
                slots);
    }
}
