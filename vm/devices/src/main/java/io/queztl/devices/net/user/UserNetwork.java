package io.queztl.devices.net.user;

import io.queztl.devices.net.Cidr;
import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.Endpoints;
import io.queztl.devices.net.IpAddress;
import io.queztl.devices.net.NetworkBackend;
import io.queztl.devices.net.PublishedPort;
import io.queztl.machine.state.Snapshottable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A user-mode network for one guest: the guest's connections terminate here and are continued by
 * sockets of this process, so it needs no privileges and no host configuration. It acts as the
 * guest's gateway, DHCP and DNS server, with the addresses of {@link NetworkAddresses}.
 *
 * <p>Threads: {@link #send} processes a packet immediately if no other thread is in the stack, and
 * otherwise queues a copy for {@link #flush}; it never delivers to the guest and never blocks,
 * because its caller holds a queue's lock. {@link #flush} and the thread of {@link HostLoop}
 * deliver. Everything else is guarded by the loop's lock.
 */
public final class UserNetwork implements NetworkBackend, Snapshottable<UserNetworkState> {
    private static final int MAX_INBOUND = 1024;
    private static final int MAX_INBOUND_BYTES = 8 << 20;

    private final UserNetworkOptions options;
    private final NetworkAddresses addresses;
    private final Destinations destinations;
    private final AccessPolicy policy;
    private final HostLoop loop;
    private final HostNames names;
    private final ExecutorService executor;
    private final FrameWriter writer;
    private final Neighbours neighbours;
    private final DhcpServer dhcp;
    private final DnsForwarder dns;
    private final NamedNetworks networks;
    private final Icmp icmp;
    private final TcpTable tcp;
    private final UdpTable udp;
    private final Forwards forwards;
    private final Reassembler reassembler;
    private final GuestPacket packet = new GuestPacket();
    private volatile boolean ready;

    /** It has had room since the last restore: before that it does not run. */
    private volatile boolean present;

    private volatile boolean closed;
    private long received;
    private long malformed;

    // what could not be worked through at once; guarded by itself
    private final ArrayDeque<ByteBuffer> inbound = new ArrayDeque<>();
    private int inboundBytes;
    private long overrun;

    /**
     * Creates the network and listens on its forwarded ports.
     *
     * @throws IOException with an error message if a port is unavailable
     */
    public UserNetwork(UserNetworkOptions options) throws IOException {
        this(options, null, new Endpoints());
    }

    /**
     * Creates the network for a guest in named networks.
     *
     * @param home the endpoint that provides the guest's address, closed with this network; null
     *     for an address in the options' subnet
     * @param everywhere the networks of all the guest's interfaces
     */
    public UserNetwork(UserNetworkOptions options, @Nullable Endpoint home, Endpoints everywhere)
            throws IOException {
        this(
                home == null ? options : options.in(home.network()),
                home,
                everywhere,
                UserNetworkLimits.DEFAULT,
                Path.of("/etc/resolv.conf"),
                Path.of("/etc/hosts"));
    }

    /** Creates the network with other limits and host files. */
    UserNetwork(
            UserNetworkOptions options,
            @Nullable Endpoint home,
            Endpoints everywhere,
            UserNetworkLimits limits,
            Path resolvConf,
            Path hosts)
            throws IOException {
        this.options = options;
        addresses =
                home == null
                        ? NetworkAddresses.of(Cidr.parse(options.subnet()))
                        : NetworkAddresses.of(home.network(), home.self().address());
        loop = new HostLoop(this::work);
        executor =
                Executors.newThreadPerTaskExecutor(
                        Thread.ofVirtual().name("queztl-net-", 0).factory());
        writer = new FrameWriter(NetworkAddresses.GATEWAY_MAC, options.mtu());
        names = new HostNames(resolvConf, hosts, options.resolvers());
        destinations = new Destinations(options.destinations(), names::searchDomains);
        policy = new AccessPolicy(options, addresses, everywhere, destinations);
        neighbours =
                new Neighbours(
                        loop,
                        writer,
                        addresses,
                        policy,
                        this::isAnotherVm,
                        options.ipv6(),
                        options.mtu(),
                        names::searchDomains);
        networks = new NamedNetworks(home, everywhere, addresses, this::guestMac);
        dhcp =
                new DhcpServer(
                        writer, addresses, options.hostname(), options.mtu(), names::searchDomains);
        dns =
                new DnsForwarder(
                        loop,
                        writer,
                        addresses,
                        everywhere,
                        names,
                        destinations,
                        options.hostAccess(),
                        executor,
                        limits.queries());
        icmp = new Icmp(loop, writer, addresses, policy, executor, limits.pings());
        tcp = new TcpTable(loop, writer, this::tcpTarget, icmp, neighbours, limits, options.mtu());
        udp =
                new UdpTable(
                        loop,
                        writer,
                        policy,
                        icmp,
                        client -> Forwards.seenAs(addresses, client),
                        limits.udpFlows());
        forwards = new Forwards(loop, addresses, tcp, everywhere::publish);
        reassembler = new Reassembler(loop);
        boolean done = false;
        try {
            forwards.open(options.forwards(), udp, neighbours);
            done = true;
        } finally {
            if (!done) {
                networks.close();
                loop.abandon();
                executor.shutdownNow();
            }
        }
    }

    /** Where other VMs' packets go; asked for if the guest has said nothing yet. Any thread. */
    private long guestMac() {
        long known = neighbours.guestMac();
        if (known != 0) {
            return known;
        }
        loop.lock.lock();
        try {
            return neighbours.mac(addresses.guest());
        } finally {
            loop.lock.unlock();
        }
    }

    private boolean isAnotherVm(IpAddress address) {
        return networks.reaches(address);
    }

    private @Nullable InetSocketAddress tcpTarget(Flow flow) {
        boolean toDns = addresses.isDns(flow.remote()) && flow.remotePort() == DnsForwarder.PORT;
        return toDns ? dns.resolver() : policy.tcpTarget(flow.remote(), flow.remotePort());
    }

    @Override
    public Offloads offloads() {
        return Offloads.ALL;
    }

    @Override
    public void start(Receiver receiver) {
        loop.lock.lock();
        try {
            writer.receiver(receiver);
            networks.start(receiver);
        } finally {
            loop.lock.unlock();
        }
        loop.start();
    }

    @Override
    public void guestOffloads(Offloads offloads) {
        // The thread that resets the device holds its queues, and a delivery that holds our lock
        // may be waiting for them.
        writer.offloads(offloads);
        networks.guestOffloads(offloads);
    }

    @Override
    public void guestMacChanged(long before, long mac) {
        if (neighbours.guestMac() == before) {
            neighbours.guestMac(mac);
        }
    }

    @Override
    public void send(ByteBuffer data) {
        if (closed || networks.send(data)) {
            return;
        }
        if (!loop.lock.tryLock()) {
            enqueue(data);
            return;
        }
        try {
            writer.cork(true);
            long now = loop.now();
            takeInbound(now);
            take(data, now);
        } finally {
            writer.cork(false);
            loop.lock.unlock();
        }
    }

    /** Takes data and acknowledgements of open TCP connections. */
    @Override
    public boolean sendNow(ByteBuffer data) {
        if (closed || !loop.lock.tryLock()) {
            return false;
        }
        try {
            writer.cork(true);
            boolean taken =
                    !hasInbound()
                            && packet.frame(data, NetworkAddresses.GATEWAY_MAC)
                            && packet.isWholeTcp()
                            && addresses.mayBeGuest(packet.source)
                            && tcp.receiveNow(packet, loop.now());
            received += taken ? 1 : 0;
            return taken;
        } catch (RuntimeException e) {
            loop.fault(e);
            return true;
        } finally {
            writer.cork(false);
            loop.lock.unlock();
        }
    }

    private boolean hasInbound() {
        synchronized (inbound) {
            return !inbound.isEmpty();
        }
    }

    /** The guest has sent what it had to send; whatever is to be said to it is said now. */
    @Override
    public void flush(int queue) {
        networks.flush();
        loop.lock.lock();
        try {
            if (!closed) {
                deliver(loop.now());
            }
        } finally {
            loop.lock.unlock();
        }
    }

    @Override
    public void receiverReady() {
        ready = true;
        present = true;
        loop.wake();
        networks.receiverReady();
    }

    private void enqueue(ByteBuffer data) {
        synchronized (inbound) {
            int bytes = data.remaining();
            if (inbound.size() >= MAX_INBOUND || inboundBytes + bytes > MAX_INBOUND_BYTES) {
                overrun++;
                return;
            }
            inboundBytes += bytes;
            inbound.add(ByteBuffer.allocateDirect(bytes).put(0, data, data.position(), bytes));
        }
    }

    private void takeInbound(long now) {
        while (true) {
            ByteBuffer next;
            synchronized (inbound) {
                next = inbound.poll();
                if (next == null) {
                    return;
                }
                inboundBytes -= next.capacity();
            }
            take(next, now);
        }
    }

    /** The loop's thread is awake. */
    private void work(long now) {
        if (closed) {
            return;
        }
        if (now >= loop.deadline()) {
            loop.clearDeadline();
            long next = tcp.expire(now);
            next = Math.min(next, udp.expire(now));
            next = Math.min(next, dns.expire(now));
            next = Math.min(next, reassembler.expire(now));
            next = Math.min(next, neighbours.expire(now));
            next = Math.min(next, forwards.resume(now));
            loop.wakeAt(next);
        }
        deliver(now);
    }

    private void deliver(long now) {
        takeInbound(now);
        if (!writer.blocked() || ready) {
            ready = false;
            writer.retry();
        }
        if (present) {
            tcp.resetLost();
        }
        tcp.flush(now);
        udp.resume();
        forwards.resume(now);
    }

    // ---- from the guest

    private void take(ByteBuffer data, long now) {
        received++;
        try {
            if (!take(packet, data, now)) {
                malformed++;
            }
        } catch (RuntimeException e) {
            loop.fault(e);
        }
    }

    private boolean take(GuestPacket p, ByteBuffer data, long now) {
        if (!p.frame(data, NetworkAddresses.GATEWAY_MAC)) {
            return false;
        }
        if (p.etherType == GuestPacket.ARP) {
            neighbours.receiveArp(p);
            return true;
        }
        boolean ip = p.etherType == GuestPacket.IPV4 || p.etherType == GuestPacket.IPV6;
        boolean wanted = ip && (options.ipv6() || p.etherType == GuestPacket.IPV4);
        if (!wanted || !p.ip()) {
            return ip && !wanted;
        }
        boolean guest = addresses.mayBeGuest(p.source);
        if (guest) {
            neighbours.seen(p.source, p.sourceMac);
        } else if (!p.source.equals(IpAddress.ANY_V4) && !p.source.equals(IpAddress.ANY_V6)) {
            return false;
        }
        if (p.fragment) {
            ByteBuffer whole = guest ? reassembler.add(p, now) : null;
            if (whole == null) {
                return true;
            }
            p.reassembled(whole);
        }
        return protocol(p, guest, now);
    }

    private boolean protocol(GuestPacket p, boolean guest, long now) {
        switch (p.protocol) {
            case GuestPacket.TCP -> {
                if (guest && !p.toGroup) {
                    tcp.receive(p, now);
                }
            }
            case GuestPacket.UDP -> {
                return udp(p, guest, now);
            }
            case GuestPacket.ICMP -> {
                if (guest && p.source.isV4()) {
                    icmp.receive(p);
                }
            }
            case GuestPacket.ICMP_V6 -> {
                if (p.source.isV4() || !p.checksumValid()) {
                    return false;
                }
                neighbours.receiveIcmpV6(p);
                if (guest) {
                    icmp.receiveV6(p);
                }
            }
            default -> {
                return true;
            }
        }
        return true;
    }

    private boolean udp(GuestPacket p, boolean guest, long now) {
        if (p.bytes < FrameWriter.UDP_HEADER) {
            return false;
        }
        int length = p.u16(4);
        boolean noChecksum = p.u16(6) == 0 && p.source.isV4();
        if (length < FrameWriter.UDP_HEADER || length > p.bytes) {
            return false;
        }
        p.bytes = length;
        if (!noChecksum && !p.checksumValid()) {
            return false;
        }
        int bytes = length - FrameWriter.UDP_HEADER;
        int port = p.u16(2);
        boolean broadcast =
                p.destination.equals(IpAddress.BROADCAST_V4)
                        || p.destination.equals(addresses.gateway());
        if (port == DhcpServer.SERVER_PORT && broadcast) {
            dhcp.receive(p, bytes);
            if (dhcp.leasedTo() == p.sourceMac) {
                neighbours.guestMac(p.sourceMac);
            }
            return true;
        }
        if (!guest || p.toGroup || p.destination.isMulticast()) {
            return true;
        }
        Flow flow = new Flow(p.source, p.u16(0), p.destination, port);
        if (addresses.isDns(p.destination) && port == DnsForwarder.PORT) {
            dns.receive(p, flow, bytes, now);
        } else {
            udp.send(p, flow, bytes, now);
        }
        return true;
    }

    // ---- for the owner

    /** Sets the listener that is notified once for each destination refused to the guest. */
    public void onRefused(Consumer<String> listener) {
        // Who prints may wait, and the stack's lock is held.
        destinations.listener(line -> executor.execute(() -> listener.accept(line)));
    }

    /** Where the forwarded ports listen, in their order; port 0 has become a real one. */
    public List<InetSocketAddress> forwarded() {
        return published().stream().map(PublishedPort::host).toList();
    }

    @Override
    public List<PublishedPort> published() {
        loop.lock.lock();
        try {
            return forwards.published();
        } finally {
            loop.lock.unlock();
        }
    }

    /**
     * Forwards more host ports to the guest, which may be running.
     *
     * @throws IOException with an error message if a port is unavailable
     */
    public void forward(List<PortForward> ports) throws IOException {
        loop.lock.lock();
        try {
            forwards.open(ports, udp, neighbours);
        } finally {
            loop.lock.unlock();
        }
    }

    /** Closes forwarded ports; a host port of 0 stands for any. */
    public void closeForwards(List<PortForward> ports) {
        loop.lock.lock();
        try {
            ports.forEach(forwards::close);
        } finally {
            loop.lock.unlock();
        }
    }

    /** The IPv4 address that the guest has on this interface. */
    public IpAddress guestAddress() {
        loop.lock.lock();
        try {
            return addresses.guest();
        } finally {
            loop.lock.unlock();
        }
    }

    /** The host's search domains, which the guest gets by DHCP. */
    public List<String> searchDomains() {
        loop.lock.lock();
        try {
            return names.searchDomains();
        } finally {
            loop.lock.unlock();
        }
    }

    /** The named networks that the guest is in by this interface. */
    public List<Endpoint> networks() {
        return networks.all();
    }

    /**
     * Brings the guest into another named network. It keeps the address that it has, and the others
     * know it by that of the endpoint, which is closed with this.
     */
    public void connect(Endpoint endpoint) {
        loop.lock.lock();
        try {
            networks.add(endpoint);
        } finally {
            loop.lock.unlock();
        }
    }

    /**
     * Brings a guest that is in no named network into its first one, as if this had been made
     * there: its address is another one, for which it has to ask.
     *
     * @param home closed with this
     */
    public void join(Endpoint home) {
        loop.lock.lock();
        try {
            addresses.become(NetworkAddresses.of(home.network(), home.self().address()));
            policy.follow(options.in(home.network()));
            networks.addHome(home);
        } finally {
            loop.lock.unlock();
        }
    }

    /** Takes the guest out of a named network. */
    public void disconnect(Endpoint endpoint) {
        loop.lock.lock();
        try {
            networks.remove(endpoint);
        } finally {
            loop.lock.unlock();
        }
        endpoint.close();
    }

    /**
     * Forwards gateway ports to the host, replacing the previous set.
     *
     * @param ports maps each to a port on the host's loopback address
     */
    public void hostPorts(Map<Integer, Integer> ports) {
        policy.hostPorts(ports);
    }

    /**
     * Opens the windows of all TCP connections, whatever their peers read. The guest's programs
     * have ended, and what its sockets still hold would be lost with it.
     */
    public void takeRest() {
        loop.lock.lock();
        try {
            tcp.takeRest();
        } finally {
            loop.lock.unlock();
        }
        loop.wake();
    }

    /** Whether the guest has a TCP connection, to the outside or to another VM. */
    public boolean hasConnections() {
        loop.lock.lock();
        try {
            return tcp.size() > 0 || !networks.connections().isEmpty();
        } finally {
            loop.lock.unlock();
        }
    }

    /** Returns the operations for a live migration. */
    public StackMigration migration() {
        return new StackMigration(
                loop,
                new StackMigration.Parts(
                        addresses,
                        policy,
                        destinations,
                        writer,
                        neighbours,
                        dhcp,
                        dns,
                        icmp,
                        tcp,
                        udp,
                        forwards,
                        networks));
    }

    /** Moves the clock forward and does what is then due, for tests. */
    void skip(Duration time) {
        loop.skip(time.toNanos());
    }

    /** What has happened and what there is. */
    public UserNetworkStatistics statistics() {
        long overruns;
        synchronized (inbound) {
            overruns = overrun;
        }
        loop.lock.lock();
        try {
            return new UserNetworkStatistics(
                    received,
                    malformed,
                    overruns,
                    writer.sent(),
                    writer.dropped(),
                    tcp.size(),
                    udp.size(),
                    dns.size(),
                    tcp.pool.used() * ChunkPool.CHUNK,
                    loop.faults());
        } finally {
            loop.lock.unlock();
        }
    }

    /** What a snapshot keeps. */
    @Override
    public UserNetworkState state() {
        loop.lock.lock();
        try {
            long leasedTo = dhcp.leasedTo();
            boolean other = leasedTo != 0 && !networks.all().isEmpty();
            return new UserNetworkState(
                    neighbours.guestMac(),
                    leasedTo,
                    other ? addresses.guest().v4() : 0,
                    destinations.state(),
                    Stream.concat(tcp.state().stream(), networks.connections().stream()).toList());
        } finally {
            loop.lock.unlock();
        }
    }

    /** Restores from a snapshot; earlier connections are reset once the guest is present. */
    @Override
    public void restore(UserNetworkState state) {
        loop.lock.lock();
        try {
            present = false;
            List<UserConnectionState> before = Objects.requireNonNull(state.connections());
            tcp.restore(before);
            networks.restore(before);
            udp.close();
            dns.close();
            reassembler.clear();
            neighbours.guestMac(state.guestMac());
            dhcp.leasedTo(state.leasedTo());
            addresses.guest(state.address());
            networks.moved();
            destinations.restore(Objects.requireNonNull(state.names()));
        } finally {
            loop.lock.unlock();
        }
    }

    /** What was acknowledged to the guest is still delivered: see {@link ClosingSockets}. */
    @Override
    public synchronized void close() {
        if (closed) {
            return;
        }
        closed = true;
        // Without the lock, which those who deliver for them may wait for.
        networks.close();
        loop.lock.lock();
        try {
            writer.receiver(null);
            tcp.orphan();
            udp.close();
            dns.close();
        } finally {
            loop.lock.unlock();
        }
        loop.close(tcp.closing::expire);
        executor.shutdownNow();
    }
}
