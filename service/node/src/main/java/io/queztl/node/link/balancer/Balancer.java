package io.queztl.node.link.balancer;

import io.queztl.devices.net.PortNetwork;
import io.queztl.node.link.balancer.Backend.Binding;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Spreads the TCP connections and UDP flows of one group's clients over its members, each of which
 * is in a {@link PortNetwork}. It translates packets and buffers no data. A {@link Handshake} finds
 * the member of a connection; a flow stays with the member of its first datagram.
 *
 * <p>It has no thread, and any thread may call. Packets go to members with its lock held, and to
 * clients without, because their receiver may call back.
 */
public final class Balancer {
    private static final long SECOND = 1_000_000_000L;
    private static final long SWEEP_NANOS = SECOND / 4;

    /** An ended connection is kept for repeated segments. */
    private static final long ENDED_NANOS = 5 * SECOND;

    private static final long UNCONFIRMED_NANOS = 30 * SECOND;
    private static final long TCP_IDLE_NANOS = (2 * 3600 + 240) * SECOND; // RFC 5382 REQ-5
    private static final long UDP_IDLE_NANOS = 120 * SECOND; // RFC 4787 REQ-5

    /** A flow has no end, so it leaves a member that is out of service at its first pause. */
    private static final long UDP_PAUSE_NANOS = 2 * SECOND;

    private static final int MAX_SESSIONS = 1 << 17;

    /** One client, which may be a hostile guest, cannot use up all sessions. */
    static final int MAX_CLIENT_SESSIONS = 1 << 15;

    private static final int MAX_SYN_BYTES = 2048;

    private record Client(Clients clients, int address) {}

    private record Delivery(Clients to, ByteBuffer packet) {}

    private final LongSupplier clock;
    private final Backends backends = new Backends();
    private final Map<Session.Key, Session> sessions = new HashMap<>();
    private final Map<Session, Handshake> handshakes = new LinkedHashMap<>();
    private final Map<Client, Integer> counts = new HashMap<>();
    private final Fragments fragments = new Fragments();
    private final List<Delivery> outbox = new ArrayList<>();
    private long lastSweep;

    /** Creates a balancer without members, on a clock of nanoseconds. */
    public Balancer(LongSupplier clock) {
        this.clock = clock;
        lastSweep = clock.getAsLong();
    }

    /** Does work with the lock, and then sends what it has for clients. */
    private void locked(Runnable work) {
        List<Delivery> deliveries;
        synchronized (this) {
            work.run();
            deliveries = List.copyOf(outbox);
            outbox.clear();
        }
        deliveries.forEach(each -> each.to.send(each.packet));
    }

    // ---- members

    /**
     * Adds a member that is not in service yet.
     *
     * @param source this balancer's address in the member's network
     */
    public synchronized Backend add(int source, Route route) {
        Backend backend = new Backend(source, route, clock.getAsLong());
        backends.add(backend);
        return backend;
    }

    /** Decides whether a member gets new connections; its open ones continue. */
    public synchronized void serve(Backend backend, boolean serving) {
        backend.serving = serving;
    }

    /** Counts a member's open connections and flows, and those that it has not answered yet. */
    public synchronized int connections(Backend backend) {
        return backend.open;
    }

    /** Removes a member, and resets its connections. */
    public void remove(Backend backend) {
        locked(() -> {
            backends.remove(backend);
            handshakes.values().forEach(each -> each.forget(backend));
            for (Session each : List.copyOf(sessions.values())) {
                if (each.binding != null && each.binding.backend.equals(backend)) {
                    abort(each);
                }
            }
        });
    }

    // ---- from clients

    /** Takes a client's packet for the group, which is valid during the call and may be changed. */
    public void fromClient(Clients clients, ByteBuffer data) {
        Packet packet = Packet.of(data);
        if (packet == null) {
            return;
        }
        if (packet.isTcp()) {
            locked(() -> segment(clients, packet, clock.getAsLong()));
        } else if (packet.isUdp()) {
            locked(() -> datagram(clients, packet, clock.getAsLong()));
        } else if (packet.isEchoRequest()) {
            clients.send(packet.echoReply());
        }
    }

    private void segment(Clients clients, Packet packet, long now) {
        Session.Key key = Session.Key.of(clients, packet);
        Session session = sessions.get(key);
        boolean syn = packet.flags() == Packet.SYN;
        if (syn && (session == null || !session.beganWith(packet))) {
            if (session != null) {
                ByteBuffer _ = session.abort(); // the client has forgotten that connection
                close(session);
            }
            connect(key, packet, now);
        } else if (session == null) {
            if (!clients.redirect(packet.data()) && !packet.has(Packet.RST)) {
                outbox.add(new Delivery(clients, packet.refusal()));
            }
        } else if (session.binding != null) {
            session.fromClient(session.binding, packet, now);
        } else if (packet.has(Packet.RST)) {
            close(session);
        } else if (syn && handshakes.get(session) instanceof Handshake handshake) {
            handshake.repeat();
        }
    }

    private void connect(Session.Key key, Packet packet, long now) {
        if (packet.data().remaining() > MAX_SYN_BYTES || !hasRoom(key)) {
            outbox.add(new Delivery(key.clients(), packet.refusal()));
            return;
        }
        Packet syn = packet.copy();
        Session session = open(key, syn, now);
        Handshake handshake = new Handshake(session, syn, backends, now);
        handshakes.put(session, handshake);
        advance(handshake, now);
    }

    private void advance(Handshake handshake, long now) {
        if (!handshake.advance(now)) {
            outbox.add(new Delivery(handshake.session.key.clients(), handshake.syn.refusal()));
            close(handshake.session);
        }
    }

    private void datagram(Clients clients, Packet packet, long now) {
        Session session =
                packet.isLaterFragment()
                        ? fragments.find(clients, packet)
                        : flow(Session.Key.of(clients, packet), now);
        if (session != null && session.binding != null) {
            fragments.note(clients, packet, session);
            session.fromClient(session.binding, packet, now);
        }
    }

    private @Nullable Session flow(Session.Key key, long now) {
        Session session = sessions.get(key);
        if (session != null) {
            if (session.binding != null && session.binding.backend.route.isReachable()) {
                return session;
            }
            close(session);
        }
        Backend backend = hasRoom(key) ? backends.choose(List.of(), now) : null;
        if (backend == null) {
            return null;
        }
        session = open(key, null, now);
        session.binding = backend.bind(session);
        return session;
    }

    // ---- from members

    /** Takes a member's packet, which is valid during the call and may be changed. */
    public void fromMember(Backend backend, ByteBuffer data) {
        Packet packet = Packet.of(data);
        if (packet != null
                && packet.source() == PortNetwork.VM
                && (packet.isTcp() || packet.isUdp())) {
            locked(() -> reply(backend, packet, clock.getAsLong()));
        }
    }

    private void reply(Backend backend, Packet packet, long now) {
        Binding binding;
        if (packet.isLaterFragment()) {
            Session session = fragments.find(backend, packet);
            binding = session == null ? null : session.binding;
        } else {
            binding = backend.find(packet);
        }
        if (binding == null) {
            refuse(backend, packet);
            return;
        }
        Session session = binding.session;
        Handshake handshake = handshakes.get(session);
        if (handshake == null || accepts(handshake, binding, packet, now)) {
            fragments.note(backend, packet, session);
            outbox.add(
                    new Delivery(session.key.clients(), session.fromMember(binding, packet, now)));
        }
    }

    /** Handles a member's answer to a SYN; returns whether it has accepted the connection. */
    private boolean accepts(Handshake handshake, Binding binding, Packet answer, long now) {
        if (answer.has(Packet.RST)) {
            handshake.refused(binding);
        } else if (answer.has(Packet.SYN) && handshake.isAnswer(answer)) {
            handshake.accepted(binding, answer, now);
            handshakes.remove(handshake.session);
            return true;
        } else {
            refuse(binding.backend, answer);
            handshake.collided(binding);
        }
        advance(handshake, now);
        return false;
    }

    private static void refuse(Backend backend, Packet packet) {
        if (packet.isTcp() && !packet.has(Packet.RST)) {
            backend.route.send(packet.refusal());
        }
    }

    // ---- sessions

    /** Does what is due; to be called several times a second. */
    public void maintain() {
        locked(() -> {
            long now = clock.getAsLong();
            List.copyOf(handshakes.values()).forEach(each -> advance(each, now));
            if (now - lastSweep >= SWEEP_NANOS) {
                lastSweep = now;
                sessions.values().stream()
                        .filter(each -> isOver(each, now))
                        .toList()
                        .forEach(this::abort);
            }
        });
    }

    private static boolean isOver(Session session, long now) {
        if (session.binding == null) {
            return false;
        }
        Backend backend = session.binding.backend;
        long idle = now - session.lastUse;
        if (session.hasEnded()) {
            return idle > ENDED_NANOS;
        }
        if (backend.route.isGone() || session.key.clients().isGone(session.key.client())) {
            return true;
        }
        if (session.key.udp()) {
            return idle > (backend.serving ? UDP_IDLE_NANOS : UDP_PAUSE_NANOS);
        }
        return idle > (session.isConfirmed() ? TCP_IDLE_NANOS : UNCONFIRMED_NANOS);
    }

    private boolean hasRoom(Session.Key key) {
        return sessions.size() < MAX_SESSIONS
                && counts.getOrDefault(client(key), 0) < MAX_CLIENT_SESSIONS;
    }

    private static Client client(Session.Key key) {
        return new Client(key.clients(), key.client());
    }

    private Session open(Session.Key key, @Nullable Packet syn, long now) {
        Session session = new Session(key, syn, now);
        sessions.put(key, session);
        counts.merge(client(key), 1, Integer::sum);
        return session;
    }

    private void abort(Session session) {
        ByteBuffer reset = session.abort();
        if (reset != null) {
            outbox.add(new Delivery(session.key.clients(), reset));
        }
        close(session);
    }

    private void close(Session session) {
        sessions.remove(session.key);
        counts.computeIfPresent(client(session.key), (_, count) -> count == 1 ? null : count - 1);
        Handshake handshake = handshakes.remove(session);
        if (handshake != null) {
            handshake.cancel();
        }
        if (session.binding != null) {
            session.binding.release();
            session.binding = null;
        }
    }
}
