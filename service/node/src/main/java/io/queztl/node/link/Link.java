package io.queztl.node.link;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.base.files.FileTrees;
import io.queztl.base.process.NodeLog;
import io.queztl.base.tls.Identity;
import io.queztl.devices.net.NamedNetwork;
import io.queztl.devices.net.Uplink;
import io.queztl.devices.net.user.PortForward;
import io.queztl.store.network.NetworkFolders;
import io.queztl.store.network.NetworkPlan;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * A node's end of the cluster's networks: an {@link Uplink} in each network and in the port network
 * of each VM with published ports or in a group, a {@link GroupService} for each group, and the
 * connections to the other nodes that they share. One thread calls {@link #apply}, {@link
 * #maintain} and {@link #close}.
 */
final class Link implements AutoCloseable {
    /** How long VMs and nodes get to send their claims, before older claims are dropped. */
    private static final double SETTLE_NANOS = 5e9;

    private static final long REOPEN_NANOS = 1_000_000_000L;

    /** The hexadecimal digits of an id that are its key in frames. */
    private static final int KEY_DIGITS = 16;

    /**
     * @param ports those that this node binds; null for a named network or a group's member
     */
    private record Wanted(NamedNetwork network, @Nullable List<PortForward> ports) {}

    private record Open(
            NamedNetwork network, Uplink uplink, @Nullable HostPorts ports, long since) {}

    private final NetworkFolders folders;
    private final ProblemLog problems;
    private final NodeConnections nodes;
    private final Map<Long, Open> open = new ConcurrentHashMap<>();
    private final Map<Long, GroupService> groups = new ConcurrentHashMap<>();
    private Map<Long, Wanted> planned = Map.of();
    private Map<Long, Wanted> wanted = Map.of();
    private int slot;
    private double timeScale = 1;
    private long lastOpened;

    Link(Identity key, NetworkFolders folders, NodeLog log) {
        this.folders = folders;
        problems = new ProblemLog(log);
        nodes = new NodeConnections(key, new Events(), problems);
    }

    /** Follows a plan. What cannot be opened is logged, and tried again by {@link #maintain}. */
    void apply(NetworkPlan plan) {
        timeScale = plan.timeScale();
        Map<Long, Wanted> all = new HashMap<>();
        for (NetworkInfo network : plan.networks()) {
            if (network.bridge() == null) {
                all.put(key(network.id()), new Wanted(folders.place(network, List.of()), null));
            }
        }
        Integer own = plan.slot();
        if (own != null) {
            slot = own;
            plan.vms()
                    .forEach((id, vm) -> {
                        if (!vm.ports().isEmpty()) {
                            List<PortForward> ports = vm.boundBy(plan.self(), plan.addresses());
                            all.put(key(id), new Wanted(folders.ports(id), ports));
                        }
                    });
        }
        planned = all;
        followGroups(plan, own == null ? Map.of() : plan.groups());
        followWanted();
        nodes.apply(plan);
    }

    private void followGroups(NetworkPlan plan, Map<String, NetworkPlan.Group> all) {
        Set<Long> obsolete = new HashSet<>(groups.keySet());
        all.forEach((id, group) -> {
            obsolete.remove(key(id));
            groups.computeIfAbsent(key(id), key -> new GroupService(slot, nodes.of(key), problems))
                    .follow(plan, group);
        });
        obsolete.forEach(key -> Objects.requireNonNull(groups.remove(key)).close());
    }

    /** Opens the planned networks and those of the groups' members, and closes the others. */
    private void followWanted() {
        Map<Long, Wanted> all = new HashMap<>(planned);
        for (GroupService group : groups.values()) {
            for (long member : group.members.phases().keySet()) {
                all.put(member, new Wanted(folders.ports(digits(member)), null));
            }
        }
        wanted = all;
        Map.copyOf(open)
                .forEach((key, each) -> {
                    Wanted now = all.get(key);
                    if (now == null) {
                        open.remove(key);
                        close(each);
                        FileTrees.deleteQuietly(each.network.folder());
                    } else if (each.ports != null && now.ports != null) {
                        each.ports.follow(now.ports);
                    }
                });
        openMissing();
        bindMissing();
    }

    /** The key in frames of a network's, VM's or group's id. */
    static long key(String id) {
        return Long.parseUnsignedLong(id.substring(0, KEY_DIGITS), 16);
    }

    /** The start of the id that has a key. */
    static String digits(long key) {
        return HexFormat.of().toHexDigits(key);
    }

    /** Does what is due; to be called several times a second. */
    void maintain() {
        long now = System.nanoTime();
        boolean changed = false;
        for (GroupService group : groups.values()) {
            changed |= group.members.adoptLatest();
        }
        if (changed) {
            followWanted();
        } else if (open.size() < wanted.size() && now - lastOpened > REOPEN_NANOS) {
            openMissing();
        }
        bindMissing();
        for (Open each : open.values()) {
            if ((double) (now - each.since) > SETTLE_NANOS * timeScale) {
                each.uplink.complete();
            }
        }
        groups.values().forEach(group -> group.maintain(now));
        nodes.listen();
    }

    /** The {@link #digits} of the groups' draining members to which no link has a connection. */
    List<String> drained() {
        if (groups.isEmpty()) {
            return List.of();
        }
        long now = System.nanoTime();
        return groups.values().stream()
                .flatMap(group -> group.drained(now).stream())
                .map(Link::digits)
                .sorted()
                .toList();
    }

    private void bindMissing() {
        for (Open each : open.values()) {
            if (each.ports != null) {
                each.ports.bindMissing();
            }
        }
    }

    private void openMissing() {
        lastOpened = System.nanoTime();
        wanted.forEach((key, each) -> {
            if (!open.containsKey(key)) {
                String subject = "network " + each.network.folder();
                try {
                    open(key, each);
                    problems.solved(subject);
                } catch (IOException e) {
                    problems.report(
                            subject, "cannot join %s: %s".formatted(subject, e.getMessage()));
                }
            }
        });
        for (GroupService group : groups.values()) {
            group.connect(key -> open.get(key) instanceof Open each ? each.uplink : null);
        }
    }

    private void open(long key, Wanted each) throws IOException {
        Uplink uplink = new Uplink(each.network, nodes.of(key));
        HostPorts ports = null;
        if (each.ports != null) {
            try {
                ports = HostPorts.ofVm(uplink, slot, problems);
            } catch (IOException e) {
                uplink.close();
                throw e;
            }
            ports.follow(each.ports);
        }
        open.put(key, new Open(each.network, uplink, ports, System.nanoTime()));
        uplink.start();
    }

    private static void close(Open each) {
        if (each.ports != null) {
            each.ports.close();
        }
        each.uplink.close();
    }

    @Override
    public void close() {
        nodes.close();
        groups.values().forEach(GroupService::close);
        groups.clear();
        open.values().forEach(Link::close);
        open.clear();
    }

    private final class Events implements NodeConnection.Events {
        @Override
        public void connected(String node) {
            open.values().forEach(each -> each.uplink.connected(node));
        }

        @Override
        public void received(String node, long network, ByteBuffer packet) throws IOException {
            // The other node may have learnt of a network first; its claims are requested later.
            Open each = open.get(network);
            if (each != null) {
                each.uplink.received(node, packet);
            } else if (groups.get(network) instanceof GroupService group
                    && GroupReport.isSupported(packet)) {
                group.members.received(node, GroupReport.decode(packet), System.nanoTime());
            }
        }

        @Override
        public void disconnected(String node) {
            open.values().forEach(each -> each.uplink.disconnected(node));
        }

        @Override
        public void removed(String node) {
            open.values().forEach(each -> each.uplink.removed(node));
        }
    }
}
