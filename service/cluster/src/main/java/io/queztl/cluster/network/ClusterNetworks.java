package io.queztl.cluster.network;

import static io.queztl.cluster.network.NodeCalls.unchecked;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.resource.NetworkService;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Group;
import io.queztl.cluster.state.NetworkChange;
import io.queztl.cluster.state.Networks;
import io.queztl.cluster.state.VmRecord;
import io.queztl.devices.net.Subnet;
import io.queztl.store.network.NetworkSettings;
import io.queztl.store.network.NetworkStore;
import io.queztl.vmm.config.Membership;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The networks that a member's clients see: the cluster's, and the node's local ones. New networks
 * are the cluster's. A change has reached every node that answers when its call returns.
 */
public final class ClusterNetworks implements NetworkService {
    /** Another node may take the same free subnet at the same time. */
    private static final int CREATE_ATTEMPTS = 5;

    private final Cluster cluster;
    private final NetworkService local;
    private final NodeCalls nodes;

    /** Creates the service; it has no state. */
    public ClusterNetworks(Cluster cluster) {
        this.cluster = cluster;
        local = cluster.local().networks();
        nodes = new NodeCalls(cluster);
    }

    @Override
    public NetworkInfo create(NetworkRequest request) {
        return unchecked(() -> {
            NetworkInfo network = commit(request);
            try {
                syncAll();
                if (network.bridge() != null) {
                    nodes.tell(nodes.members(), node -> node.requireBridge(network));
                }
            } catch (CommandException e) {
                cluster.store()
                        .commit(new NetworkChange.RemoveNetwork(network.name(), network.id()));
                syncAll();
                throw e;
            }
            return network;
        });
    }

    private NetworkInfo commit(NetworkRequest request) throws InterruptedException {
        for (int attempt = 1; ; attempt++) {
            List<NetworkInfo> existing =
                    new ArrayList<>(cluster.store().latest().networks().named().values());
            nodes.ask(nodes.members(), NodeNetworks::localNetworks)
                    .values()
                    .forEach(existing::addAll);
            NetworkInfo network = NetworkSettings.of(request, existing, true);
            try {
                cluster.store().commit(new NetworkChange.CreateNetwork(network));
                return network;
            } catch (CommandException e) {
                if (e.code() != ErrorCode.CONFLICT || attempt == CREATE_ATTEMPTS) {
                    throw e;
                }
            }
        }
    }

    private void syncAll() throws InterruptedException {
        long index = cluster.store().current().index();
        nodes.tell(nodes.members(), node -> node.sync(index));
    }

    @Override
    public List<NetworkInfo> list() {
        return local.list();
    }

    @Override
    public SortedMap<String, String> damaged() {
        return local.damaged();
    }

    @Override
    public @Nullable NetworkInfo find(String network) {
        return local.find(network);
    }

    @Override
    public NetworkInfo get(String network) {
        return local.get(network);
    }

    @Override
    public List<Member> members(NetworkInfo network) {
        if (!network.spansCluster()) {
            return local.members(network);
        }
        if (network.bridge() != null) {
            return List.of();
        }
        return unchecked(() -> membersByNode(network)).values().stream()
                .flatMap(List::stream)
                .distinct()
                .sorted(
                        Comparator.comparing(
                                member -> Subnet.address(member.address()),
                                Integer::compareUnsigned))
                .toList();
    }

    private Map<String, List<Member>> membersByNode(NetworkInfo network)
            throws InterruptedException {
        return nodes.ask(nodes.members(), node -> node.members(network));
    }

    @Override
    public Set<String> referenced() {
        Set<String> names = new HashSet<>();
        unchecked(() -> nodes.ask(nodes.members(), NodeNetworks::referenced))
                .values()
                .forEach(names::addAll);
        Networks.of(cluster.store().current())
                .vms()
                .values()
                .forEach(vm -> names.addAll(vm.addresses().keySet()));
        for (Group group : cluster.store().current().groups().all()) {
            names.addAll(group.networking().addresses().keySet());
        }
        return names;
    }

    @Override
    public List<NetworkInfo> unused() {
        Set<String> referenced = referenced();
        // A VM names the bridge, not its network, so a bridge is never known to be unused.
        return list().stream()
                .filter(each ->
                        each.bridge() == null
                                && !referenced.contains(each.name())
                                && members(each).isEmpty())
                .toList();
    }

    @Override
    public List<String> users(String network) {
        NetworkInfo found = get(network);
        return found.spansCluster()
                ? unchecked(() -> configured(found.name()))
                : local.users(network);
    }

    /** The state may lag behind a node that answers, so it only supplies the names. */
    private List<String> configured(String network) throws InterruptedException {
        ClusterState state = cluster.store().current();
        Map<String, List<String>> referenced = nodes.ask(nodes.members(), NodeNetworks::referenced);
        List<String> names = new ArrayList<>(local.users(network));
        for (String node : new TreeSet<>(state.members().keySet())) {
            List<String> answer = referenced.get(node);
            if (node.equals(cluster.self()) || (answer != null && !answer.contains(network))) {
                continue;
            }
            List<String> recorded = reserving(state, node, network);
            names.addAll(
                    recorded.isEmpty() && answer != null
                            ? List.of("a VM of node '%s'".formatted(node))
                            : recorded);
        }
        return names;
    }

    private static List<String> reserving(ClusterState state, String node, String network) {
        return state.vms().values().stream()
                .filter(vm ->
                        vm.node().equals(node)
                                && state.networks()
                                        .reservation(vm.id())
                                        .addresses()
                                        .containsKey(network))
                .map(VmRecord::name)
                .sorted()
                .toList();
    }

    @Override
    public String remove(String network, @Nullable Boolean despiteStopped) {
        NetworkInfo found = local.damaged().containsKey(network) ? null : get(network);
        if (found == null || !found.spansCluster()) {
            return local.remove(network, despiteStopped);
        }
        return unchecked(() -> {
            NetworkChange removal = new NetworkChange.RemoveNetwork(found.name(), found.id());
            // A group is named before its members, which would only be replaced.
            ClusterState _ = removal.apply(cluster.store().latest());
            NetworkStore.checkUnused(found, running(found));
            if (!Boolean.TRUE.equals(despiteStopped)) {
                NetworkStore.checkUnused(found, configured(found.name()));
            }
            cluster.store().commit(removal);
            syncAll();
            return found.name();
        });
    }

    /** The running VMs in a network, and those of silent nodes that may be running. */
    private List<String> running(NetworkInfo network) throws InterruptedException {
        ClusterState state = cluster.store().latest();
        Map<String, List<Member>> running = membersByNode(network);
        List<String> names = new ArrayList<>();
        for (List<Member> members : running.values()) {
            members.forEach(
                    vm -> names.add(vm.names().isEmpty() ? vm.address() : vm.names().getFirst()));
        }
        for (String node : state.members().keySet()) {
            if (!running.containsKey(node)) {
                for (String vm : reserving(state, node, network.name())) {
                    names.add("%s (node '%s' does not answer)".formatted(vm, node));
                }
            }
        }
        return names;
    }

    @Override
    public @Nullable String connect(String vm, Membership membership, @Nullable String mac) {
        return unchecked(() -> Optional.ofNullable(owner(vm).connect(vm, membership, mac)))
                .orElse(null);
    }

    @Override
    public void disconnect(String vm, String network) {
        unchecked(() -> {
            owner(vm).disconnect(vm, network);
            return true;
        });
    }

    /** The node of a VM; this one if there is no such VM, so that it reports the error. */
    private NodeNetworks owner(String vm) throws InterruptedException {
        if (cluster.local().find(vm) == null) {
            for (VmRecord record : cluster.store().current().vms().values()) {
                if (record.name().equals(vm) || record.id().equals(vm)) {
                    return nodes.of(record.node());
                }
            }
            for (Map.Entry<String, Boolean> answer :
                    nodes.ask(nodes.members(), node -> node.hasVm(vm)).entrySet()) {
                if (answer.getValue()) {
                    return nodes.of(answer.getKey());
                }
            }
        }
        return nodes.of(cluster.self());
    }
}
