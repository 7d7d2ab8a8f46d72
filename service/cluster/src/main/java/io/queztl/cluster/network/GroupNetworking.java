package io.queztl.cluster.network;

import static io.queztl.cluster.network.NodeCalls.unchecked;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.NetworkChange.Address;
import io.queztl.cluster.state.Networks;
import io.queztl.devices.net.user.PortForward;
import io.queztl.node.link.LinkProcess;
import io.queztl.store.network.Reservation;
import io.queztl.store.network.Reservation.Port;
import io.queztl.vmm.config.Membership;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Chooses the addresses and published ports of groups, and asks the links about their members. */
public final class GroupNetworking {
    private static final int POLL_MILLIS = 50;

    private final Cluster cluster;
    private final NodeCalls nodes;
    private final LinkProcess link;

    /** Creates the service; it has no state. */
    public GroupNetworking(Cluster cluster) {
        this.cluster = cluster;
        nodes = new NodeCalls(cluster);
        link = new LinkProcess(cluster.home());
    }

    /**
     * Chooses what a new group needs for the ports and networks of a spec. It commits nothing.
     *
     * @param askedOn the node that listens on the ports whose address only one host has
     * @throws CommandException if an address or a port is in use
     */
    public Reservation choose(String groupName, VmSpec spec, String askedOn) {
        List<Address> addresses = new ArrayList<>();
        for (Membership each : spec.networks()) {
            NetworkInfo network = cluster.local().networks().get(each.network());
            if (!network.spansCluster()) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "group '%s' cannot use network '%s', which is local to node '%s'; create a network of the cluster."
                                .formatted(groupName, network.name(), cluster.self()));
            }
            addresses.add(new Address(network.name(), each.address()));
        }
        List<Port> requests =
                PortChoice.requested(spec, cluster.home()).stream()
                        .map(request -> port(request, askedOn))
                        .toList();
        return unchecked(() -> {
            for (int attempt = 1; ; attempt++) {
                ClusterState state = cluster.store().latest();
                List<Port> ports = PortChoice.chosen(requests, state);
                try {
                    Reservation chosen = Networks.forGroup(state, groupName, addresses, ports);
                    nodes.tell(nodes.members(), node -> node.sync(state.index()));
                    nodes.tell(nodes.members(), node -> node.checkGroup(chosen));
                    return chosen;
                } catch (CommandException e) {
                    if (!PortChoice.mayRetry(requests, e, attempt)) {
                        throw e;
                    }
                }
            }
        });
    }

    /** Unlike a VM, a group listens on the loopback address of every node. */
    private static Port port(PortForward request, String askedOn) {
        Port port = Port.of(request, askedOn);
        return request.host().getAddress().isLoopbackAddress()
                ? new Port(null, port.address(), port.port(), port.guestPort(), port.udp())
                : port;
    }

    /** Returns once the link of each node that answers follows this node's state. */
    public void sync() {
        long index = cluster.store().current().index();
        unchecked(() -> {
            nodes.tell(nodes.members(), node -> node.sync(index));
            return true;
        });
    }

    /** Whether a member is draining, and no link that runs has a connection to it. */
    public boolean isDrained(String vmId) {
        return unchecked(() -> link.isDrained(vmId));
    }

    /** Waits until a member {@link #isDrained}; returns false if the time has run out. */
    public boolean awaitDrained(String vmId, Duration limit) throws InterruptedException {
        long start = System.nanoTime();
        while (!isDrained(vmId)) {
            if (System.nanoTime() - start >= limit.toNanos()) {
                return false;
            }
            Thread.sleep(POLL_MILLIS);
        }
        return true;
    }
}
