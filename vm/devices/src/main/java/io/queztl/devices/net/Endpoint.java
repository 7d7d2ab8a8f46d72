package io.queztl.devices.net;

import io.queztl.devices.net.NetworkBackend.Offloads;
import io.queztl.devices.net.NetworkBackend.Receiver;
import io.queztl.linux.PrivateFolder;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One VM's attachment to a {@link NamedNetwork}: a unique address, names, and a connection to each
 * other member ({@link PortMesh}). Its listening socket is named after the address and serves as
 * the claim to it, so a process that dies releases the address.
 *
 * <p>Only IPv4 packets cross, and others inside them ({@link Tunnel}). The sending and the
 * receiving VM's process both check each packet: it must come from the sender's own address and
 * must not impersonate the DHCP server. Members never see each other's Ethernet addresses.
 *
 * <p>The guest may be using another address, because it was restored from a snapshot or got one on
 * another network; that address is translated.
 *
 * <p>In a migration the target joins as a {@linkplain #standby standby}. The source {@linkplain
 * #hold holds} its packets during the downtime, and {@linkplain #handOver forwards} them once the
 * target has {@linkplain #activate claimed} the address.
 */
public final class Endpoint implements AutoCloseable {
    /** "QZNW" and a version. */
    static final long HELLO = 0x515a_4e57_0000_0001L;

    /** The source of a migration closes when it has forwarded nothing for this long. */
    private static final long QUIET_NANOS = 1_000_000_000L;

    private static final long HAND_OVER_NANOS = 10_000_000_000L;
    private static final long HAND_OVER_STEP_NANOS = 20_000_000L;
    private static final long ALL_STATIONS = 0xffff_ffff_ffffL;
    private static final long MULTICAST_MAC = 0x0100_5e00_0000L;

    private final NamedNetwork network;
    private volatile NetworkMember self;
    private volatile Map<String, String> links = Map.of();
    private final PortMesh mesh;
    private final GuestPort guest = new GuestPort();
    private final OffloadFinisher finisher = new OffloadFinisher();
    private final Connections connections = new Connections();
    private final Tunnel tunnel = new Tunnel();
    private final AtomicLong dropped = new AtomicLong();
    private final HeldPackets held = new HeldPackets(dropped::incrementAndGet);
    private final Roster<PortMesh.Peer> others;
    private final Members members;
    private final CompletableFuture<Boolean> closed = new CompletableFuture<>();

    /** The peers that have been sent this VM's claim; the lock of sending it. */
    private final List<PortMesh.Peer> informed = new ArrayList<>();

    // Fields, because linking a lambda would delay the first packet after a migration.
    private final Consumer<ByteBuffer> toGuest = this::deliver;
    private final Runnable flusher = this::flush;
    private final Runnable socketTaker = this::takeSocket;

    /** Guarded by {@code held}, and created when it is first needed. */
    private @Nullable OffloadFinisher loopFinisher;

    private volatile Notice.Kind presence;
    private volatile boolean forwarding;
    private volatile long lastForwarded;
    private volatile int inside;
    private volatile Offloads guestOffloads = Offloads.NONE;
    private volatile LongSupplier mac = () -> 0;
    private volatile long gatewayMac;

    private Endpoint(
            NamedNetwork network,
            NetworkMember self,
            Notice.Kind presence,
            SwitchFolder folder,
            SwitchFolder.Port port)
            throws IOException {
        this.network = network;
        this.self = self;
        this.presence = presence;
        inside = self.address();
        others = new Roster<>(network);
        members = new Members(others);
        mesh = new PortMesh(folder, port, HELLO, "queztl-network", new Others());
    }

    /**
     * Joins a network.
     *
     * @param wanted an address; null for any that is free
     * @param names by which the others find the VM
     * @throws IOException with an error message for the user
     */
    public static Endpoint join(NamedNetwork network, @Nullable String wanted, List<String> names)
            throws IOException {
        return join(network, wanted, names, address -> true, ExtraAddresses.NONE);
    }

    /** Joins a network in which only some addresses are {@code available} for a free choice. */
    public static Endpoint join(
            NamedNetwork network,
            @Nullable String wanted,
            List<String> names,
            IntPredicate available,
            ExtraAddresses extra)
            throws IOException {
        try {
            // Reject invalid names before other members learn of them.
            NetworkMember _ = new NetworkMember(0, names);
            SwitchFolder folder = SwitchFolder.open(network.folder());
            AddressChoice choice = new AddressChoice(network, wanted, available);
            if (extra.isEmptyIn(network)) {
                return join(folder, choice, names, extra, List.of());
            }
            // No socket claims these addresses, so members choose them one at a time.
            return PrivateFolder.open(network.folder(), "extra-lock")
                    .locked(() ->
                            join(
                                    folder,
                                    choice,
                                    names,
                                    extra,
                                    RollCall.withOtherNodes(network.folder())));
        } catch (IOException | IllegalArgumentException e) {
            throw cannotJoin(network, e);
        }
    }

    private static Endpoint join(
            SwitchFolder folder,
            AddressChoice choice,
            List<String> names,
            ExtraAddresses extra,
            List<NetworkMember> others)
            throws IOException {
        NamedNetwork network = choice.network();
        SwitchFolder.Port port = folder.join(PortMesh.MAX_PEERS, choice);
        NetworkMember self;
        try {
            int address = Subnet.address(port.name());
            self = new NetworkMember(address, names, extra.choose(network, address, others));
        } catch (IOException | IllegalArgumentException e) {
            folder.abandon(port);
            throw e;
        }
        return new Endpoint(network, self, Notice.Kind.PRESENT, folder, port).started();
    }

    /**
     * Joins a network as the target of a migration, which receives nothing until {@link #activate}.
     *
     * @throws IOException with an error message for the user
     */
    public static Endpoint standby(NamedNetwork network, EndpointState source) throws IOException {
        try {
            NetworkMember self = NetworkMember.ofWords(source.address(), source.names());
            if (!network.isMember(self.address())) {
                throw new IOException("the VM's address is not in " + network.subnet());
            }
            SwitchFolder folder = SwitchFolder.open(network.folder());
            String name = "to-" + Integer.toHexString(new SecureRandom().nextInt());
            SwitchFolder.Port port = folder.join(PortMesh.MAX_PEERS, taken -> name);
            Endpoint endpoint = new Endpoint(network, self, Notice.Kind.UNREACHABLE, folder, port);
            endpoint.link(source.links());
            Class<?>[] _ = {
                AddressTranslation.class, InternetChecksum.class, Tunnel.class
            }; // loaded before the downtime
            return endpoint.started();
        } catch (IOException | IllegalArgumentException e) {
            throw cannotJoin(network, e);
        }
    }

    private Endpoint started() {
        mesh.start();
        return this;
    }

    private static IOException cannotJoin(NamedNetwork network, Exception cause) {
        return new IOException(
                "cannot join network '%s': %s".formatted(network.name(), cause.getMessage()),
                cause);
    }

    /** The network. */
    public NamedNetwork network() {
        return network;
    }

    /** What the others know of this VM. */
    public NetworkMember self() {
        return self;
    }

    /** Packets for which a port had no room, or that may not cross. */
    public long dropped() {
        return dropped.get();
    }

    // ---- names

    /** Replaces one of this VM's names and notifies the other members. */
    public synchronized void rename(String before, String name) {
        List<String> names = new ArrayList<>(self.names());
        names.replaceAll(each -> each.equalsIgnoreCase(before) ? name : each);
        self = new NetworkMember(self.address(), names, self.extra(), self.ports());
        announce();
    }

    /** Replaces this VM's published ports and notifies the other members. */
    synchronized void publish(List<Integer> ports) {
        if (!ports.equals(self.ports()) && presence != Notice.Kind.LEAVING) {
            self = new NetworkMember(self.address(), self.names(), self.extra(), ports);
            announce();
        }
    }

    /** Whether a member on this host, this VM included, publishes a port. */
    boolean isPublished(int port) {
        return self.ports().contains(port)
                || others.heldBy(members::isVm).stream()
                        .anyMatch(claim ->
                                claim.isPresent() && claim.member().ports().contains(port));
    }

    private void announce() {
        synchronized (informed) {
            ByteBuffer claim = claim();
            for (PortMesh.Peer peer : informed) {
                mesh.sendUrgent(peer, claim);
            }
        }
    }

    private ByteBuffer claim() {
        Notice.Kind kind = presence;
        return kind == Notice.Kind.PRESENT ? self.introduction() : new Notice(kind, self).encode();
    }

    /** Gives others names by which this VM alone finds them, each with one that they have. */
    public void link(Map<String, String> wanted) {
        Map<String, String> all = new HashMap<>();
        wanted.forEach((name, other) -> all.put(lower(name), lower(other)));
        links = Map.copyOf(all);
    }

    private static String lower(String name) {
        return name.toLowerCase(Locale.ROOT);
    }

    /**
     * The addresses of the members with a name, this VM included, as the guest can use them.
     *
     * @param name also with the network's behind it
     */
    public List<Integer> lookUp(String name) {
        return named(name).stream()
                .map(each -> each.address() == self.address() ? inside : each.address())
                .toList();
    }

    private List<NetworkMember> named(String name) {
        String wanted = lower(name);
        String suffix = "." + lower(network.name());
        if (wanted.endsWith(suffix)) {
            wanted = wanted.substring(0, wanted.length() - suffix.length());
        }
        wanted = links.getOrDefault(wanted, wanted);
        List<NetworkMember> found = new ArrayList<>();
        if (self.names().contains(wanted)) {
            found.add(self);
        }
        for (int address : others.named(wanted)) {
            if (find(address) instanceof Roster.Claim<PortMesh.Peer> other) {
                found.add(other.member());
            }
        }
        return found;
    }

    /** Like {@link #lookUp}, for IPv6; empty if this VM has no such address to send from. */
    public List<IpAddress> lookUpIpv6(String name) {
        List<IpAddress> found = new ArrayList<>();
        if (self.ipv6() != null) {
            for (NetworkMember member : named(name)) {
                if (member.ipv6() instanceof IpAddress address) {
                    found.add(address);
                }
            }
        }
        return found;
    }

    /**
     * Returns the first name of the member with this address, qualified by the network's name; null
     * if there is no such member.
     */
    public @Nullable String nameOf(IpAddress address) {
        NetworkMember member = isOwn(address) ? self : null;
        Roster.Claim<PortMesh.Peer> other = find(address);
        if (other != null) {
            member = other.member();
        }
        return member == null || member.names().isEmpty()
                ? null
                : member.names().getFirst() + "." + network.name();
    }

    /** Whether another member has an address. */
    public boolean reaches(int address) {
        return find(address) != null;
    }

    /** Whether another member has an address of any kind. */
    public boolean reaches(IpAddress address) {
        return find(address) != null;
    }

    private Roster.@Nullable Claim<PortMesh.Peer> find(IpAddress address) {
        return self.has(address) ? null : others.owner(address);
    }

    /** Whether the guest has an address. */
    private boolean isOwn(IpAddress address) {
        return address.isV4() && address.v4() == inside || self.extra().contains(address);
    }

    private Roster.@Nullable Claim<PortMesh.Peer> find(int address) {
        return address == self.address() || !network.isMember(address)
                ? null
                : others.best(address);
    }

    // ---- the guest

    /**
     * Begins delivery to the guest.
     *
     * @param address that the guest believes to have
     * @param guestMac that of its interface; 0 while it is not known
     * @param fromMac by which it knows all others
     */
    public void start(Receiver receiver, int address, LongSupplier guestMac, long fromMac) {
        inside = address;
        mac = guestMac;
        gatewayMac = fromMac;
        held.start(receiver);
        guest.start(held);
    }

    /** The guest believes to have another address now. */
    public void inside(int address) {
        inside = address;
    }

    /** What the guest takes undone. */
    public void guestOffloads(Offloads offloads) {
        guestOffloads = offloads;
    }

    /** The guest has new buffers. */
    public void receiverReady() {
        held.receiverReady();
        guest.ready();
    }

    /** Whether an address is one of several members, or of all. */
    public boolean isGroup(int address) {
        return network.isGroup(address);
    }

    /** What the guest has there, as it sees it. */
    public List<VmConnection> connections() {
        return connections.open();
    }

    /** Records connections that the restored guest considers open but that no longer exist. */
    public void restore(List<VmConnection> before) {
        connections.restore(before);
    }

    /**
     * Takes a packet of the guest.
     *
     * @param packet of IPv4, with its Ethernet header; it may be changed
     * @param destination the address in it: that of another member, or a group's
     * @return false, and it is as it was, if it belongs to a connection that is lost
     */
    public boolean send(ByteBuffer packet, int destination) {
        int at = packet.position() + MeshPackets.NETWORK;
        if (!MeshPackets.isValid(packet)
                || MeshPackets.type(packet) != MeshPackets.IPV4
                || MeshPackets.source(packet) != inside) {
            dropped.incrementAndGet();
            return true;
        }
        if (!connections.send(packet, at, destination)) {
            return false;
        }
        AddressTranslation.replace(packet, at, AddressTranslation.SOURCE, self.address());
        if (isGroup(destination)) {
            // Each peer once; the link copies it for the other nodes.
            for (PortMesh.Peer peer : mesh.peers()) {
                send(peer, packet);
            }
        } else {
            Roster.Claim<PortMesh.Peer> other = find(destination);
            if (other != null && other.isReachable()) {
                send(other.holder(), packet);
            } else {
                dropped.incrementAndGet();
            }
        }
        return true;
    }

    /** Whether this is the VM's address in the network, and the guest has another. */
    public boolean isTranslated(int address) {
        return address == self.address() && address != inside;
    }

    /**
     * Returns a packet that the guest has sent to its {@linkplain #isTranslated translated
     * address}. It comes from that address, so that the answer takes the same way.
     */
    public void loopBack(ByteBuffer packet) {
        if (!MeshPackets.isValid(packet) || MeshPackets.source(packet) != inside) {
            dropped.incrementAndGet();
            return;
        }
        int at = packet.position() + MeshPackets.NETWORK;
        AddressTranslation.replace(packet, at, AddressTranslation.SOURCE, self.address());
        AddressTranslation.replace(packet, at, AddressTranslation.DESTINATION, inside);
        setMacs(packet, mac.getAsLong());
        synchronized (held) {
            if (loopFinisher == null) {
                loopFinisher = new OffloadFinisher();
            }
            // The guest's own thread must not wait for the guest's buffers.
            boolean valid =
                    loopFinisher.finish(
                            packet,
                            guestOffloads,
                            each -> {
                                if (!held.deliver(each)) {
                                    dropped.incrementAndGet();
                                }
                            });
            if (!valid) {
                dropped.incrementAndGet();
            }
        }
    }

    /**
     * Whether a frame of the guest is IPv6, or has a link-local address: see {@link #sendExtra}.
     */
    public static boolean isExtra(ByteBuffer frame) {
        return Tunnel.isNeeded(frame);
    }

    /**
     * Takes a frame of the guest for which {@link #isExtra} holds.
     *
     * @return false, and it is as it was, if it is not for another member of this network, or
     *     belongs to a connection that is lost
     */
    public boolean sendExtra(ByteBuffer frame) {
        Roster.Claim<PortMesh.Peer> other = find(Tunnel.destination(frame));
        if (other == null || Tunnel.isDiscovery(frame)) {
            return false;
        }
        IpAddress source = Tunnel.source(frame);
        if (!Tunnel.isConsistent(frame) || !isOwn(source) || !other.isReachable()) {
            dropped.incrementAndGet();
            return true;
        }
        int at = frame.position() + MeshPackets.NETWORK;
        int to = other.member().address();
        if (!connections.send(frame, at, to)) {
            return false;
        }
        if (!self.has(source)) {
            AddressTranslation.replace(frame, at, AddressTranslation.SOURCE, self.address());
        }
        synchronized (tunnel) {
            if (tunnel.wrap(frame, self.address(), to) instanceof ByteBuffer packet) {
                send(other.holder(), packet);
            } else {
                dropped.incrementAndGet();
            }
        }
        return true;
    }

    private void send(PortMesh.Peer peer, ByteBuffer packet) {
        if (!mesh.send(peer, packet)) {
            dropped.incrementAndGet();
        }
    }

    /** Sends the packets that were batched. */
    public void flush() {
        mesh.flush();
    }

    // ---- migration

    /** What the target of a migration needs to take this endpoint's place. */
    public EndpointState state() {
        NetworkMember now = self;
        return new EndpointState(
                network.name(),
                now.address(),
                now.words(),
                links,
                connections.open(),
                connections.lost());
    }

    /** Queues the packets for the guest from now on. Call it before the devices are quiesced. */
    public void hold() {
        held.hold();
        guest.ready();
    }

    /** Delivers the queued packets: the migration has failed, and the guest runs here again. */
    public void resume() {
        guest.expectResume();
        held.resume();
    }

    /**
     * Gives up the address to the target of a migration. The queued packets and late ones are
     * forwarded to it; then this endpoint closes itself. Returns at once.
     */
    public void handOver() {
        held.hold();
        presence = Notice.Kind.LEAVING;
        announce();
        forwardIfPossible();
        Thread.ofPlatform().daemon().name("queztl-hand-over").start(this::linger);
    }

    private void linger() {
        mesh.unlist();
        long start = System.nanoTime();
        for (long now = start; now - start < HAND_OVER_NANOS; now = System.nanoTime()) {
            if (forwarding && now - lastForwarded > QUIET_NANOS) {
                break;
            }
            LockSupport.parkNanos(HAND_OVER_STEP_NANOS);
        }
        shutDown();
    }

    private void forwardIfPossible() {
        Roster.Claim<PortMesh.Peer> target = others.best(self.address());
        if (presence == Notice.Kind.LEAVING
                && !forwarding
                && target != null
                && target.isPresent()) {
            lastForwarded = System.nanoTime();
            forwarding = true;
            held.forward(this::forward);
        }
    }

    private void forward(ByteBuffer packet) {
        Roster.Claim<PortMesh.Peer> target = others.best(self.address());
        boolean extra = Tunnel.isNeeded(packet);
        if (target == null || !extra && isGroup(MeshPackets.destination(packet))) {
            return;
        }
        if (!extra || !self.has(Tunnel.destination(packet))) {
            AddressTranslation.replace(
                    packet, MeshPackets.NETWORK, AddressTranslation.DESTINATION, self.address());
        }
        if (!extra) {
            forward(target.holder(), packet);
        } else if (find(Tunnel.source(packet)) instanceof Roster.Claim<PortMesh.Peer> from) {
            synchronized (tunnel) {
                if (tunnel.wrap(packet, from.member().address(), self.address())
                        instanceof ByteBuffer wrapped) {
                    forward(target.holder(), wrapped);
                }
            }
        }
    }

    private void forward(PortMesh.Peer target, ByteBuffer packet) {
        MeshPackets.type(packet, MeshPackets.FORWARDED);
        mesh.sendUrgent(target, packet);
        lastForwarded = System.nanoTime();
    }

    /** Waits until this endpoint is closed, which takes at most 10 s after {@link #handOver}. */
    public void awaitClosed() {
        boolean _ = closed.join();
    }

    /** Claims the address of a {@linkplain #standby standby}, just before its guest runs. */
    public void activate(EndpointState source) {
        guest.expectResume();
        connections.adopt(source.open(), source.lost());
        presence = Notice.Kind.PRESENT;
        announce();
        Thread.ofPlatform().daemon().name("queztl-hand-over").start(socketTaker);
    }

    private void takeSocket() {
        try {
            mesh.rename(Subnet.text(self.address()));
        } catch (IOException e) {
            // The endpoint was closed meanwhile, or its folder is gone; its connections stay.
        }
    }

    // ---- the others

    private final class Others implements PortMesh.Owner {

        @Override
        public void joined(PortMesh.Peer peer) {
            synchronized (informed) {
                informed.add(peer);
                mesh.sendUrgent(peer, claim());
            }
        }

        @Override
        public void received(PortMesh.Peer peer, ByteBuffer packet) throws IOException {
            try {
                Notice notice = Notice.of(packet);
                if (notice != null) {
                    members.noticed(peer, notice);
                    forwardIfPossible();
                } else if (!take(peer, packet)) {
                    dropped.incrementAndGet();
                }
            } catch (IllegalArgumentException e) {
                throw new IOException(e);
            }
        }

        @Override
        public void left(PortMesh.Peer peer) {
            synchronized (informed) {
                informed.remove(peer);
            }
            members.left(peer);
        }
    }

    private boolean take(PortMesh.Peer peer, ByteBuffer packet) {
        if (presence == Notice.Kind.UNREACHABLE
                || !MeshPackets.maySend(peer, packet, network, others)) {
            return false;
        }
        int at = packet.position() + MeshPackets.NETWORK;
        int to = MeshPackets.destination(packet);
        long target = mac.getAsLong();
        if (isGroup(to)) {
            target = to >>> 28 == 0xe ? MULTICAST_MAC | to & 0x7f_ffff : ALL_STATIONS;
        } else if (to != self.address() || target == 0) {
            return false;
        } else if (Tunnel.isWrapped(packet)) {
            return takeExtra(packet, target);
        } else if (!connections.receive(packet, at, MeshPackets.source(packet))) {
            return false;
        } else {
            AddressTranslation.replace(packet, at, AddressTranslation.DESTINATION, inside);
        }
        MeshPackets.type(packet, MeshPackets.IPV4);
        return finish(packet, target);
    }

    private boolean takeExtra(ByteBuffer packet, long target) {
        Roster.Claim<PortMesh.Peer> sender = find(MeshPackets.source(packet));
        ByteBuffer frame = Tunnel.unwrap(packet);
        if (frame == null
                || sender == null
                || !sender.equals(find(Tunnel.source(frame)))
                || !self.has(Tunnel.destination(frame))
                || !connections.receive(frame, MeshPackets.NETWORK, sender.member().address())) {
            return false;
        }
        if (!isOwn(Tunnel.destination(frame))) {
            AddressTranslation.replace(
                    frame, MeshPackets.NETWORK, AddressTranslation.DESTINATION, inside);
        }
        return finish(frame, target);
    }

    private void setMacs(ByteBuffer packet, long target) {
        int ethernet = packet.position() + MeshPackets.ETHERNET;
        packet.putLong(ethernet, target << 16 | gatewayMac >>> 32);
        packet.putInt(ethernet + 8, (int) gatewayMac);
    }

    private boolean finish(ByteBuffer packet, long target) {
        setMacs(packet, target);
        return finisher.finish(packet, guestOffloads, toGuest);
    }

    private void deliver(ByteBuffer packet) {
        guest.deliver(packet, flusher);
    }

    /** Leaves the network, unless a {@linkplain #handOver hand-over} is about to do so. */
    @Override
    public void close() {
        if (presence != Notice.Kind.LEAVING) {
            shutDown();
        }
    }

    private void shutDown() {
        guest.close();
        mesh.close();
        closed.complete(true);
    }
}
