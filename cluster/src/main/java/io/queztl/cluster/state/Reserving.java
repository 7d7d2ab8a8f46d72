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
import java.util.TreeMap;

/** Adds addresses and ports to one VM's reservation, refusing those that another VM has. */
final class Reserving {
    /** The most published ports of a VM; each is a socket in every link. */
    private static final int MAX_PORTS = 1024;

    private record Holder(String vm, Reservation.Port port) {}

    private final ClusterState state;
    private final Networks networks;
    private final String vm;
    private final Map<String, String> addresses;
    private final List<Reservation.Port> ports;
    private final Map<Integer, List<Holder>> holders = new HashMap<>();

    Reserving(ClusterState state, String vm) {
        if (!state.vms().containsKey(vm)) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND, "VM '%s' is not in the cluster.".formatted(vm));
        }
        this.state = state;
        this.vm = vm;
        networks = Networks.of(state);
        addresses = new HashMap<>(networks.reservation(vm).addresses());
        ports = new ArrayList<>(networks.reservation(vm).ports());
        new TreeMap<>(networks.vms())
                .forEach((id, other) ->
                        other.ports().forEach(port -> holders(port).add(new Holder(id, port))));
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
        networks.vms()
                .forEach((id, other) -> {
                    String address = other.addresses().get(network.name());
                    if (address != null && !id.equals(vm)) {
                        taken.put(address, id);
                    }
                });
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
                    "cannot join network '%s': VM '%s' has the address %s; choose another."
                            .formatted(network.name(), name(holder), address));
        }
        addresses.put(network.name(), address);
    }

    private static String free(NetworkInfo network, Map<String, String> taken) {
        Subnet subnet = Subnet.parse(network.subnet());
        Subnet part = AddressBlocks.ofCluster(subnet);
        for (int address = part.base(); part.contains(address); address++) {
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
        if (networks.reservation(vm).ports().contains(port)) {
            return;
        }
        for (Holder other : holders(port)) {
            if (other.port.conflictsWith(port)) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "cannot publish port %d: VM '%s' has it; choose another port."
                                .formatted(port.port(), name(other.vm)));
            }
        }
        if (ports.size() >= MAX_PORTS) {
            throw CommandException.usage(
                    "a VM in a cluster can publish at most %d ports; publish fewer, or use --local."
                            .formatted(MAX_PORTS));
        }
        ports.add(port);
        holders(port).add(new Holder(vm, port));
    }

    private String name(String id) {
        VmRecord record = state.vms().get(id);
        return record == null ? id : record.name();
    }

    Networks result() {
        return networks.withReservation(vm, new Reservation(addresses, ports));
    }
}
