package io.queztl.devices.net;

import io.queztl.devices.net.NetworkBackend.Offloads;
import io.queztl.devices.net.NetworkBackend.Receiver;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * One VM's attachment to a {@link NamedNetwork}: a unique address, names, and a connection to each
 * other member ({@link PortMesh}). Its listening socket is named after the address and serves as
 * the claim to it, so a process that dies releases the address.
 *
 * <p>Only IPv4 packets cross. The sending and the receiving VM's process both check each packet: it
 * must come from the sender's own address and must not impersonate the DHCP server. Members never
 * see each other's Ethernet addresses.
 *
 * <p>The guest may be using another address, because it was restored from a snapshot or got one on
 * another network; that address is translated.
 */
public final class Endpoint implements AutoCloseable {
    /** "QZNW" and a version. */
    static final long HELLO = 0x515a_4e57_0000_0001L;

    private static final int ETHERNET = NetworkBackend.HEADER_BYTES;
    private static final int NETWORK = ETHERNET + 14;
    private static final int IPV4 = 0x0800;
    private static final int IPV4_HEADER = 20;
    private static final int UDP = 17;
    private static final int DHCP_SERVER = 67;
    private static final int DHCP_CLIENT = 68;
    private static final long ALL_STATIONS = 0xffff_ffff_ffffL;
    private static final long MULTICAST_MAC = 0x0100_5e00_0000L;

    private record Other(PortMesh.Peer peer, NetworkMember member) {}

    private final NamedNetwork network;
    private volatile NetworkMember self;
    private volatile Map<String, String> links = Map.of();
    private final PortMesh mesh;
    private final GuestPort guest = new GuestPort();
    private final OffloadFinisher finisher = new OffloadFinisher();
    private final Connections connections = new Connections();
    private final AtomicLong dropped = new AtomicLong();
    private volatile List<Other> others = List.of();
    private volatile int inside;
    private volatile Offloads guestOffloads = Offloads.NONE;
    private volatile LongSupplier mac = () -> 0;
    private volatile long gatewayMac;

    private Endpoint(
            NamedNetwork network, NetworkMember self, SwitchFolder folder, SwitchFolder.Port port)
            throws IOException {
        this.network = network;
        this.self = self;
        inside = self.address();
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
        try {
            // Reject invalid names before other members learn of them.
            NetworkMember named = new NetworkMember(0, names);
            SwitchFolder folder = SwitchFolder.open(network.folder());
            SwitchFolder.Port port =
                    folder.join(
                            PortMesh.MAX_PEERS,
                            taken ->
                                    wanted == null
                                            ? free(network, taken)
                                            : given(network, wanted, taken));
            int address = Subnet.address(port.name());
            NetworkMember self = new NetworkMember(address, named.names());
            Endpoint endpoint = new Endpoint(network, self, folder, port);
            endpoint.mesh.start();
            return endpoint;
        } catch (IOException | IllegalArgumentException e) {
            throw new IOException(
                    "cannot join network '%s': %s".formatted(network.name(), e.getMessage()), e);
        }
    }

    private static String free(NamedNetwork network, Predicate<String> taken) throws IOException {
        Subnet subnet = network.subnet();
        for (int address = subnet.base() + 1; subnet.hosts(address); address++) {
            String text = Subnet.text(address);
            if (address != network.gateway() && !taken.test(text)) {
                return text;
            }
        }
        throw new IOException("all its addresses are in use");
    }

    private static String given(NamedNetwork network, String wanted, Predicate<String> taken)
            throws IOException {
        int address = Subnet.address(wanted);
        if (!network.subnet().hosts(address) || address == network.gateway()) {
            throw new IOException(
                    "the address %s is not available to VMs in %s"
                            .formatted(wanted, network.subnet()));
        }
        if (taken.test(wanted)) {
            throw new IOException("the address " + wanted + " is in use by another VM");
        }
        return wanted;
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
    public void rename(String before, String name) {
        List<String> names = new ArrayList<>(self.names());
        names.replaceAll(each -> each.equalsIgnoreCase(before) ? name : each);
        self = new NetworkMember(self.address(), names);
        for (Other other : others) {
            boolean _ = mesh.send(other.peer, self.introduction());
        }
        mesh.flush();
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
        String wanted = lower(name);
        String suffix = "." + lower(network.name());
        if (wanted.endsWith(suffix)) {
            wanted = wanted.substring(0, wanted.length() - suffix.length());
        }
        wanted = links.getOrDefault(wanted, wanted);
        List<Integer> found = new ArrayList<>();
        if (self.names().contains(wanted)) {
            found.add(inside);
        }
        for (Other other : others) {
            if (other.member.names().contains(wanted)) {
                found.add(other.member.address());
            }
        }
        return found;
    }

    /**
     * Returns the first name of the member with this address, qualified by the network's name; null
     * if there is no such member.
     */
    public @Nullable String nameOf(int address) {
        NetworkMember member = address == inside ? self : null;
        Other other = find(address);
        if (other != null) {
            member = other.member;
        }
        return member == null || member.names().isEmpty()
                ? null
                : member.names().getFirst() + "." + network.name();
    }

    /** Whether another member has an address. */
    public boolean reaches(int address) {
        return find(address) != null;
    }

    private @Nullable Other find(int address) {
        List<Other> all = others;
        for (int i = 0; i < all.size(); i++) {
            if (all.get(i).member.address() == address) {
                return all.get(i);
            }
        }
        return null;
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
        guest.start(receiver);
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
        guest.ready();
    }

    /** Whether an address is one of several members, or of all. */
    public boolean isGroup(int address) {
        return address >>> 28 == 0xe || address == -1 || address == network.subnet().broadcast();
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
        int at = packet.position() + NETWORK;
        if (!isAllowed(packet, inside)) {
            dropped.incrementAndGet();
            return true;
        }
        if (!connections.send(packet, at)) {
            return false;
        }
        AddressTranslation.replace(packet, at, AddressTranslation.SOURCE, self.address());
        boolean group = isGroup(destination);
        List<Other> all = others;
        for (int i = 0; i < all.size(); i++) {
            Other other = all.get(i);
            if ((group || other.member.address() == destination)
                    && !mesh.send(other.peer, packet)) {
                dropped.incrementAndGet();
            }
        }
        return true;
    }

    /** Sends the packets that were batched. */
    public void flush() {
        mesh.flush();
    }

    /** Whether a packet is whole, from who it should be, and not one that the gateway answers. */
    private static boolean isAllowed(ByteBuffer packet, int source) {
        int at = packet.position() + NETWORK;
        int bytes = packet.limit() - at;
        if (bytes < IPV4_HEADER || packet.getShort(at - 2) != IPV4) {
            return false;
        }
        int header = (packet.get(at) & 15) * 4;
        if (packet.get(at) >>> 4 != 4
                || header < IPV4_HEADER
                || header > bytes
                || packet.getInt(at + AddressTranslation.SOURCE) != source) {
            return false;
        }
        if (packet.get(at + 9) != UDP || (packet.getShort(at + 6) & 0x1fff) != 0) {
            return true;
        }
        int port = header + 4 <= bytes ? packet.getShort(at + header + 2) : 0;
        return port != DHCP_SERVER && port != DHCP_CLIENT;
    }

    // ---- the others

    private final class Others implements PortMesh.Owner {
        @Override
        public void joined(PortMesh.Peer peer) {
            boolean _ = mesh.send(peer, self.introduction());
            mesh.flush(peer);
        }

        @Override
        public void received(PortMesh.Peer peer, ByteBuffer packet) throws IOException {
            try {
                NetworkMember said = NetworkMember.of(packet);
                if (said != null) {
                    introduced(peer, said);
                } else if (!take(peer, packet)) {
                    dropped.incrementAndGet();
                }
            } catch (IllegalArgumentException e) {
                throw new IOException(e);
            }
        }

        @Override
        public void left(PortMesh.Peer peer) {
            others = others.stream().filter(other -> !other.peer.equals(peer)).toList();
        }
    }

    private void introduced(PortMesh.Peer peer, NetworkMember member) throws IOException {
        int address = member.address();
        if (address == self.address()
                || address == network.gateway()
                || !network.subnet().hosts(address)) {
            throw new IOException("the peer claims an address that is not its own");
        }
        // The end of who had it before may not have been noticed yet.
        List<Other> now = new ArrayList<>(others);
        now.removeIf(other -> other.peer.equals(peer) || other.member.address() == address);
        now.add(new Other(peer, member));
        others = List.copyOf(now);
    }

    private boolean take(PortMesh.Peer peer, ByteBuffer packet) {
        int source = 0;
        List<Other> all = others;
        for (int i = 0; i < all.size(); i++) {
            if (all.get(i).peer.equals(peer)) {
                source = all.get(i).member.address();
            }
        }
        if (source == 0 || !isAllowed(packet, source)) {
            return false;
        }
        int at = packet.position() + NETWORK;
        int to = packet.getInt(at + AddressTranslation.DESTINATION);
        long target = mac.getAsLong();
        if (isGroup(to)) {
            target = to >>> 28 == 0xe ? MULTICAST_MAC | to & 0x7f_ffff : ALL_STATIONS;
        } else if (to != self.address() || target == 0 || !connections.receive(packet, at)) {
            return false;
        } else {
            AddressTranslation.replace(packet, at, AddressTranslation.DESTINATION, inside);
        }
        packet.putLong(packet.position() + ETHERNET, target << 16 | gatewayMac >>> 32);
        packet.putInt(packet.position() + ETHERNET + 8, (int) gatewayMac);
        return finisher.finish(packet, guestOffloads, this::deliver);
    }

    private void deliver(ByteBuffer packet) {
        guest.deliver(packet, mesh::flush);
    }

    @Override
    public void close() {
        guest.close();
        mesh.close();
    }
}
