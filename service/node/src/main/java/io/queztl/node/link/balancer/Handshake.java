package io.queztl.node.link.balancer;

import io.queztl.node.link.balancer.Backend.Binding;
import java.util.ArrayList;
import java.util.List;

/**
 * The search for a member that accepts a connection. The client's SYN goes to one member, and to
 * the next when that refuses or is slow. A slow member stays in the race, and the first to accept
 * wins. The client sees only the winner's answer, so no data can reach two members. Guarded by the
 * balancer's lock.
 */
final class Handshake {
    private static final long MILLI = 1_000_000;

    /** After this time without an answer, one more member is asked. */
    static final long SLOW_NANOS = 300 * MILLI;

    /** How long a connection waits if members are in service, but none is reachable. */
    static final long UNREACHABLE_NANOS = 3_000 * MILLI;

    /** How long a connection waits for members that do not answer. */
    static final long SILENT_NANOS = 30_000 * MILLI;

    /** How long a member is avoided after another has accepted in its place. */
    static final long AVOID_NANOS = 2_000 * MILLI;

    private static final int MAX_ATTEMPTS = 16;

    final Session session;
    final Packet syn;
    private final Backends backends;
    private final List<Backend> tried = new ArrayList<>();
    private final List<Binding> pending = new ArrayList<>();
    private final long began;
    private long lastAttempt;
    private int attempts;

    Handshake(Session session, Packet syn, Backends backends, long now) {
        this.session = session;
        this.syn = syn;
        this.backends = backends;
        began = now;
    }

    /** Asks another member if that is due; returns false if the connection has failed. */
    boolean advance(long now) {
        for (Binding each : List.copyOf(pending)) {
            if (each.backend.route.isGone()) {
                refused(each);
            }
        }
        if (attempts < MAX_ATTEMPTS && (pending.isEmpty() || now - lastAttempt >= SLOW_NANOS)) {
            Backend next = backends.choose(tried, now);
            if (next != null) {
                Binding binding = next.bind(session);
                tried.add(next);
                pending.add(binding);
                attempts++;
                lastAttempt = now;
                binding.send(syn.copy());
            }
        }
        if (!pending.isEmpty()) {
            return now - began < SILENT_NANOS;
        }
        return attempts < MAX_ATTEMPTS
                && now - began < UNREACHABLE_NANOS
                && backends.hasOtherThan(tried);
    }

    /** The client has repeated its SYN. */
    void repeat() {
        pending.forEach(binding -> binding.send(syn.copy()));
    }

    /** Whether a member's segment acknowledges this SYN, and not an earlier connection's data. */
    boolean isAnswer(Packet segment) {
        return segment.has(Packet.ACK)
                && segment.acknowledgement() - syn.sequence() > 0
                && segment.acknowledgement() - syn.nextSequence() <= 0;
    }

    /** A member has refused the connection. */
    void refused(Binding binding) {
        pending.remove(binding);
        binding.release();
    }

    /** A member has an earlier connection on the port, so it may be asked again on another. */
    void collided(Binding binding) {
        refused(binding);
        tried.remove(binding.backend);
    }

    /** Stops waiting for a member that has left the group. */
    void forget(Backend backend) {
        pending.stream()
                .filter(each -> each.backend.equals(backend))
                .toList()
                .forEach(this::refused);
    }

    /** A member has accepted. Late answers of the others find no binding, and are reset. */
    void accepted(Binding winner, Packet answer, long now) {
        for (Backend earlier : tried.subList(0, tried.indexOf(winner.backend))) {
            earlier.avoidedUntil = now + AVOID_NANOS;
        }
        pending.remove(winner);
        cancel();
        session.accepted(winner, answer);
    }

    /** Stops waiting for all members. */
    void cancel() {
        pending.forEach(Binding::release);
        pending.clear();
    }
}
