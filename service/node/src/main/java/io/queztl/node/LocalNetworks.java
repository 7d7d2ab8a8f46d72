package io.queztl.node;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.resource.NetworkService;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.devices.net.IpAddress;
import io.queztl.devices.net.MacAddress;
import io.queztl.devices.net.Subnet;
import io.queztl.store.network.NetworkStore;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.EndpointSettings;
import io.queztl.vmm.config.Membership;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** The named networks of this host, and the VMs that are connected to them. */
final class LocalNetworks implements NetworkService {
    private final NetworkStore networks;
    private final VmCatalog vms;
    private final Home home;

    LocalNetworks(Home home, VmCatalog vms) {
        this.home = home;
        networks = NetworkStore.of(home);
        this.vms = vms;
    }

    @Override
    public NetworkInfo create(NetworkRequest request) {
        return networks.create(request);
    }

    @Override
    public List<NetworkInfo> list() {
        return networks.list();
    }

    @Override
    public SortedMap<String, String> damaged() {
        return networks.damaged();
    }

    @Override
    public @Nullable NetworkInfo find(String network) {
        return networks.find(network);
    }

    @Override
    public NetworkInfo get(String network) {
        return networks.get(network);
    }

    @Override
    public List<Member> members(NetworkInfo network) {
        return networks.members(network).stream()
                .map(member ->
                        new Member(
                                Subnet.text(member.address()),
                                member.names(),
                                member.ipv6() instanceof IpAddress ipv6 ? ipv6.text() : null))
                .toList();
    }

    @Override
    public Set<String> referenced() {
        Set<String> names = new HashSet<>();
        if (UnreadableVms.exist(vms.store(), home, "network")) {
            list().forEach(each -> names.add(each.name()));
        }
        vms.store().list().forEach(vm -> names.addAll(namedBy(vm)));
        return names;
    }

    private List<String> namedBy(StoredVm vm) {
        try {
            return VmSpecJson.read(vm.description(), home).networks().stream()
                    .map(Membership::network)
                    .toList();
        } catch (CommandException e) {
            return List.of(); // it has just been deleted, or is damaged
        }
    }

    @Override
    public List<String> users(String network) {
        String name = get(network).name();
        return vms.store().list().stream()
                .filter(vm -> namedBy(vm).contains(name))
                .map(StoredVm::title)
                .toList();
    }

    @Override
    public List<NetworkInfo> unused() {
        Set<String> referenced = referenced();
        return list().stream()
                .filter(each -> !each.spansCluster())
                .filter(each -> !referenced.contains(each.name()) && members(each).isEmpty())
                .toList();
    }

    @Override
    public String remove(String network, @Nullable Boolean despiteStopped) {
        if (networks.removeDamaged(network)) {
            return network;
        }
        NetworkInfo found = get(network);
        if (!Boolean.TRUE.equals(despiteStopped) && !found.equals(NetworkInfo.DEFAULT)) {
            NetworkStore.checkUnused(found, users(found.name()));
        }
        networks.remove(found);
        return found.name();
    }

    @Override
    public @Nullable String connect(String vm, Membership request, @Nullable String mac) {
        Membership membership =
                new Membership(
                        get(request.network()).name(),
                        request.aliases(),
                        request.address(),
                        request.links(),
                        request.settings());
        if (changeIfStopped(vm, spec -> connected(spec, membership, mac))) {
            return null;
        }
        try (ControlClient client = vms.connect(vm)) {
            return Operations.ask(
                            client,
                            new Operation.NetworkConnect(
                                    membership.network(),
                                    membership.aliases(),
                                    membership.address(),
                                    membership.links(),
                                    membership.settings()))
                    .address();
        }
    }

    /**
     * A MAC address and sysctls belong to an interface, so a container that boots gets one for
     * them.
     */
    private static VmSpec connected(VmSpec spec, Membership added, @Nullable String mac) {
        boolean own =
                mac != null
                        || added.settings() instanceof EndpointSettings settings
                                && !settings.sysctls().isEmpty();
        return own && spec.guest() instanceof Guest.Image
                ? spec.withInterface(added, mac == null ? null : MacAddress.parse(mac))
                : spec.withNetwork(added);
    }

    @Override
    public void disconnect(String vm, String network) {
        NetworkInfo found = find(network);
        String name = found == null ? network : found.name();
        if (!changeIfStopped(vm, spec -> spec.withoutNetwork(name))) {
            try (ControlClient client = vms.connect(vm)) {
                Operations.ask(client, new Operation.NetworkDisconnect(name));
            }
        }
    }

    /** Rewrites the description of a stopped VM. A running VM rewrites its own. */
    private boolean changeIfStopped(String vm, UnaryOperator<VmSpec> change) {
        StoredVm stored = vms.store().find(vm);
        if (stored == null || stored.running()) {
            return false;
        }
        try (VmLock lock = VmLock.take(stored)) {
            lock.writeDescription(
                    VmSpecJson.write(
                            change.apply(VmSpecJson.read(stored.description(), home)), home));
        }
        return true;
    }
}
