package io.queztl.node.link;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.devices.net.NetworkMember;
import io.queztl.devices.net.PortNetwork;
import io.queztl.devices.net.Subnet;
import io.queztl.devices.net.Uplink;
import io.queztl.node.link.balancer.Backend;
import io.queztl.node.link.balancer.Balancer;
import io.queztl.node.link.balancer.Clients;
import io.queztl.node.link.balancer.Route;
import io.queztl.store.network.NetworkPlan;
import io.queztl.store.network.NetworkPlan.Phase;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * One group in a link: its {@link Balancer}, with the published ports and the group's addresses in
 * front of it, and the members' port networks behind it. For the link's main thread.
 */
final class GroupService implements AutoCloseable {
    private static final long REPORT_NANOS = 1_000_000_000L;

    final GroupMembers members = new GroupMembers(System.nanoTime());

    private final Balancer balancer = new Balancer(System::nanoTime);
    private final Uplink.Nodes nodes;
    private final ProblemLog problems;
    private final HostPorts ports;
    private final Clients ofPorts;
    private final int source;
    private final Map<Long, Backend> backends = new HashMap<>();

    /** The group's name and address, by the key of each network. */
    private final Map<Long, NetworkMember> addresses = new HashMap<>();

    private final Map<Long, Front> fronts = new HashMap<>();
    private GroupReport report = new GroupReport(-1, Map.of(), Set.of());
    private long reported;

    GroupService(int slot, Uplink.Nodes nodes, ProblemLog problems) {
        this.nodes = nodes;
        this.problems = problems;
        source = PortNetwork.node(slot);
        ports = new HostPorts(source, this::fromPorts, () -> false, problems);
        ofPorts = ports::receive;
    }

    private boolean fromPorts(ByteBuffer packet) {
        balancer.fromClient(ofPorts, packet);
        return true;
    }

    /** Takes the group's members, ports and addresses from a plan; {@link #connect} follows. */
    void follow(NetworkPlan plan, NetworkPlan.Group group) {
        members.follow(plan, group);
        ports.follow(group.networking().boundBy(plan.self(), plan.addresses()));
        addresses.clear();
        for (NetworkInfo network : plan.networks()) {
            String address = group.networking().addresses().get(network.name());
            if (address != null) {
                addresses.put(
                        Link.key(network.id()),
                        new NetworkMember(Subnet.address(address), List.of(group.name())));
            }
        }
    }

    /**
     * Connects the balancer to the current members and networks.
     *
     * @param uplinks gives the open network of a key, or null
     */
    void connect(LongFunction<@Nullable Uplink> uplinks) {
        Map<Long, Phase> phases = members.phases();
        // New members enter service first, so that no client finds the group empty in between.
        phases.forEach((key, phase) -> {
            Uplink uplink = uplinks.apply(key);
            if (uplink != null && !backends.containsKey(key)) {
                Backend backend = balancer.add(source, new MemberRoute(uplink));
                backends.put(key, backend);
                claim(
                        uplink,
                        new NetworkMember(source, List.of()),
                        packet -> balancer.fromMember(backend, packet));
            }
            if (phase == Phase.SERVING && backends.get(key) instanceof Backend backend) {
                balancer.serve(backend, true);
            }
        });
        Map.copyOf(backends)
                .forEach((key, backend) -> {
                    balancer.serve(backend, phases.get(key) == Phase.SERVING);
                    if (!phases.containsKey(key)) {
                        backends.remove(key);
                        balancer.remove(backend);
                    }
                });
        Map.copyOf(fronts)
                .forEach((key, front) -> {
                    if (!front.self.equals(addresses.get(key))) {
                        fronts.remove(key);
                        front.close();
                    }
                });
        addresses.forEach((key, self) -> {
            Uplink uplink = uplinks.apply(key);
            if (uplink != null && !fronts.containsKey(key)) {
                Front front = new Front(uplink, self);
                fronts.put(key, front);
                claim(uplink, self, packet -> balancer.fromClient(front, packet));
            }
        });
        ports.bindMissing();
    }

    private void claim(Uplink uplink, NetworkMember self, Consumer<ByteBuffer> receiver) {
        try {
            uplink.addGateway(self, receiver);
        } catch (IOException e) {
            String subject = "address " + Subnet.text(self.address());
            problems.report(subject, "cannot claim %s: %s".formatted(subject, e.getMessage()));
        }
    }

    /** Does what is due, and reports to the other links. */
    void maintain(long now) {
        ports.bindMissing();
        balancer.maintain();
        Set<Long> drained = new HashSet<>();
        members.phases()
                .forEach((key, phase) -> {
                    Backend backend = backends.get(key);
                    if (phase == Phase.DRAINING
                            && (backend == null || balancer.connections(backend) == 0)) {
                        drained.add(key);
                    }
                });
        GroupReport next = members.report(drained);
        if (!next.equals(report) || now - reported > REPORT_NANOS) {
            report = next;
            reported = now;
            nodes.broadcast(next.encode(), true);
        }
    }

    /** The keys of the draining members to which no link has a connection. */
    List<Long> drained(long now) {
        return report.drained().stream()
                .filter(member -> members.isDrainedElsewhere(member, now))
                .toList();
    }

    @Override
    public void close() {
        ports.close();
        backends.values().forEach(balancer::remove);
        fronts.values().forEach(Front::close);
    }

    private record MemberRoute(Uplink uplink) implements Route {
        @Override
        public void send(ByteBuffer packet) {
            boolean _ = uplink.sendFromGateway(packet);
        }

        @Override
        public boolean isReachable() {
            return uplink.isReachable(PortNetwork.VM);
        }

        @Override
        public boolean isGone() {
            return uplink.isVacant(PortNetwork.VM, HostPorts.STOPPED_NANOS);
        }
    }

    /** The group's address in a network. */
    private record Front(Uplink uplink, NetworkMember self) implements Clients {
        @Override
        public void send(ByteBuffer packet) {
            boolean _ = uplink.sendFromGateway(packet);
        }

        @Override
        public boolean isGone(int client) {
            return uplink.isVacant(client, HostPorts.STOPPED_NANOS);
        }

        @Override
        public boolean redirect(ByteBuffer packet) {
            return uplink.passToFormerNodes(packet);
        }

        void close() {
            uplink.removeGateway(self.address());
        }
    }
}
