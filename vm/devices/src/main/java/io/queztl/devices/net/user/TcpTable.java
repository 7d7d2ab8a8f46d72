package io.queztl.devices.net.user;

import io.queztl.devices.net.IpAddress;
import io.queztl.linux.Log;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;
import java.security.SecureRandom;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * All TCP connections of the guest: finds the one of a segment, makes new ones as far as policy and
 * limits allow, and lets those send that have something to send. Guarded by the stack's lock.
 */
final class TcpTable {
    private static final int EPHEMERAL = 49_152;
    private static final int PORT_ATTEMPTS = 32;

    /** A look at the timers visits every connection, so more connections get a coarser clock. */
    private static final long TICK_NANOS_EACH = 10_000;

    final HostLoop loop;
    final FrameWriter writer;
    final ChunkPool pool;
    final ClosingSockets closing;
    final UserNetworkLimits limits;
    final int mtu;

    private final Targets targets;
    private final Icmp icmp;
    private final GuestLookup lookup;
    private final Map<Flow, TcpConnection> connections = new HashMap<>();
    private final ArrayDeque<TcpConnection> output = new ArrayDeque<>();

    /** Connections of before a restore, of which the guest does not know yet that they are gone. */
    private final List<UserConnectionState> lost = new ArrayList<>();

    private final SplittableRandom random = new SplittableRandom(new SecureRandom().nextLong());
    private final long secret = random.nextLong();
    private final TimeWaits over;
    private final TcpHeader resetHeader = new TcpHeader();
    private int halfOpenInbound;
    private int halfOpenOutbound;
    private boolean warned;
    private @Nullable FlowObserver observer;
    private @Nullable Predicate<FlowKey> anchored;

    /** Determines where connections are forwarded. */
    @FunctionalInterface
    interface Targets {
        /** Where the host connects to, or null if the guest may not go there. */
        @Nullable InetSocketAddress of(Flow flow);
    }

    /** Where the guest is on its link. */
    @FunctionalInterface
    interface GuestLookup {
        /** Its MAC address, or 0 if that is not known yet; then it is asked for. */
        long mac(IpAddress guest);
    }

    TcpTable(
            HostLoop loop,
            FrameWriter writer,
            Targets targets,
            Icmp icmp,
            GuestLookup lookup,
            UserNetworkLimits limits,
            int mtu) {
        this.loop = loop;
        this.writer = writer;
        this.targets = targets;
        this.icmp = icmp;
        this.lookup = lookup;
        this.limits = limits;
        this.mtu = mtu;
        pool = new ChunkPool(limits.bufferBytes());
        closing = new ClosingSockets(loop);
        over = new TimeWaits(writer);
    }

    int size() {
        return connections.size();
    }

    /** True if there may be another connection: from a client of a forwarded port, or the guest. */
    boolean hasRoom(boolean inbound) {
        if (connections.size() + closing.size() < limits.connections()) {
            return (inbound ? halfOpenInbound : halfOpenOutbound) < limits.halfOpen();
        }
        if (!warned) {
            warned = true;
            Log.warn(
                    TcpTable.class,
                    "the guest has reached its limit of %d TCP connections, and further ones wait; raise the hard limit of open files (ulimit -Hn) for Queztl."
                            .formatted(limits.connections()));
        }
        return false;
    }

    /**
     * The first sequence number of a connection (RFC 9293 section 3.4.1): a clock, so that a guest
     * that remembers an earlier connection between the same ports takes this one for a new one.
     */
    int initialSequence(Flow flow) {
        long mixed = (flow.hashCode() ^ secret) * 0x9e37_79b9_7f4a_7c15L;
        return (int) (loop.now() >>> 8) + (int) (mixed >>> 32);
    }

    long guestMac(IpAddress guest) {
        return lookup.mac(guest);
    }

    /** Returns the length of a packet's TCP header; 0 if the packet is invalid. */
    private static int headerBytes(GuestPacket p) {
        int bytes = p.bytes < FrameWriter.TCP_HEADER ? 0 : (p.u16(12) >>> 12) * 4;
        return bytes >= FrameWriter.TCP_HEADER && bytes <= p.bytes && p.checksumValid() ? bytes : 0;
    }

    private static Flow flow(GuestPacket p) {
        return new Flow(p.source, p.u16(0), p.destination, p.u16(2));
    }

    /**
     * Takes a segment that needs no more than a write to the host's socket, and leaves what follows
     * from it to the loop's thread. Returns false for any other.
     */
    boolean receiveNow(GuestPacket p, long now) {
        int headerBytes = headerBytes(p);
        if (headerBytes == 0 || (p.u16(12) & 0x3f & ~TcpHeader.PSH) != TcpHeader.ACK) {
            return false;
        }
        TcpConnection c = connections.get(flow(p));
        if (c == null || c.state() != TcpConnection.State.OPEN) {
            return false;
        }
        if (c.segmentCanWait(p, headerBytes, now)) {
            loop.wakeSoon();
        } else {
            loop.wake();
        }
        return true;
    }

    /** A packet of TCP from the guest. */
    void receive(GuestPacket p, long now) {
        int headerBytes = headerBytes(p);
        if (headerBytes == 0) {
            return;
        }
        Flow flow = flow(p);
        int flags = p.u16(12) & 0x3f;
        int kind = flags & (TcpHeader.SYN | TcpHeader.ACK | TcpHeader.RST | TcpHeader.FIN);
        TcpConnection c = connections.get(flow);
        if (c != null) {
            c.segment(p, headerBytes, now);
        } else if (over.receive(p, flow, headerBytes, flags, now)) {
            return;
        } else if (kind == TcpHeader.SYN) {
            connect(p, flow, headerBytes);
        } else {
            reset(p, headerBytes);
        }
    }

    private void connect(GuestPacket p, Flow flow, int headerBytes) {
        if (!hasRoom(false)) {
            return; // the guest asks again, and there may be room then
        }
        InetSocketAddress target = targets.of(flow);
        if (target == null) {
            icmp.unreachable(p, Icmp.Reason.PROHIBITED);
            return;
        }
        SocketChannel channel = null;
        try {
            channel = SocketChannel.open();
            channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
            TcpConnection c =
                    new TcpConnection(
                            this, flow, channel, p.sourceMac, TcpConnection.State.CONNECTING);
            c.synReceived(p, headerBytes);
            c.registered(loop.register(channel, SelectionKey.OP_CONNECT, c));
            boolean connected = channel.connect(target);
            add(c);
            loop.wakeAt(c.deadline());
            if (connected) {
                c.hostConnected();
            }
        } catch (IOException | RuntimeException e) {
            // Unresolved, unsupported and unreachable addresses are refused at once.
            if (channel != null) {
                loop.close(channel);
            }
            if (e instanceof ConnectException) {
                reset(p, headerBytes);
            } else {
                icmp.unreachable(p, Icmp.Reason.HOST);
            }
        }
    }

    private void add(TcpConnection c) {
        connections.put(c.flow, c);
        countHalfOpen(c, 1);
        if (observer != null) {
            observer.opened(new FlowKey(false, c.flow));
        }
    }

    private boolean isTaken(Flow flow) {
        return connections.containsKey(flow)
                || (anchored != null && anchored.test(new FlowKey(false, flow)));
    }

    /** See {@link StackMigration#observe}. */
    void observe(@Nullable FlowObserver changes, Map<FlowKey, Long> flows) {
        observer = changes;
        connections.forEach((flow, c) -> flows.put(new FlowKey(false, flow), c.expected()));
    }

    /** See {@link StackMigration#avoid}. */
    void avoid(Predicate<FlowKey> flows) {
        anchored = flows;
    }

    /** Whether there is no connection, and none that the guest must still receive a reset for. */
    boolean idle() {
        return connections.isEmpty() && lost.isEmpty();
    }

    /** Adds connections for {@link #resetLost}. */
    void lose(List<UserConnectionState> gone) {
        lost.addAll(gone);
    }

    /** Those that the guest takes for open. */
    List<UserConnectionState> state() {
        List<UserConnectionState> all = new ArrayList<>(lost);
        for (TcpConnection c : connections.values()) {
            UserConnectionState saved = c.saved();
            if (saved != null) {
                all.add(saved);
            }
        }
        return all;
    }

    /**
     * Those of before are gone.
     *
     * @param open what the guest takes for open
     */
    void restore(List<UserConnectionState> open) {
        close();
        lost.clear();
        open.stream().limit(limits.connections()).forEach(lost::add);
    }

    /**
     * Tells the guest, which is there, what it has lost. Where it alone knows the number that a
     * reset must have, it answers another beginning with that (RFC 5961 section 4.2), and the
     * answer is reset.
     */
    void resetLost() {
        if (lost.isEmpty()) {
            return;
        }
        TcpHeader header = new TcpHeader();
        header.kept = true;
        int done = 0;
        // The rest follows when the guest has buffers again: the writer's queue is short.
        while (done < lost.size() && !writer.blocked()) {
            UserConnectionState each = lost.get(done++);
            Flow flow = each.flow();
            Integer sequence = each.sequence();
            long mac = lookup.mac(flow.guest());
            if (mac != 0) {
                header.sequence = sequence == null ? 0 : sequence;
                header.flags = sequence == null ? TcpHeader.SYN : TcpHeader.RST;
                writer.sendTcp(mac, flow, header, 0, null, 0, 0, 1);
            }
        }
        lost.subList(0, done).clear();
    }

    /** The host's side of a connection cannot be had. */
    void refused(TcpConnection c, long mac) {
        resetHeader.sequence = 0;
        resetHeader.acknowledgement = c.acknowledgement();
        resetHeader.flags = TcpHeader.RST | TcpHeader.ACK;
        resetHeader.window = 0;
        writer.sendTcp(mac, c.flow, resetHeader, 0, null, 0, 0, 1);
        c.close();
    }

    /**
     * A client of a forwarded port, for which there must be room.
     *
     * @param from the address that the guest is to see
     */
    void forward(SocketChannel client, IpAddress guest, int guestPort, IpAddress from, int fromPort)
            throws IOException {
        Flow flow = new Flow(guest, guestPort, from, fromPort);
        for (int i = 0; isTaken(flow); i++) {
            if (i == PORT_ATTEMPTS) {
                loop.close(client);
                return;
            }
            flow = new Flow(guest, guestPort, from, random.nextInt(EPHEMERAL, 65_536));
        }
        client.setOption(StandardSocketOptions.TCP_NODELAY, true);
        TcpConnection c = new TcpConnection(this, flow, client, 0, TcpConnection.State.SYN_SENT);
        c.registered(loop.register(client, 0, c));
        over.forget(flow);
        add(c);
        c.connectGuest();
    }

    /** Answers a segment that belongs to nothing (RFC 9293 section 3.10.7.1). */
    void reset(GuestPacket p, int headerBytes) {
        int flags = p.u16(12) & 0x3f;
        if ((flags & TcpHeader.RST) != 0) {
            return;
        }
        if ((flags & TcpHeader.ACK) != 0) {
            resetHeader.sequence = p.data.getInt(p.at + 8);
            resetHeader.acknowledgement = 0;
            resetHeader.flags = TcpHeader.RST;
        } else {
            int length = p.bytes - headerBytes;
            length += flags & TcpHeader.FIN;
            length += (flags & TcpHeader.SYN) / TcpHeader.SYN;
            resetHeader.sequence = 0;
            resetHeader.acknowledgement = p.data.getInt(p.at + 4) + length;
            resetHeader.flags = TcpHeader.RST | TcpHeader.ACK;
        }
        resetHeader.window = 0;
        writer.sendTcp(p.sourceMac, flow(p), resetHeader, 0, null, 0, 0, 1);
    }

    /** A half-open connection is no longer one. */
    void opened(TcpConnection c) {
        countHalfOpen(c, -1);
    }

    private void countHalfOpen(TcpConnection c, int change) {
        if (c.inbound) {
            halfOpenInbound += change;
        } else {
            halfOpenOutbound += change;
        }
    }

    /** Schedules a connection to send at the next opportunity. */
    void output(TcpConnection c) {
        if (!c.queued) {
            c.queued = true;
            output.add(c);
        }
    }

    /** Has connections send, as long as the guest has room. */
    void flush(long now) {
        while (!writer.blocked()) {
            TcpConnection c = output.poll();
            if (c == null) {
                return;
            }
            c.queued = false;
            if (!c.output(now)) {
                output(c);
            }
        }
    }

    /** Does what is due; returns when the next thing is. */
    long expire(long now) {
        over.expire(now);
        long next = HostLoop.NEVER;
        for (TcpConnection c : new ArrayList<>(connections.values())) {
            if (c.deadline() <= now) {
                c.expire(now);
            }
            next = Math.min(next, c.deadline());
        }
        next =
                Math.max(
                        next,
                        now + Math.min(connections.size() * TICK_NANOS_EACH, RoundTrip.LEAST));
        return Math.min(next, closing.expire(now));
    }

    /** A connection has ended, the host's side first. */
    void over(Flow flow, int next, int guestNext, long now) {
        over.add(flow, next, guestNext, now);
    }

    void closed(TcpConnection c) {
        connections.remove(c.flow);
        if (observer != null) {
            observer.closed(new FlowKey(false, c.flow));
        }
    }

    /** See {@link UserNetwork#takeRest}. */
    void takeRest() {
        connections.values().forEach(TcpConnection::takeRest);
    }

    /** The guest is gone for good; {@link #closing} delivers what it has sent. */
    void orphan() {
        List.copyOf(connections.values()).forEach(TcpConnection::orphan);
        close();
        closing.linger();
    }

    /** Resets everything. */
    void close() {
        for (TcpConnection c : new ArrayList<>(connections.values())) {
            c.abort();
        }
        output.clear();
        over.clear();
    }
}
