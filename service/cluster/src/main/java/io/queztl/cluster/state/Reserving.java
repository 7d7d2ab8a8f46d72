package io.queztl.cluster.state;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.devices.net.Subnet;
import io.queztl.store.network.AddressBlocks;
import io.queztl.store.network.Reservation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Adds addresses and ports to the reservation of a VM or a group, refusing those of others. */
final class Reserving {
    /** The most published ports of a VM or a group; each is a socket in every link. */
    private static final int MAX_PORTS = 1024;

    /**
     * @param title such as {@code VM 'web'}
     * @param vm the id; null for a group
     */
    private record Owner(String title, @Nullable String vm, Reservation reservation) {}

    private record Holder(Owner owner, Reservation.Port port) {}

    private final Networks networks;
    private final Owner self;
    private final List<Owner> others = new ArrayList<>();
    private final Map<String, String> addresses;
    private final List<Reservation.Port> ports;
    private final Map<Integer, List<Holder>> holders = new HashMap<>();

    private Reserving(ClusterState state, Networks networks, Owner self) {
        this.networks = networks;
        this.self = self;
        addresses = new HashMap<>(self.reservation.addresses());
        ports = new ArrayList<>(self.reservation.ports());
        for (String id : new TreeSet<>(networks.vms().keySet())) {
            if (!id.equals(self.vm)) {
                others.add(vm(state, networks, id));
            }
        }
        for (Group group : state.groups().all()) {
            others.add(group(group.name(), group.networking()));
        }
        others.forEach(this::hold);
        hold(self);
    }

    static Reserving forVm(ClusterState state, String id) {
        Networks networks = Networks.of(state);
        return new Reserving(state, networks, vm(state, networks, id));
    }

    static Reserving forGroup(ClusterState state, String name) {
        return new Reserving(state, Networks.of(state), group(name, Reservation.NONE));
    }

    private static Owner vm(ClusterState state, Networks networks, String id) {
        VmRecord record = state.vms().get(id);
        if (record == null) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND, "VM '%s' is not in the cluster.".formatted(id));
        }
        return new Owner("VM '%s'".formatted(record.name()), id, networks.reservation(id));
    }

    private static Owner group(String name, Reservation reservation) {
        return new Owner("group '%s'".formatted(name), null, reservation);
    }

    private void hold(Owner owner) {
        owner.reservation.ports().forEach(port -> holders(port).add(new Holder(owner, port)));
    }

    private List<Holder> holders(Reservation.Port port) {
        return holders.computeIfAbsent(port.port(), any -> new ArrayList<>());
    }

    static CommandException noNetwork(String name) {
        return new CommandException(
                ErrorCode.NOT_FOUND,
                "there is no network '%s'; 'queztl network ls' lists the networks."
                        .formatted(name));
    }

    void add(NetworkChange.Address request) {
        NetworkInfo network = networks.named().get(request.network());
        if (network == null) {
            throw noNetwork(request.network());
        }
        if (network.bridge() != null) {
            throw CommandException.usage(network.onlyForTap() + ".");
        }
        Map<String, String> taken = new HashMap<>();
        for (Owner other : others) {
            String address = other.reservation.addresses().get(network.name());
            if (address != null) {
                taken.put(address, other.title);
            }
        }
        String address = request.address();
        if (address == null) {
            addresses.computeIfAbsent(network.name(), any -> free(network, taken));
            return;
        }
        if (!Subnet.parse(network.subnet()).hosts(Subnet.address(address))
                || address.equals(network.gateway())) {
            throw CommandException.usage(
                    "cannot join network '%s': the address %s is not available to VMs in %s."
                            .formatted(network.name(), address, network.subnet()));
        }
        String holder = taken.get(address);
        if (holder != null) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot join network '%s': %s has the address %s; choose another."
                            .formatted(network.name(), holder, address));
        }
        addresses.put(network.name(), address);
    }

    private String free(NetworkInfo network, Map<String, String> taken) {
        Subnet subnet = Subnet.parse(network.subnet());
        Subnet part = AddressBlocks.ofCluster(subnet);
        // A group's address is chosen before it is committed, so it avoids the next free one.
        int size = part.broadcast() - part.base() + 1;
        int first = self.vm == null ? Math.floorMod(self.title.hashCode(), size) : 0;
        for (int i = 0; i < size; i++) {
            int address = part.base() + (first + i) % size;
            String text = Subnet.text(address);
            if (subnet.hosts(address)
                    && !text.equals(network.gateway())
                    && !taken.containsKey(text)) {
                return text;
            }
        }
        throw new CommandException(
                ErrorCode.CONFLICT,
                "cannot join network '%s': all addresses in %s are reserved; remove VMs, or create a network with a larger subnet."
                        .formatted(network.name(), part));
    }

    void add(Reservation.Port port) {
        if (self.reservation.ports().contains(port)) {
            return;
        }
        for (Holder other : holders(port)) {
            if (other.port.conflictsWith(port)) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "cannot publish port %d: %s has it; choose another port."
                                .formatted(port.port(), other.owner.title));
            }
        }
        if (ports.size() >= MAX_PORTS) {
            throw CommandException.usage(
                    (self.vm == null
                                    ? "a group can publish at most %d ports; publish fewer."
                                    : "a VM in a cluster can publish at most %d ports; publish fewer, or use --local.")
                            .formatted(MAX_PORTS));
        }
        ports.add(port);
        holders(port).add(new Holder(self, port));
    }

    Reservation result() {
        return new Reservation(addresses, ports);
    }
}
