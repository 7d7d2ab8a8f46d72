package io.queztl.devices.net.user;

import io.queztl.devices.net.Endpoints;
import io.queztl.devices.net.NetworkBackend;
import io.queztl.devices.net.NetworkBackend.Offloads;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;

/**
 * The published ports of a guest that runs in another process, possibly on another node. It ends
 * the clients' TCP and UDP as {@link UserNetwork} does, and exchanges IP packets with the guest, so
 * its connections do not depend on where the guest is. All clients appear to come from the
 * gateway's address, and the guest can only reply. Any thread may call.
 */
public final class PortGateway implements AutoCloseable {
    private static final int MTU = 1500;

    /** The guest's process puts in the real one. */
    private static final long GUEST_MAC = 0x0200_0000_0001L;

    private static final long RETRY_NANOS = 5_000_000;
    private static final long WATCH_NANOS = 500_000_000;

    private final HostLoop loop;
    private final FrameWriter writer = new FrameWriter(NetworkAddresses.GATEWAY_MAC, MTU);
    private final TcpTable tcp;
    private final UdpTable udp;
    private final Forwards forwards;
    private final Reassembler reassembler;
    private final BooleanSupplier stopped;
    private final GuestPacket packet = new GuestPacket();

    /** Replies that came while a packet was being sent, when the stack cannot take them. */
    private final Queue<ByteBuffer> early = new ArrayDeque<>();

    private boolean closed;

    /**
     * Starts a gateway without ports.
     *
     * @param address the gateway's IPv4 address
     * @param guest the guest's
     * @param toGuest sends a packet without blocking; returns false if it must be offered again
     * @param stopped whether the guest is not running, so that its clients are reset
     */
    public PortGateway(
            int address, int guest, Predicate<ByteBuffer> toGuest, BooleanSupplier stopped)
            throws IOException {
        this.stopped = stopped;
        loop = new HostLoop(this::work);
        // With every client on the guest's link, each is seen as the gateway.
        NetworkAddresses addresses =
                NetworkAddresses.of(
                        new GuestAddressing(
                                "0.0.0.0/0",
                                address,
                                address,
                                guest,
                                guest,
                                true,
                                List.of(),
                                false,
                                Map.of()));
        AccessPolicy policy =
                new AccessPolicy(
                        UserNetworkOptions.parse("user,restrict", List.of()),
                        addresses,
                        new Endpoints(),
                        new Destinations(List.of(), List::of));
        UserNetworkLimits limits = UserNetworkLimits.DEFAULT;
        Icmp icmp = new Icmp(loop, writer, addresses, policy, Runnable::run, 0);
        tcp = new TcpTable(loop, writer, flow -> null, icmp, any -> GUEST_MAC, limits, MTU);
        udp =
                new UdpTable(
                        loop, writer, policy, icmp, any -> addresses.gateway(), limits.udpFlows());
        forwards = new Forwards(loop, addresses, tcp, _ -> {});
        reassembler = new Reassembler(loop);
        writer.offloads(Offloads.ALL);
        writer.receiver(
                new NetworkBackend.Receiver() {
                    @Override
                    public boolean deliver(ByteBuffer data) {
                        return toGuest.test(data) || stopped.getAsBoolean();
                    }

                    @Override
                    public void linkChanged() {}
                });
        loop.start();
    }

    /**
     * Listens on one more port.
     *
     * @throws IOException with an error message if it is unavailable
     */
    public void publish(PortForward port) throws IOException {
        loop.lock.lock();
        try {
            forwards.open(List.of(port), udp, any -> GUEST_MAC);
        } finally {
            loop.lock.unlock();
        }
    }

    /**
     * Checks that a port can be published now.
     *
     * @throws IOException with an error message if it is unavailable
     */
    public static void check(PortForward port) throws IOException {
        Forwards.check(port);
    }

    /** Takes an IPv4 packet of the guest, which is valid during the call. */
    public void receive(ByteBuffer data) {
        if (loop.lock.isHeldByCurrentThread()) {
            early.add(ByteBuffer.allocate(data.remaining()).put(data.duplicate()).flip());
            loop.wakeAt(loop.now());
            return;
        }
        loop.lock.lock();
        try {
            if (!closed) {
                long now = loop.now();
                writer.cork(true);
                take(packet, data, now);
                writer.cork(false);
                deliver(now);
            }
        } catch (RuntimeException e) {
            writer.cork(false);
            loop.fault(e);
        } finally {
            loop.lock.unlock();
        }
    }

    private void take(GuestPacket p, ByteBuffer data, long now) {
        if (!p.frame(data, NetworkAddresses.GATEWAY_MAC)
                || p.etherType != GuestPacket.IPV4
                || !p.ip()) {
            return;
        }
        if (p.fragment) {
            ByteBuffer whole = reassembler.add(p, now);
            if (whole == null) {
                return;
            }
            p.reassembled(whole);
        }
        if (p.protocol == GuestPacket.TCP) {
            tcp.receive(p, now);
        } else if (p.protocol == GuestPacket.UDP && p.bytes >= FrameWriter.UDP_HEADER) {
            int length = p.u16(4);
            if (length < FrameWriter.UDP_HEADER || length > p.bytes) {
                return;
            }
            p.bytes = length;
            if (p.u16(6) == 0 || p.checksumValid()) {
                Flow flow = new Flow(p.source, p.u16(0), p.destination, p.u16(2));
                udp.send(p, flow, length - FrameWriter.UDP_HEADER, now);
            }
        }
    }

    private void work(long now) {
        if (closed) {
            return;
        }
        if (now >= loop.deadline()) {
            loop.clearDeadline();
            long next = Math.min(tcp.expire(now), udp.expire(now));
            next = Math.min(next, reassembler.expire(now));
            loop.wakeAt(Math.min(next, forwards.resume(now)));
        }
        for (ByteBuffer reply; (reply = early.poll()) != null; ) {
            take(packet, reply, now);
        }
        if (tcp.size() > 0) {
            if (stopped.getAsBoolean()) {
                tcp.close();
            }
            loop.wakeAt(now + WATCH_NANOS);
        }
        deliver(now);
    }

    private void deliver(long now) {
        writer.retry();
        tcp.flush(now);
        udp.resume();
        forwards.resume(now);
        if (writer.blocked()) {
            loop.wakeAt(now + RETRY_NANOS);
        }
    }

    /** Closes the ports, and resets each connection after the data that it has acknowledged. */
    @Override
    public void close() {
        loop.lock.lock();
        try {
            closed = true;
            tcp.close();
            udp.close();
        } finally {
            loop.lock.unlock();
        }
        loop.close(tcp.closing::expire);
    }
}
