package io.queztl.vmm.builder;

import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.EndpointState;
import io.queztl.devices.net.Endpoints;
import io.queztl.devices.net.PortNetwork;
import io.queztl.devices.net.PublishedPort;
import io.queztl.devices.net.migration.MigratableNetwork;
import io.queztl.devices.net.migration.TargetNetworks;
import io.queztl.devices.net.user.PortForward;
import io.queztl.devices.net.user.UserNetwork;
import io.queztl.devices.virtio.net.VirtioNet;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The named networks that a VM is in, and its interfaces that lead there. */
public final class VmNetworks implements TargetNetworks {
    private final Endpoints endpoints = new Endpoints();
    private final List<UserNetwork> interfaces = new ArrayList<>();
    private final List<MigratableNetwork> migratable = new CopyOnWriteArrayList<>();
    private final List<VirtioNet> tapCards = new ArrayList<>();
    private NetworkFinder finder;
    private volatile List<PublishedPort> clusterPorts = List.of();

    VmNetworks(NetworkFinder finder) {
        this.finder = finder;
    }

    /**
     * Creates a user-mode interface.
     *
     * @param incoming the VM is migrating here, and gets its ports and networks from the source
     */
    synchronized MigratableNetwork open(NetConfig.UserLink link, boolean incoming)
            throws IOException {
        MigratableNetwork network;
        if (incoming) {
            UserNetwork bare =
                    new UserNetwork(link.options().withForwards(List.of()), null, endpoints);
            interfaces.add(bare);
            network = MigratableNetwork.incoming(bare, link.options().forwards());
        } else {
            network = new MigratableNetwork(open(link));
        }
        migratable.add(network);
        return network;
    }

    /** Forgets the user-mode interface with this index, which has been unplugged. */
    synchronized void removeUserInterface(int index) {
        interfaces.remove(index);
        migratable.remove(index);
    }

    void removeCard(VirtioNet card) {
        tapCards.remove(card);
    }

    void addTapCard(VirtioNet card) {
        tapCards.add(card);
    }

    /** Returns the user-mode interfaces, in the order of the configuration. */
    public List<MigratableNetwork> userInterfaces() {
        return List.copyOf(migratable);
    }

    /** Tells the switches behind the VM's TAP interfaces that it has migrated here. */
    public void announce() {
        tapCards.forEach(VirtioNet::announce);
    }

    @Override
    public Endpoint standby(EndpointState source) throws IOException {
        return finder.standby(source);
    }

    /** Makes an interface's network; the first that it names gives the guest its address. */
    private UserNetwork open(NetConfig.UserLink link) throws IOException {
        List<Endpoint> joined = new ArrayList<>();
        UserNetwork network = null;
        try {
            for (Membership each : link.networks()) {
                joined.add(finder.join(each));
            }
            Endpoint home = joined.isEmpty() ? null : joined.getFirst();
            List<PortForward> ports = link.options().forwards();
            List<PortForward> own = ownPorts(ports, joined::add);
            if (own.size() == ports.size() && lacksGroup()) {
                joined.add(finder.joinPorts());
            }
            network =
                    new UserNetwork(
                            own.size() == ports.size()
                                    ? link.options()
                                    : link.options().withForwards(own),
                            home,
                            endpoints);
            joined.stream().skip(home == null ? 0 : 1).forEach(network::connect);
            interfaces.add(network);
            return network;
        } finally {
            if (network == null) {
                joined.forEach(Endpoint::close);
            }
        }
    }

    /** Whether the VM has yet to join the network that carries its group's clients. */
    private boolean lacksGroup() {
        return find(PortNetwork.NAME) == null && finder.isBalanced();
    }

    /**
     * Returns the ports that this process must bind itself. If a cluster publishes the others, the
     * VM joins the network that carries them, unless it is in it already.
     *
     * @param joined receives that endpoint, to connect it to the interface
     */
    @Override
    public List<PortForward> ownPorts(List<PortForward> ports, Consumer<Endpoint> joined)
            throws IOException {
        List<PublishedPort> published = ports.isEmpty() ? List.of() : finder.clusterPorts();
        if (published.isEmpty()) {
            return ports;
        }
        List<PortForward> own = new ArrayList<>(ports);
        if (own.removeIf(
                        port ->
                                published.stream()
                                        .anyMatch(each ->
                                                each.serves(
                                                        port.udp(),
                                                        port.host().getPort(),
                                                        port.guestPort())))
                && find(PortNetwork.NAME) == null) {
            joined.accept(finder.joinPorts());
        }
        return own;
    }

    /** The ports that a cluster publishes for the VM. */
    public List<PublishedPort> clusterPorts() {
        if (clusterPorts.isEmpty() && find(PortNetwork.NAME) != null) {
            clusterPorts = finder.clusterPorts();
        }
        return clusterPorts;
    }

    /** Returns the interface by which the guest is in a network, or null. */
    public synchronized @Nullable UserNetwork interfaceOf(String network) {
        Endpoint endpoint = find(network);
        for (UserNetwork each : interfaces) {
            if (endpoint != null && each.networks().contains(endpoint)) {
                return each;
            }
        }
        return null;
    }

    /** Returns the networks of the user-mode interfaces. */
    public synchronized List<UserNetwork> interfaces() {
        return List.copyOf(interfaces);
    }

    /** Those that it is in now. */
    public List<Endpoint> all() {
        return endpoints.all();
    }

    /**
     * Assigns a generic, unclaimed VM to a client and joins it to these networks. If there are any,
     * the guest must request its address again.
     *
     * @param other finds these networks, and those that the VM joins later
     * @return the guest's address in the first; null if there is none
     * @throws VmException if the VM cannot join them
     */
    public synchronized @Nullable Integer join(NetworkFinder other, List<Membership> wanted) {
        Integer address = null;
        finder = other;
        try {
            if (!wanted.isEmpty()) {
                Endpoint first = finder.join(wanted.getFirst());
                address = first.self().address();
                interfaces.getFirst().join(first);
            }
            if (!interfaces.isEmpty() && lacksGroup()) {
                interfaces.getFirst().connect(finder.joinPorts());
            }
        } catch (IOException e) {
            throw NetworkDevices.failed(e);
        }
        wanted.stream().skip(1).forEach(this::connect);
        return address;
    }

    /**
     * Brings the running VM into another one. The guest notices nothing: it reaches the others, and
     * they reach it, through the gateway of its first interface.
     *
     * @throws VmException if it is there already, or has no interface for it
     */
    public synchronized Endpoint connect(Membership wanted) {
        if (interfaces.isEmpty()) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "the VM has no user-mode network interface; start it with '--network %s'."
                            .formatted(wanted.network()));
        }
        if (find(wanted.network()) != null) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "the VM is already connected to network '%s'.".formatted(wanted.network()));
        }
        try {
            Endpoint endpoint = finder.join(wanted);
            interfaces.getFirst().connect(endpoint);
            return endpoint;
        } catch (IOException e) {
            throw new VmException(VmException.Code.HOST, e.getMessage() + ".", e);
        }
    }

    /**
     * Forwards more host ports to the running VM, through its first user-mode interface.
     *
     * @throws VmException if there is none, or a port is unavailable
     */
    public synchronized void forward(List<PortForward> ports) {
        if (interfaces.isEmpty()) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "the VM has no user-mode network interface to publish ports on; add --net"
                            + " user.");
        }
        try {
            UserNetwork first = interfaces.getFirst();
            first.forward(ownPorts(ports, first::connect));
            clusterPorts = List.of();
        } catch (IOException e) {
            throw NetworkDevices.failed(e);
        }
    }

    /** Closes published ports; a host port of 0 stands for any. */
    public synchronized void closeForwards(List<PortForward> ports) {
        interfaces.forEach(each -> each.closeForwards(ports));
        clusterPorts = List.of();
        // The cluster deletes that network with its last port, so a later port must join anew.
        if (find(PortNetwork.NAME) instanceof Endpoint endpoint
                && finder.clusterPorts().isEmpty()
                && !finder.isBalanced()) {
            leave(endpoint);
        }
    }

    /**
     * Takes the running VM out of one.
     *
     * @throws VmException if it is not there
     */
    public synchronized void disconnect(String name) {
        Endpoint endpoint = name.equals(PortNetwork.NAME) ? null : find(name);
        if (endpoint == null) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "the VM is not connected to network '%s'.".formatted(name));
        }
        leave(endpoint);
    }

    private void leave(Endpoint endpoint) {
        for (UserNetwork each : interfaces) {
            if (each.networks().contains(endpoint)) {
                each.disconnect(endpoint);
            }
        }
    }

    /** Replaces one of the names by which other members find the running VM. */
    public synchronized void rename(String before, String name) {
        endpoints.all().forEach(each -> each.rename(before, name));
    }

    /**
     * Forwards ports of the guest's gateways to the host, replacing the previous set.
     *
     * @param ports maps each to a port on the host's loopback address
     */
    public synchronized void hostPorts(Map<Integer, Integer> ports) {
        interfaces.forEach(each -> each.hostPorts(ports));
    }

    private @Nullable Endpoint find(String name) {
        for (Endpoint each : endpoints.all()) {
            if (each.network().name().equals(name)) {
                return each;
            }
        }
        return null;
    }
}
