package io.queztl.cluster.network;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkService;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.NetworkChange;
import io.queztl.devices.net.user.PortForward;
import io.queztl.devices.net.user.PortGateway;
import io.queztl.node.link.LinkProcess;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.network.NetworkPlan;
import io.queztl.store.network.NetworkStore;
import io.queztl.store.network.Reservation;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.config.Membership;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Makes a node's network plan, its link and its bridges follow the cluster state. */
public final class NetworkPart implements ClusterPart {
    /** For the start of a link's JVM. */
    private static final Duration LINK_TIME = Duration.ofSeconds(30);

    private final Cluster cluster;
    private final PlanWriter plans;
    private final LinkProcess link;
    private final Bridges bridges;

    /** Creates the part, and serves {@link NodeNetworks}. */
    public NetworkPart(Cluster cluster) {
        this.cluster = cluster;
        plans = new PlanWriter(cluster);
        link = new LinkProcess(cluster.home());
        bridges = new Bridges(cluster.home(), cluster.log());
        cluster.peerServer().add(NodeNetworks.class, new Service());
    }

    @Override
    public void reconcile(ClusterState state) throws IOException, InterruptedException {
        NetworkPlan plan = plans.update();
        if (plan == null) {
            return;
        }
        if (plan.needsLink() || link.isRunning()) {
            link.ensureRunning();
        }
        bridges.follow(plan);
        if (plan.needsLink()
                && plan.slot() == null
                && state.members().containsKey(cluster.self())) {
            NetworkChange tidy = new NetworkChange.TidyNetworks();
            if (tidy.apply(state).networks().slots().containsKey(cluster.self())) {
                cluster.store().commit(tidy);
            }
        }
    }

    @Override
    public void close() {
        try {
            link.close();
            if (!MemberFile.exists(cluster.home())) {
                bridges.removeAll();
                // Reading the plan of a node that has left makes its networks local.
                NetworkStore.of(cluster.home()).plan();
            }
        } catch (IOException | CommandException e) {
            cluster.log().warn("cannot leave the cluster's networks: " + e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private final class Service implements NodeNetworks {
        private final NetworkService local = cluster.local().networks();

        @Override
        public void sync(long index) throws IOException, InterruptedException {
            if (cluster.store().current().index() < index) {
                cluster.store().latest();
            }
            NetworkPlan plan = plans.update();
            if (plan != null && (plan.needsLink() || link.isRunning())) {
                link.awaitPlan(cluster.scaled(LINK_TIME));
            }
        }

        @Override
        public void requireBridge(NetworkInfo network) throws IOException, InterruptedException {
            cluster.store().latest();
            NetworkPlan plan = plans.update();
            if (plan != null) {
                bridges.require(plan, network);
            }
        }

        @Override
        public void checkPorts(List<Reservation.Port> ports) {
            NodeAddress own = cluster.store().current().member(cluster.self()).address();
            check(
                    ports.stream()
                            .filter(port -> port.isOn(cluster.self()))
                            .map(port -> port.boundBy(own))
                            .toList());
        }

        @Override
        public void checkGroup(Reservation group) {
            Map<String, NodeAddress> nodes = new HashMap<>();
            cluster.store()
                    .current()
                    .members()
                    .forEach((name, node) -> nodes.put(name, node.address()));
            check(group.boundBy(cluster.self(), nodes));
        }

        private void check(List<PortForward> ports) {
            for (PortForward port : ports) {
                try {
                    PortGateway.check(port);
                } catch (IOException e) {
                    throw new CommandException(
                            ErrorCode.CONFLICT,
                            "node '%s' %s.".formatted(cluster.self(), e.getMessage()),
                            e);
                }
            }
        }

        @Override
        public List<NetworkInfo> localNetworks() {
            return NetworkStore.of(cluster.home()).listLocal();
        }

        @Override
        public List<NetworkService.Member> members(NetworkInfo network)
                throws IOException, InterruptedException {
            if (network.bridge() == null) {
                return local.members(network);
            }
            return bridges.guests(network).stream()
                    .map(name ->
                            new NetworkService.Member(
                                    "", List.of("%s on node '%s'".formatted(name, cluster.self()))))
                    .toList();
        }

        @Override
        public List<String> referenced() {
            return List.copyOf(local.referenced());
        }

        @Override
        public boolean hasVm(String vm) {
            return cluster.local().find(vm) != null;
        }

        @Override
        public @Nullable String connect(String vm, Membership request, @Nullable String mac)
                throws IOException, InterruptedException {
            NetworkInfo network = local.get(request.network());
            StoredVm stored = registered(vm, network);
            if (stored == null) {
                return local.connect(vm, request, mac);
            }
            // This refuses a VM that is connected already, before its address could change.
            VmSpecJson.read(stored.description(), cluster.home())
                    .withNetwork(new Membership(network.name(), List.of(), null));
            NetworkChange.Address address =
                    new NetworkChange.Address(network.name(), request.address());
            commit(new NetworkChange.ReserveNetworking(stored.id(), List.of(address), List.of()));
            try {
                return local.connect(vm, request, mac);
            } catch (CommandException e) {
                commit(new NetworkChange.ReleaseAddress(stored.id(), network.name()));
                throw e;
            }
        }

        @Override
        public void disconnect(String vm, String network) throws IOException, InterruptedException {
            NetworkInfo found = local.find(network);
            StoredVm stored = found == null ? null : registered(vm, found);
            if (stored != null) {
                cluster.store().latest(); // without a quorum, nothing changes
            }
            local.disconnect(vm, network);
            if (found != null && stored != null) {
                commit(new NetworkChange.ReleaseAddress(stored.id(), found.name()));
            }
        }

        /** The VM if both it and the network are the cluster's; else null. */
        private @Nullable StoredVm registered(String vm, NetworkInfo network) {
            StoredVm stored = network.spansCluster() ? cluster.local().store().find(vm) : null;
            return stored != null && cluster.store().current().vms().containsKey(stored.id())
                    ? stored
                    : null;
        }

        private void commit(NetworkChange change) throws IOException, InterruptedException {
            sync(cluster.store().commit(change).index());
        }
    }
}
