package io.queztl.node.link.balancer;

import io.queztl.node.link.balancer.Backend.Binding;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** A TCP connection or UDP flow of a client. Guarded by the balancer's lock. */
final class Session {
    /**
     * What identifies a session.
     *
     * @param address the group's, as the client knows it
     * @param port the members'
     */
    record Key(Clients clients, int client, int clientPort, int address, int port, boolean udp) {
        static Key of(Clients clients, Packet packet) {
            return new Key(
                    clients,
                    packet.source(),
                    packet.sourcePort(),
                    packet.destination(),
                    packet.destinationPort(),
                    packet.isUdp());
        }
    }

    /** One direction of a TCP connection. */
    private static final class Stream {
        int next;
        boolean finished;
        boolean delivered;

        void sent(Packet segment, Stream opposite) {
            if (segment.nextSequence() - next > 0) {
                next = segment.nextSequence();
            }
            finished |= segment.has(Packet.FIN);
            opposite.delivered |=
                    opposite.finished
                            && segment.has(Packet.ACK)
                            && segment.acknowledgement() == opposite.next;
        }
    }

    final Key key;

    /** The client's first segment; null for UDP. */
    final @Nullable Packet syn;

    /** Null until a member has accepted. */
    @Nullable Binding binding;

    long lastUse;

    private final Stream ofClient = new Stream();
    private final Stream ofMember = new Stream();
    private boolean confirmed;
    private boolean wasReset;

    Session(Key key, @Nullable Packet syn, long now) {
        this.key = key;
        this.syn = syn;
        lastUse = now;
    }

    /** Assigns the connection to the member that has answered the SYN. */
    void accepted(Binding by, Packet answer) {
        binding = by;
        ofClient.next = answer.acknowledgement();
        ofMember.next = answer.nextSequence();
    }

    /** Whether a SYN repeats the one that began this connection. */
    boolean beganWith(Packet other) {
        return syn != null && syn.sequence() == other.sequence() && !hasEnded();
    }

    /** Sends a client's packet to the member. */
    void fromClient(Binding to, Packet packet, long now) {
        confirmed |= packet.isTcp() && packet.has(Packet.ACK);
        track(to, packet, ofClient, ofMember, now);
        to.send(packet);
    }

    /** Returns a member's packet as the client must receive it. */
    ByteBuffer fromMember(Binding from, Packet packet, long now) {
        track(from, packet, ofMember, ofClient, now);
        return packet.translate(key.address, key.port, key.client, key.clientPort);
    }

    private void track(Binding at, Packet packet, Stream own, Stream opposite, long now) {
        lastUse = now;
        if (packet.isTcp()) {
            wasReset |= packet.has(Packet.RST);
            own.sent(packet, opposite);
            if (hasEnded()) {
                at.end();
            }
        }
    }

    /** Whether the client has completed the handshake. */
    boolean isConfirmed() {
        return confirmed;
    }

    /** Whether the connection was reset, or each side has acknowledged the other's end. */
    boolean hasEnded() {
        return wasReset || ofClient.delivered && ofMember.delivered;
    }

    /** Resets the member's end of an open connection, and returns the reset for the client. */
    @Nullable ByteBuffer abort() {
        if (syn == null || binding == null || hasEnded()) {
            return null;
        }
        binding.send(syn.resetOfSender(ofClient.next));
        return confirmed ? syn.reset(ofMember.next) : syn.refusal();
    }
}
