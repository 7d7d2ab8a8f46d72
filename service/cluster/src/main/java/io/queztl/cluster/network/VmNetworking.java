package io.queztl.cluster.network;

import static io.queztl.cluster.network.NodeCalls.unchecked;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkService;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.NetworkChange;
import io.queztl.cluster.state.NetworkChange.Address;
import io.queztl.cluster.state.NetworkChange.ReserveNetworking;
import io.queztl.devices.net.user.PortForward;
import io.queztl.store.network.Reservation;
import io.queztl.store.network.Reservation.Port;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reserves the addresses and published ports of the VMs in the cluster state, when they are created
 * or first migrate. Nothing has to be released: a reservation ends with its VM's record.
 */
public final class VmNetworking {
    static final int SHORT_ID = 12;

    private final Cluster cluster;
    private final NetworkService networks;
    private final NodeCalls nodes;

    /** Creates the service; it has no state. */
    public VmNetworking(Cluster cluster) {
        this.cluster = cluster;
        networks = cluster.local().networks();
        nodes = new NodeCalls(cluster);
    }

    private @Nullable NetworkInfo bridged(NetConfig.TapLink tap) {
        return cluster.store().current().networks().named().values().stream()
                .filter(network ->
                        network.bridge() != null && network.bridge().equals(tap.bridge()))
                .findAny()
                .orElse(null);
    }

    /**
     * Reserves what a new VM of this node needs, after its record is committed and before it
     * starts. It does nothing for a VM without networks and ports.
     *
     * @param askedOn the node that listens on the ports that are not on a wildcard address
     * @throws CommandException if an address or a port is in use
     */
    public void reserve(String vmId, VmSpec spec, String askedOn) {
        unchecked(() -> {
            if (!askedOn.equals(cluster.self())) {
                checkTarget(spec);
            }
            ClusterState state = cluster.store().current();
            if (state.groups().groupOf(vmId) != null) {
                // The member's process finds in the plan that it has clients.
                nodes.of(cluster.self()).sync(state.index());
            }
            List<Address> addresses = new ArrayList<>();
            for (Membership each : spec.networks()) {
                NetworkInfo network = networks.get(each.network());
                if (network.spansCluster()) {
                    addresses.add(new Address(network.name(), each.address()));
                }
            }
            List<Port> ports = missing(vmId, PortChoice.requested(spec, cluster.home()), askedOn);
            return commit(new ReserveNetworking(vmId, addresses, ports), true, false);
        });
    }

    /**
     * Releases a VM's ports that fulfil one of these requests, and returns when they are closed.
     */
    public void releasePorts(String vmId, List<PortForward> requests) throws InterruptedException {
        release(vmId, port -> requests.stream().anyMatch(request -> serves(port, request)));
    }

    /**
     * Releases the addresses that a VM does not use, and the ports that it has neither used before
     * nor does now.
     */
    public void releaseUnused(String vmId, VmSpec spec, Reservation before)
            throws InterruptedException {
        List<PortForward> used = PublishedPorts.of(spec.devices());
        release(
                vmId,
                port ->
                        !before.ports().contains(port)
                                && used.stream().noneMatch(request -> serves(port, request)));
        for (String network :
                cluster.store().current().networks().reservation(vmId).addresses().keySet()) {
            if (spec.networks().stream().noneMatch(each -> each.network().equals(network))) {
                cluster.store().commit(new NetworkChange.ReleaseAddress(vmId, network));
            }
        }
    }

    private static boolean serves(Port port, PortForward request) {
        return port.published()
                .serves(request.udp(), request.host().getPort(), request.guestPort());
    }

    private void release(String vmId, Predicate<Port> which) throws InterruptedException {
        List<Port> ports =
                cluster.store().current().networks().reservation(vmId).ports().stream()
                        .filter(which)
                        .toList();
        if (!ports.isEmpty()) {
            long index =
                    cluster.store().commit(new NetworkChange.ReleasePorts(vmId, ports)).index();
            nodes.tell(nodes.members(), node -> node.sync(index));
        }
    }

    /**
     * Reserves the addresses and ports of a registered VM that leaves this node.
     *
     * @param checkOnly changes nothing; the VM need not be registered
     * @throws CommandException if another VM has one of them
     */
    public void prepareMigration(String vmId, boolean checkOnly) {
        StoredVm vm = cluster.local().store().get(vmId);
        VmSpec spec = VmSpecJson.read(vm.description(), cluster.home());
        List<Address> addresses = new ArrayList<>();
        for (Membership each : spec.networks()) {
            NetworkInfo network = networks.find(each.network());
            if (network != null && network.spansCluster()) {
                addresses.add(new Address(network.name(), addressOf(vmId, network, each)));
            }
        }
        boolean running = vm.running();
        List<Port> ports =
                missing(
                        vmId,
                        running ? boundPorts(vmId) : PortChoice.requested(spec, cluster.home()),
                        cluster.self());
        if (!checkOnly || cluster.store().current().vms().containsKey(vmId)) {
            // A running VM's process has the ports until it has migrated, so they are not probed.
            unchecked(() ->
                    commit(new ReserveNetworking(vmId, addresses, ports), !running, checkOnly));
        }
    }

    /**
     * Checks that this node has the networks of a VM that another node sends, and returns once its
     * files have the VM's reservation.
     *
     * @throws CommandException if a network is missing, or hidden by a local one
     */
    public void checkTarget(VmSpec spec) {
        unchecked(() -> {
            if (!spec.devices(NetConfig.class).isEmpty() && needsFiles(spec)) {
                nodes.of(cluster.self()).sync(cluster.store().latest().index());
            }
            for (Membership each : spec.networks()) {
                if (!networks.get(each.network()).spansCluster()) {
                    throw new CommandException(
                            ErrorCode.CONFLICT,
                            "node '%s' has a local network '%s', which hides the cluster's; delete it there, or choose another node."
                                    .formatted(cluster.self(), each.network()));
                }
            }
            for (NetConfig card : spec.devices(NetConfig.class)) {
                NetworkInfo network =
                        card.link() instanceof NetConfig.TapLink tap ? bridged(tap) : null;
                if (network != null) {
                    nodes.of(cluster.self()).requireBridge(network);
                }
            }
            return true;
        });
    }

    private static boolean needsFiles(VmSpec spec) {
        return !spec.networks().isEmpty()
                || !PublishedPorts.of(spec.devices()).isEmpty()
                || spec.guest() instanceof Guest.Image image && image.publishAll();
    }

    private @Nullable String addressOf(String vmId, NetworkInfo network, Membership membership) {
        for (NetworkService.Member member : networks.members(network)) {
            if (member.names().contains(vmId.substring(0, SHORT_ID))) {
                return member.address();
            }
        }
        return membership.address();
    }

    private List<PortForward> boundPorts(String vmId) {
        List<String> ports = cluster.local().get(vmId).ports();
        return ports == null
                ? List.of()
                : PublishedPorts.parse(
                        ports.stream().map(port -> port.replace("->", ":")).toList());
    }

    /** The requests that no port of the VM's reservation fulfils. */
    private List<Port> missing(String vmId, List<PortForward> requests, String askedOn) {
        List<Port> reserved = cluster.store().current().networks().reservation(vmId).ports();
        return requests.stream()
                .filter(request -> reserved.stream().noneMatch(port -> serves(port, request)))
                .map(request -> Port.of(request, askedOn))
                .toList();
    }

    /** Chooses the ports that are 0, and commits a request; returns whether it changed anything. */
    private boolean commit(ReserveNetworking request, boolean probe, boolean checkOnly)
            throws IOException, InterruptedException {
        if (request.addresses().isEmpty() && request.ports().isEmpty()) {
            return false;
        }
        for (int attempt = 1; ; attempt++) {
            ClusterState state = cluster.store().latest();
            List<Port> ports = PortChoice.chosen(request.ports(), state);
            NetworkChange change = new ReserveNetworking(request.vm(), request.addresses(), ports);
            Set<String> listeners = new HashSet<>();
            for (String node : state.members().keySet()) {
                if (ports.stream().anyMatch(port -> port.isOn(node))) {
                    listeners.add(node);
                }
            }
            try {
                // A conflict with another VM comes first, since its message names that VM.
                boolean changes = !change.apply(state).networks().equals(state.networks());
                if (probe && !ports.isEmpty()) {
                    // First each link closes the ports of removed VMs; nodes may share a host.
                    nodes.tell(state.members().keySet(), node -> node.sync(state.index()));
                    nodes.tell(listeners, node -> node.checkPorts(ports));
                }
                if (checkOnly || !changes) {
                    return false;
                }
                cluster.store().commit(change);
            } catch (CommandException e) {
                if (PortChoice.mayRetry(request.ports(), e, attempt)) {
                    continue;
                }
                throw e;
            }
            long index = cluster.store().current().index();
            listeners.add(cluster.self());
            nodes.tell(listeners, node -> node.sync(index));
            return true;
        }
    }
}
