package io.queztl.devices.net;

import io.queztl.devices.net.Notice.Kind;
import io.queztl.devices.net.Roster.Claim;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The link's port in one network: a peer of each VM of this node, to which it represents the
 * members on the other nodes, and the other way round.
 *
 * <p>Routes follow the claims that the VMs' processes send, so they change with a migration at
 * once, and without any daemon. Claims are never passed on to a third node. A packet is accepted
 * only from a holder that claims its source ({@link MeshPackets#maySend}).
 *
 * <p>Threads: the mesh's, one for each node, and the gateway's. Claims change under this object's
 * lock; packets take none, and no call blocks.
 */
public final class Uplink implements AutoCloseable {
    /** The most bytes of a packet or notice. */
    public static final int MAX_BYTES = NetworkBackend.MAX_PACKET_BYTES;

    /** The name of its socket in a network's folder. */
    static final String PORT = "link";

    /** What may wait for one VM. */
    private static final int VM_BYTES = 8 << 20;

    /** The connections to the links of the other nodes. Packets are valid during a call only. */
    public interface Nodes {
        /**
         * Queues a packet for a node.
         *
         * @param urgent it must not be dropped while the connection lasts
         * @return false if it was dropped
         */
        boolean send(String node, ByteBuffer packet, boolean urgent);

        /** Queues a packet for all nodes. */
        void broadcast(ByteBuffer packet, boolean urgent);
    }

    private sealed interface Holder {}

    private record Vm(PortMesh.Peer peer) implements Holder {}

    private record Node(String name) implements Holder {}

    private record Gateway(Consumer<ByteBuffer> receiver) implements Holder {}

    private static final Predicate<Holder> NO_VM = holder -> !(holder instanceof Vm);
    private static final Predicate<Holder> NO_NODE = holder -> !(holder instanceof Node);
    private static final Predicate<Holder> GATEWAY = holder -> holder instanceof Gateway;

    private final NamedNetwork network;
    private final Nodes nodes;
    private final Roster<Holder> roster;
    private final PortMesh mesh;
    private final List<PortMesh.Peer> vms = new CopyOnWriteArrayList<>();

    /** The addresses that each node claimed before it reconnected, and has not confirmed. */
    private final Map<String, Set<Integer>> unconfirmed = new HashMap<>();

    /** The other nodes on which each address has been present, since it was last vacant. */
    private final Map<Integer, Set<String>> formerNodes = new ConcurrentHashMap<>();

    private volatile long changed = System.nanoTime();
    private boolean complete;

    /**
     * Joins a network on this node; {@link #start} follows.
     *
     * @throws IOException if its folder is unusable, or has a link already
     */
    public Uplink(NamedNetwork network, Nodes nodes) throws IOException {
        this.network = network;
        this.nodes = nodes;
        roster = new Roster<>(network);
        SwitchFolder folder = SwitchFolder.open(network.folder());
        SwitchFolder.Port port = folder.join(PortMesh.MAX_PEERS + 1, taken -> PORT);
        mesh = new PortMesh(folder, port, Endpoint.HELLO, "queztl-uplink", new Vms());
    }

    /**
     * Begins to serve the VMs, and exchanges claims with the connected nodes. What they sent before
     * was dropped, and so may have been what this one sent them.
     */
    public synchronized void start() {
        mesh.start();
        nodes.broadcast(new Notice(Kind.LINK, 0).encode(), true);
        introduce(NO_NODE, packet -> nodes.broadcast(packet, true));
    }

    /** Declares that the VMs and nodes have had time to send their claims. */
    public synchronized void complete() {
        if (!complete) {
            complete = true;
            ByteBuffer notice = new Notice(Kind.COMPLETE, 0).encode();
            vms.forEach(vm -> mesh.sendUrgent(vm, notice));
            nodes.broadcast(notice, true);
        }
    }

    // ---- a member inside the link

    /**
     * Adds a member that lives in this process, and sends with {@link #sendFromGateway}. Other
     * links may have one at the same address; this node's VMs then reach this one.
     *
     * @throws IOException if no member can have the address
     */
    public void addGateway(NetworkMember self, Consumer<ByteBuffer> receiver) throws IOException {
        claim(new Gateway(receiver), new Notice(Kind.PRESENT, self));
    }

    /** Removes the member of this process at an address. */
    public synchronized void removeGateway(int address) {
        Claim<Holder> claim = roster.best(address, GATEWAY);
        if (claim != null) {
            withdraw(claim.holder(), address);
        }
    }

    /**
     * Passes a packet that a gateway has received to the nodes on which its sender ran before, if
     * the sender is a VM of this node.
     *
     * @return whether the sender has run on a node other than this one and its present one
     */
    public boolean passToFormerNodes(ByteBuffer packet) {
        int source = MeshPackets.source(packet);
        Set<String> former = formerNodes.getOrDefault(source, Set.of());
        Claim<Holder> sender = roster.best(source);
        if (sender == null || !(sender.holder() instanceof Vm)) {
            return former.size() > 1;
        }
        former.forEach(node -> nodes.send(node, packet, false));
        return !former.isEmpty();
    }

    /** Whether packets for an address can be delivered now. */
    public boolean isReachable(int address) {
        Claim<Holder> best = roster.best(address);
        return best != null && best.isReachable();
    }

    /** Sends an IPv4 packet; returns false if its destination is unreachable or has no room. */
    public boolean sendFromGateway(ByteBuffer packet) {
        return send(roster.best(MeshPackets.destination(packet)), packet);
    }

    /** Whether an address has no claim, and the claims have not changed for some time. */
    public boolean isVacant(int address, long nanos) {
        return roster.best(address) == null && System.nanoTime() - changed > nanos;
    }

    // ---- the other nodes

    /** A connection to a node is established. */
    public void connected(String node) {
        boolean _ = nodes.send(node, new Notice(Kind.LINK, 0).encode(), true);
    }

    /**
     * Takes a packet or notice of a node; a packet that is not allowed is dropped.
     *
     * @throws IOException if it is malformed, and the node is to be disconnected
     */
    public void received(String node, ByteBuffer packet) throws IOException {
        if (packet.remaining() < MeshPackets.NETWORK || packet.remaining() > MAX_BYTES) {
            throw new IOException("a packet of %d bytes".formatted(packet.remaining()));
        }
        Notice notice = notice(packet);
        if (notice == null) {
            route(new Node(node), packet);
        } else {
            noticed(new Node(node), notice);
        }
    }

    private synchronized void noticed(Node node, Notice notice) throws IOException {
        switch (notice.kind()) {
            case LINK -> introduce(NO_NODE, packet -> nodes.send(node.name, packet, true));
            case COMPLETE -> {
                for (int address : unconfirmed.getOrDefault(node.name, Set.of())) {
                    withdraw(node, address);
                }
                unconfirmed.remove(node.name);
            }
            case PRESENT, LEAVING, UNREACHABLE -> {
                Set<Integer> old = unconfirmed.get(node.name);
                if (old != null) {
                    old.remove(notice.member().address());
                }
                claim(node, notice);
            }
            case GONE -> withdraw(node, notice.member().address());
        }
    }

    /** The connection to a node has ended. Its members stay known, as unreachable. */
    public synchronized void disconnected(String node) {
        Set<Integer> addresses = new HashSet<>();
        for (Claim<Holder> claim : roster.heldBy(new Node(node)::equals)) {
            int address = claim.member().address();
            Claim<Holder> other = roster.best(address, holder -> !holder.equals(claim.holder()));
            if (claim.notice().kind() == Kind.LEAVING || other != null && other.isPresent()) {
                withdraw(claim.holder(), address); // the VM is elsewhere
            } else {
                Views before = views(address);
                roster.suspend(claim);
                announce(before);
                addresses.add(address);
            }
        }
        unconfirmed.put(node, addresses);
    }

    /** A node has left the cluster. */
    public synchronized void removed(String node) {
        unconfirmed.remove(node);
        withdrawAll(new Node(node));
    }

    // ---- claims

    /** What the VMs and the nodes know of an address through this link. */
    private record Views(Notice ofVms, Notice ofNodes) {}

    private Views views(int address) {
        return new Views(view(address, NO_VM), view(address, NO_NODE));
    }

    private Notice view(int address, Predicate<Holder> holders) {
        Claim<Holder> best = roster.best(address, holders);
        return best == null ? new Notice(Kind.GONE, address) : best.notice();
    }

    private void announce(Views before) {
        changed = System.nanoTime();
        Views now = views(before.ofVms.member().address());
        if (!now.ofNodes.equals(before.ofNodes)) {
            nodes.broadcast(now.ofNodes.encode(), true);
        }
        if (!now.ofVms.equals(before.ofVms)) {
            ByteBuffer notice = now.ofVms.encode();
            vms.forEach(vm -> mesh.sendUrgent(vm, notice));
        }
    }

    private synchronized void claim(Holder holder, Notice notice) throws IOException {
        Views before = views(notice.member().address());
        roster.put(holder, notice);
        if (holder instanceof Node node && notice.kind() == Kind.PRESENT) {
            formerNodes
                    .computeIfAbsent(notice.member().address(), _ -> new CopyOnWriteArraySet<>())
                    .add(node.name);
        }
        announce(before);
    }

    private void withdraw(Holder holder, int address) {
        Views before = views(address);
        changed = System.nanoTime();
        roster.remove(holder, address);
        if (roster.best(address) == null) {
            formerNodes.remove(address);
        }
        announce(before);
    }

    private void withdrawAll(Holder holder) {
        for (Claim<Holder> claim : roster.heldBy(holder::equals)) {
            withdraw(holder, claim.member().address());
        }
    }

    private void introduce(Predicate<Holder> holders, Consumer<ByteBuffer> to) {
        for (int address : roster.addresses()) {
            Claim<Holder> best = roster.best(address, holders);
            if (best != null) {
                to.accept(best.notice().encode());
            }
        }
        if (complete) {
            to.accept(new Notice(Kind.COMPLETE, 0).encode());
        }
    }

    private static @Nullable Notice notice(ByteBuffer packet) throws IOException {
        try {
            return Notice.of(packet);
        } catch (IllegalArgumentException e) {
            throw new IOException("a malformed notice", e);
        }
    }

    // ---- packets

    private void route(Holder from, ByteBuffer packet) {
        if (!MeshPackets.maySend(from, packet, network, roster)) {
            return;
        }
        int to = MeshPackets.destination(packet);
        if (!network.isGroup(to)) {
            Claim<Holder> own = roster.best(to, GATEWAY);
            Predicate<Holder> others = from instanceof Vm ? NO_VM : NO_NODE;
            boolean _ = send(own == null ? roster.best(to, others) : own, packet);
        } else if (from instanceof Vm) {
            nodes.broadcast(packet, false);
        } else {
            vms.forEach(vm -> send(vm, packet));
        }
    }

    private boolean send(@Nullable Claim<Holder> to, ByteBuffer packet) {
        if (to == null || !to.isReachable()) {
            return false;
        }
        return switch (to.holder()) {
            case Vm vm -> send(vm.peer, packet);
            case Node node -> nodes.send(node.name, packet, false);
            case Gateway gateway -> {
                gateway.receiver.accept(packet);
                yield true;
            }
        };
    }

    private boolean send(PortMesh.Peer vm, ByteBuffer packet) {
        boolean queued = mesh.send(vm, packet, VM_BYTES);
        mesh.flush(vm);
        return queued;
    }

    private final class Vms implements PortMesh.Owner {
        @Override
        public void joined(PortMesh.Peer peer) {
            synchronized (Uplink.this) {
                mesh.sendUrgent(peer, new Notice(Kind.LINK, 0).encode());
                introduce(NO_VM, packet -> mesh.sendUrgent(peer, packet));
                vms.add(peer);
            }
        }

        @Override
        public void received(PortMesh.Peer peer, ByteBuffer packet) throws IOException {
            Vm vm = new Vm(peer);
            Notice notice = notice(packet);
            if (notice == null) {
                route(vm, packet);
                return;
            }
            if (notice.kind().compareTo(Kind.UNREACHABLE) > 0) {
                throw new IOException("a VM has sent a notice of a link");
            }
            synchronized (Uplink.this) {
                if (!roster.has(vm, notice.member().address())) {
                    withdrawAll(vm);
                }
                claim(vm, notice);
            }
        }

        @Override
        public void left(PortMesh.Peer peer) {
            synchronized (Uplink.this) {
                vms.remove(peer);
                withdrawAll(new Vm(peer));
            }
        }
    }

    @Override
    public void close() {
        mesh.close();
    }
}
