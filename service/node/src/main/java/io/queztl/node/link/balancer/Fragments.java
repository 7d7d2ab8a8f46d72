package io.queztl.node.link.balancer;

import java.util.LinkedHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The sessions of the latest fragmented datagrams, whose later fragments have no ports. A fragment
 * that overtakes the first one is dropped.
 */
final class Fragments {
    private static final int MAX_DATAGRAMS = 256;

    private record Datagram(Object origin, int source, int identification) {}

    private final LinkedHashMap<Datagram, Session> sessions = new LinkedHashMap<>();

    /** Notes the session of a packet, if more fragments follow it. */
    void note(Object origin, Packet packet, Session session) {
        if (packet.isFirstFragment()) {
            sessions.putLast(datagram(origin, packet), session);
            if (sessions.size() > MAX_DATAGRAMS) {
                sessions.pollFirstEntry();
            }
        }
    }

    /** The session of a later fragment, or null. */
    @Nullable Session find(Object origin, Packet fragment) {
        return sessions.get(datagram(origin, fragment));
    }

    private static Datagram datagram(Object origin, Packet packet) {
        return new Datagram(origin, packet.source(), packet.identification());
    }
}
