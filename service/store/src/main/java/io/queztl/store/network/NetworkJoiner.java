package io.queztl.store.network;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.base.files.Home;
import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.EndpointState;
import io.queztl.devices.net.ExtraAddresses;
import io.queztl.devices.net.NamedNetwork;
import io.queztl.devices.net.PortNetwork;
import io.queztl.devices.net.PublishedPort;
import io.queztl.devices.net.Subnet;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Joins one VM to the networks of its node, with the addresses that a cluster has reserved for it.
 * Its {@link IOException}s have an error message without a final full stop.
 */
public final class NetworkJoiner {
    private final Home home;
    private final @Nullable String vmId;

    /**
     * Creates the joiner of a VM.
     *
     * @param vmId null for a transient VM
     */
    public NetworkJoiner(Home home, @Nullable String vmId) {
        this.home = home;
        this.vmId = vmId;
    }

    /**
     * Joins a network.
     *
     * @param address null for the reserved one, or any
     */
    public Endpoint join(
            String name, @Nullable String address, List<String> names, ExtraAddresses extra)
            throws IOException {
        NetworkInfo info = find(name);
        NamedNetwork network = store().place(info);
        NetworkPlan plan = info.spansCluster() ? store().plan() : null;
        if (plan == null) {
            return Endpoint.join(
                    network,
                    address,
                    names,
                    AddressPool.of(info.labels()).within(network.subnet()),
                    extra);
        }
        String reserved = reservation(plan).addresses().get(info.name());
        if (reserved != null && (address == null || address.equals(reserved))) {
            return Endpoint.join(network, reserved, names, any -> true, extra);
        }
        Integer slot = plan.slot();
        Subnet block = slot == null ? null : AddressBlocks.ofNode(network.subnet(), slot);
        if (block == null) {
            throw new IOException(
                    "cannot join network '%s': it has no addresses for local VMs of this node; start the VM with 'queztl run -d'"
                            .formatted(info.name()));
        }
        Set<Integer> taken = new HashSet<>();
        List<Reservation> all = new ArrayList<>(plan.vms().values());
        plan.groups().values().forEach(group -> all.add(group.networking()));
        for (Reservation other : all) {
            String text = other.addresses().get(info.name());
            if (text != null) {
                taken.add(Subnet.address(text));
            }
        }
        if (address != null) {
            int requested = Subnet.address(address);
            if (!block.contains(requested) || taken.contains(requested)) {
                throw new IOException(
                        "cannot join network '%s' as %s: a local VM of this node needs a free address in %s"
                                .formatted(info.name(), address, block));
            }
        }
        return Endpoint.join(
                network, address, names, any -> block.contains(any) && !taken.contains(any), extra);
    }

    /** Joins a network as the target of a migration. */
    public Endpoint standby(EndpointState source) throws IOException {
        boolean ports = source.network().equals(PortNetwork.NAME);
        return Endpoint.standby(
                ports ? portNetwork() : store().place(find(source.network())), source);
    }

    /** Returns the ports that the links of a cluster publish for the VM. */
    public List<PublishedPort> clusterPorts() {
        NetworkPlan plan = vmId == null ? null : store().plan();
        return plan == null
                ? List.of()
                : reservation(plan).ports().stream().map(Reservation.Port::published).toList();
    }

    /** Whether the VM is a member of a group, whose clients arrive as those of ports do. */
    public boolean isBalanced() {
        if (vmId == null || Files.notExists(NetworkPlan.file(home))) {
            return false;
        }
        NetworkPlan plan = store().plan();
        return plan != null && plan.isBalanced(vmId);
    }

    /** Joins the network that carries the {@link #clusterPorts}. */
    public Endpoint joinPorts() throws IOException {
        return Endpoint.join(portNetwork(), Subnet.text(PortNetwork.VM), List.of());
    }

    /** Created on demand, since most VMs join no network. */
    private NetworkStore store() {
        return NetworkStore.of(home);
    }

    private NamedNetwork portNetwork() throws IOException {
        if (vmId == null) {
            throw new IOException("a transient VM has no ports in the cluster");
        }
        return NetworkFolders.of(home).ports(vmId);
    }

    private Reservation reservation(NetworkPlan plan) {
        return vmId == null ? Reservation.NONE : plan.vms().getOrDefault(vmId, Reservation.NONE);
    }

    private NetworkInfo find(String name) throws IOException {
        NetworkInfo network = store().find(name);
        if (network == null) {
            throw new IOException(
                    "network '%s' was deleted; create it again with 'queztl network create'"
                            .formatted(name));
        }
        if (network.bridge() != null) {
            throw new IOException(network.onlyForTap());
        }
        return network;
    }
}
