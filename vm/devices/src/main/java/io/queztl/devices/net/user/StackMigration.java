package io.queztl.devices.net.user;

import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.PublishedPort;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The operations that a live migration needs of a {@link UserNetwork}. Any thread may call. */
public final class StackMigration {
    /** In place of a sequence number: the flow is UDP, or the guest expects no segment yet. */
    public static final long NO_SEQUENCE = -1;

    /** The parts of the stack. */
    record Parts(
            NetworkAddresses addresses,
            AccessPolicy policy,
            Destinations destinations,
            FrameWriter writer,
            Neighbours neighbours,
            DhcpServer dhcp,
            DnsForwarder dns,
            Icmp icmp,
            TcpTable tcp,
            UdpTable udp,
            Forwards forwards,
            NamedNetworks networks) {}

    private final HostLoop loop;
    private final Parts stack;

    StackMigration(HostLoop loop, Parts stack) {
        this.loop = loop;
        this.stack = stack;
    }

    private <T> T locked(Supplier<T> task) {
        loop.lock.lock();
        try {
            return task.get();
        } finally {
            loop.lock.unlock();
        }
    }

    private void change(Runnable task) {
        loop.lock.lock();
        try {
            task.run();
        } finally {
            loop.lock.unlock();
        }
        loop.wake();
    }

    // ---- at the source

    /** Returns the guest's addresses and what it may reach. */
    public GuestAddressing addressing() {
        NetworkAddresses addresses = stack.addresses;
        return locked(() ->
                new GuestAddressing(
                        addresses.subnet().toString(),
                        addresses.gateway().v4(),
                        addresses.dns().v4(),
                        addresses.assigned().v4(),
                        addresses.guest().v4(),
                        stack.policy.restricted(),
                        stack.policy.denied(),
                        stack.neighbours.advertising(),
                        stack.policy.hostPorts()));
    }

    /** Whether the guest has its address from this endpoint's network. */
    public boolean isHome(Endpoint endpoint) {
        return stack.networks.isHome(endpoint);
    }

    /** Returns the snapshot state without the connections, which a migration does not reset. */
    public UserNetworkState lease() {
        return locked(() ->
                new UserNetworkState(
                        stack.neighbours.guestMac(),
                        stack.dhcp.leasedTo(),
                        0,
                        stack.destinations.state(),
                        List.of()));
    }

    /**
     * Lists the flows, and from that moment reports each change.
     *
     * @param observer null for no more reports
     * @return for each flow the unsigned sequence number that the guest expects next, or {@link
     *     #NO_SEQUENCE}
     */
    public Map<FlowKey, Long> observe(@Nullable FlowObserver observer) {
        return locked(() -> {
            Map<FlowKey, Long> flows = new HashMap<>();
            stack.tcp.observe(observer, flows);
            stack.udp.observe(observer, flows);
            return flows;
        });
    }

    /** Lets a target on this host bind the published ports too, or withdraws that. */
    public void sharePorts(boolean shared) {
        change(() -> stack.forwards.share(shared));
    }

    /** Stops the router advertisements, which the guest now receives from its new process. */
    public void stopAdvertising() {
        change(() -> stack.neighbours.advertising(false));
    }

    /** Directs new clients of the published ports to the target, if it shares the ports. */
    public void redirectClients() {
        change(stack.forwards::redirect);
    }

    /**
     * Accepts the clients that wait, and closes the published ports.
     *
     * @param keepUdpClients continues the flows of known UDP clients, which keeps the port in use
     *     for programs that do not share it
     */
    public void closePorts(boolean keepUdpClients) {
        change(() -> stack.forwards.close(keepUdpClients));
    }

    /** Closes the published ports, and resets all flows. Named networks are not affected. */
    public void abort() {
        change(() -> {
            stack.forwards.close(false);
            stack.tcp.close();
            stack.udp.close();
            stack.dns.close();
        });
    }

    /** Returns the number of TCP connections and UDP flows. */
    public int flows() {
        return locked(() -> stack.tcp.size() + stack.udp.size());
    }

    /** Whether it has no flow, awaits no reply, and has nothing to deliver to the guest. */
    public boolean idle() {
        return locked(() ->
                stack.tcp.idle()
                        && stack.udp.size() + stack.dns.size() + stack.icmp.pending() == 0
                        && !stack.writer.hasQueued());
    }

    // ---- at the target

    /**
     * Takes over the source's addresses; the limits of this network's own options remain.
     *
     * @param sameHost the ports of the host's loopback address lead to the same programs
     */
    public void adopt(GuestAddressing source, boolean sameHost) {
        change(() -> {
            stack.addresses.become(NetworkAddresses.of(source));
            stack.networks.moved();
            stack.policy.restrict(source.restricted(), source.denied());
            stack.policy.hostPorts(sameHost ? source.hostPorts() : Map.of());
        });
    }

    /**
     * Takes over a state from {@link #lease}. It has no effect outside this stack.
     *
     * @throws IllegalArgumentException if the state is invalid
     */
    public void adoptLease(UserNetworkState state) {
        change(() -> {
            stack.neighbours.guestMac(state.guestMac());
            stack.dhcp.leasedTo(state.leasedTo());
            stack.destinations.restore(Objects.requireNonNull(state.names()));
        });
    }

    /** Adds an endpoint, which is closed with the network, without changing any address. */
    public void attach(Endpoint endpoint, boolean home) {
        change(() -> {
            if (home) {
                stack.networks.addHome(endpoint);
            } else {
                stack.networks.add(endpoint);
            }
        });
    }

    /** Continues the router advertisements of the source. */
    public void startAdvertising() {
        change(() -> stack.neighbours.advertising(true));
    }

    /** Keeps new clients of the published ports from getting the ports of these flows. */
    public void avoid(Predicate<FlowKey> anchored) {
        change(() -> {
            stack.tcp.avoid(anchored);
            stack.udp.avoid(anchored);
        });
    }

    /**
     * Checks that a port can be published.
     *
     * @throws IOException with an error message if it cannot
     */
    public static void checkPort(PortForward port) throws IOException {
        Forwards.check(port);
    }

    /**
     * Publishes a port.
     *
     * @param shared an earlier process of this VM may still have it
     * @throws IOException with an error message if it is unavailable
     */
    public PublishedPort publish(PortForward port, boolean shared) throws IOException {
        loop.lock.lock();
        try {
            return stack.forwards.open(port, shared, stack.udp, stack.neighbours);
        } finally {
            loop.lock.unlock();
        }
    }

    /** Sends the guest a reset for each of these connections, whose anchor has ended. */
    public void reset(List<UserConnectionState> connections) {
        change(() -> stack.tcp.lose(connections));
    }
}
