package io.queztl.node.link;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.tls.Identity;
import io.queztl.devices.net.NamedNetwork;
import io.queztl.devices.net.Uplink;
import io.queztl.devices.net.user.PortForward;
import io.queztl.store.network.NetworkFolders;
import io.queztl.store.network.NetworkPlan;
import io.queztl.store.network.Reservation;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A node's end of the cluster's networks: an {@link Uplink} in each network and in the port network
 * of each VM with published ports, and the connections to the other nodes that they share. One
 * thread calls {@link #apply}, {@link #maintain} and {@link #close}.
 */
final class Link implements AutoCloseable {
    /** How long VMs and nodes get to send their claims, before older claims are dropped. */
    private static final double SETTLE_NANOS = 5e9;

    private static final long REOPEN_NANOS = 1_000_000_000L;

    /** The hexadecimal digits of a network's or VM's id that are its key in frames. */
    private static final int KEY_DIGITS = 16;

    /**
     * @param ports those that this node binds; null for a named network
     */
    private record Wanted(NamedNetwork network, @Nullable List<PortForward> ports) {}

    private record Open(NamedNetwork network, Uplink uplink, @Nullable VmPorts ports, long since) {}

    private final NetworkFolders folders;
    private final ProblemLog problems;
    private final NodeConnections nodes;
    private final Map<Long, Open> open = new ConcurrentHashMap<>();
    private Map<Long, Wanted> wanted = Map.of();
    private int slot;
    private double timeScale = 1;
    private long lastOpened;

    Link(Identity key, NetworkFolders folders, Consumer<String> log) {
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
        NetworkPlan.Node self = plan.nodes().get(plan.self());
        Integer own = plan.slot();
        if (self != null && own != null) {
            slot = own;
            plan.vms()
                    .forEach((id, vm) -> {
                        if (!vm.ports().isEmpty()) {
                            all.put(
                                    key(id),
                                    new Wanted(
                                            folders.ports(id),
                                            bound(vm, plan.self(), self.address())));
                        }
                    });
        }
        wanted = all;
        Map.copyOf(open)
                .forEach((key, each) -> {
                    if (!all.containsKey(key)) {
                        open.remove(key);
                        close(each);
                        CacheFolder.delete(each.network.folder());
                    }
                });
        openMissing();
        open.forEach((key, each) -> {
            Wanted now = all.get(key);
            if (each.ports != null && now != null && now.ports != null) {
                each.ports.follow(now.ports);
            }
        });
        nodes.apply(plan);
    }

    private static List<PortForward> bound(Reservation vm, String self, NodeAddress address) {
        return vm.ports().stream()
                .filter(port -> port.isOn(self))
                .map(port -> port.boundBy(address))
                .toList();
    }

    private static long key(String id) {
        return Long.parseUnsignedLong(id.substring(0, KEY_DIGITS), 16);
    }

    /** Does what is due; to be called several times a second. */
    void maintain() {
        long now = System.nanoTime();
        if (open.size() < wanted.size() && now - lastOpened > REOPEN_NANOS) {
            openMissing();
        }
        for (Open each : open.values()) {
            if (each.ports != null) {
                each.ports.bindMissing();
            }
            if ((double) (now - each.since) > SETTLE_NANOS * timeScale) {
                each.uplink.complete();
            }
        }
        nodes.listen();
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
    }

    private void open(long key, Wanted each) throws IOException {
        Uplink uplink = new Uplink(each.network, nodes.of(key));
        VmPorts ports = null;
        if (each.ports != null) {
            try {
                ports = new VmPorts(uplink, slot, problems);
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
