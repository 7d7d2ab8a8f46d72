package io.queztl.cluster.network;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkService;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.NetworkChange;
import io.queztl.devices.net.PortNetwork;
import io.queztl.devices.net.Subnet;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.config.Membership;
import java.util.ArrayList;
import java.util.List;

/**
 * Makes a VM's local networks the cluster's, so that the VM can leave its node. A network keeps its
 * id and subnet, so its running members notice nothing.
 */
public final class NetworkPromotion {
    private final Cluster cluster;
    private final NetworkService local;
    private final NodeCalls nodes;
    private final List<NetworkInfo> networks = new ArrayList<>();

    /** Gives a VM of this node a record. */
    @FunctionalInterface
    public interface Registration {
        /** Does nothing for a VM that has one. */
        void register(String vm) throws InterruptedException;
    }

    /** Finds the local networks of a VM. */
    public NetworkPromotion(Cluster cluster, VmSpec spec) {
        this.cluster = cluster;
        local = cluster.local().networks();
        nodes = new NodeCalls(cluster);
        for (Membership each : spec.networks()) {
            if (local.find(each.network()) instanceof NetworkInfo network
                    && !network.spansCluster()) {
                networks.add(network);
            }
        }
    }

    /** Returns the spec without these networks, for a check by a node that lacks them yet. */
    public VmSpec without(VmSpec spec) {
        VmSpec rest = spec;
        for (NetworkInfo network : networks) {
            rest = rest.withoutNetwork(network.name());
        }
        return rest;
    }

    /**
     * Changes nothing.
     *
     * @throws CommandException if a network cannot reach the target
     */
    public void check(String target) throws InterruptedException {
        for (NetworkInfo network : networks) {
            try {
                if (Subnet.parse(network.subnet()).overlaps(PortNetwork.SUBNET)) {
                    throw CommandException.usage(
                            "a cluster uses %s for published ports.".formatted(PortNetwork.SUBNET));
                }
                ClusterState state = cluster.store().latest();
                if (!isPromoted(state, network)) {
                    ClusterState _ = creation(network).apply(state);
                }
                if (nodes.of(target).localNetworks().stream()
                        .anyMatch(other -> other.name().equals(network.name()))) {
                    throw CommandException.usage(
                            "node '%s' has another of that name; delete it there."
                                    .formatted(target));
                }
            } catch (CommandException e) {
                throw new CommandException(
                        e.code() == ErrorCode.UNAVAILABLE ? e.code() : ErrorCode.CONFLICT,
                        "its local network '%s' cannot become the cluster's: %s"
                                .formatted(network.name(), e.getMessage()),
                        e);
            }
        }
    }

    /** Commits the networks, with the addresses that this node's VMs have in them now. */
    public void run(Registration registration) throws InterruptedException {
        for (NetworkInfo network : networks) {
            List<NetworkService.Member> members = local.members(network);
            if (!isPromoted(cluster.store().latest(), network)) {
                cluster.store().commit(creation(network));
            }
            for (StoredVm vm : cluster.local().store().unsorted()) {
                for (NetworkService.Member member : members) {
                    if (member.names().contains(vm.id().substring(0, VmNetworking.SHORT_ID))) {
                        reserve(
                                vm,
                                new NetworkChange.Address(network.name(), member.address()),
                                registration);
                    }
                }
            }
            long index = cluster.store().current().index();
            nodes.tell(nodes.members(), node -> node.sync(index));
            cluster.log()
                    .accept(
                            "the local network '%s' is now the cluster's"
                                    .formatted(network.name()));
        }
    }

    /** Keeps the cluster from assigning the address of a VM that has not migrated yet. */
    private void reserve(StoredVm vm, NetworkChange.Address address, Registration registration)
            throws InterruptedException {
        try {
            registration.register(vm.id());
            cluster.store()
                    .commit(
                            new NetworkChange.ReserveNetworking(
                                    vm.id(), List.of(address), List.of()));
        } catch (CommandException e) {
            cluster.log()
                    .warn(
                            "the address of VM '%s' is not reserved: %s"
                                    .formatted(vm.title(), e.getMessage()));
        }
    }

    private static boolean isPromoted(ClusterState state, NetworkInfo network) {
        return state.networks().named().get(network.name()) instanceof NetworkInfo known
                && known.id().equals(network.id());
    }

    private static NetworkChange creation(NetworkInfo network) {
        return new NetworkChange.CreateNetwork(network.spanningCluster(true));
    }
}
