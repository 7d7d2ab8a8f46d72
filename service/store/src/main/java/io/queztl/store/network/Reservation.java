package io.queztl.store.network;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.devices.net.PublishedPort;
import io.queztl.devices.net.user.PortForward;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What a cluster has reserved for one VM, wherever it runs, or for a group.
 *
 * @param addresses its IPv4 address in each of the cluster's networks, by the network's name
 * @param ports its published ports
 */
public record Reservation(Map<String, String> addresses, List<Port> ports) {
    /** No addresses and no ports. */
    public static final Reservation NONE = new Reservation(Map.of(), List.of());

    /** Copies the collections. */
    public Reservation {
        addresses = Map.copyOf(addresses);
        ports = List.copyOf(ports);
    }

    /**
     * Returns what a node binds. Where nodes share a host, each binds its own address; the first
     * also binds a loopback address that was requested for all.
     *
     * @param nodes the addresses of all nodes
     */
    public List<PortForward> boundBy(String self, Map<String, NodeAddress> nodes) {
        NodeAddress own = nodes.get(self);
        Set<PortForward> bound = new LinkedHashSet<>();
        for (Port port : ports) {
            if (own == null || !port.isOn(self)) {
                continue;
            }
            bound.add(port.boundBy(own));
            InetSocketAddress requested = port.published().host();
            if (port.node() == null
                    && requested.getAddress().isLoopbackAddress()
                    && self.equals(Collections.min(nodes.keySet()))
                    && nodes.values().stream()
                            .noneMatch(node -> requested.equals(port.boundBy(node).host()))) {
                bound.add(new PortForward(port.udp(), requested, port.guestPort()));
            }
        }
        return List.copyOf(bound);
    }

    /**
     * A published port.
     *
     * @param node the only node that listens; null for all, if the address is a wildcard, or a
     *     group's loopback address
     * @param address an IP address of the host, as a literal
     */
    public record Port(
            @Nullable String node, String address, int port, int guestPort, boolean udp) {
        /** The port that a client of {@code node} has asked for; its number may be 0. */
        public static Port of(PortForward request, String node) {
            InetAddress host = request.host().getAddress();
            return new Port(
                    host.isAnyLocalAddress() ? null : node,
                    host.getHostAddress(),
                    request.host().getPort(),
                    request.guestPort(),
                    request.udp());
        }

        /** Returns a copy with another port of the host. */
        public Port at(int other) {
            return new Port(node, address, other, guestPort, udp);
        }

        /** Whether a node listens on it. */
        public boolean isOn(String name) {
            return node == null || node.equals(name);
        }

        /** Whether some node could not listen on both. */
        public boolean conflictsWith(Port other) {
            return port == other.port
                    && udp == other.udp
                    && (node == null
                            || other.node == null
                            || node.equals(other.node) && address.equals(other.address));
        }

        /** The port as users see it. */
        public PublishedPort published() {
            return new PublishedPort(
                    udp, new InetSocketAddress(InetAddress.ofLiteral(address), port), guestPort);
        }

        /**
         * What a node binds. A node on a loopback address shares its host with the others, so it
         * binds its own address instead of one for all nodes.
         */
        public PortForward boundBy(NodeAddress own) {
            InetAddress host = InetAddress.ofLiteral(address);
            InetAddress shared = node == null ? own.link().getAddress() : null;
            if (shared != null && shared.isLoopbackAddress()) {
                host = shared;
            }
            return new PortForward(udp, new InetSocketAddress(host, port), guestPort);
        }
    }
}
