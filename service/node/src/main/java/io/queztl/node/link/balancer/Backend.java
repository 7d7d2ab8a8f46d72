package io.queztl.node.link.balancer;

import io.queztl.devices.net.PortNetwork;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * A member as a {@link Balancer} knows it. The member sees all clients at the balancer's address,
 * each session at a port of its own. Guarded by the balancer's lock.
 */
public final class Backend {
    private static final int FIRST_PORT = 1024;
    private static final int PORTS = 65_536 - FIRST_PORT;

    /** A session's port at a member. */
    static final class Binding {
        final Backend backend;
        final Session session;
        private final int port;
        private boolean open = true;

        private Binding(Backend backend, Session session, int port) {
            this.backend = backend;
            this.session = session;
            this.port = port;
            backend.open++;
        }

        /** Sends the member a client's packet, which is changed. */
        void send(Packet packet) {
            backend.route.send(
                    packet.translate(backend.source, port, PortNetwork.VM, session.key.port()));
        }

        /** Stops counting as an open connection. */
        void end() {
            if (open) {
                open = false;
                backend.open--;
            }
        }

        /** Ends, and frees the port. */
        void release() {
            end();
            backend.bindings.remove(port, this);
        }
    }

    final Route route;
    boolean serving;
    int open;

    /** Until this time, other members are preferred. */
    long avoidedUntil;

    private final int source;
    private final Map<Integer, Binding> bindings = new HashMap<>();

    /** Ports are used in turn, so the member has mostly forgotten a port's last connection. */
    private int nextPort = ThreadLocalRandom.current().nextInt(PORTS);

    Backend(int source, Route route, long now) {
        this.source = source;
        this.route = route;
        avoidedUntil = now;
    }

    boolean hasRoom() {
        return bindings.size() < PORTS;
    }

    /** Gives a session a port; there must be {@linkplain #hasRoom room}. */
    Binding bind(Session session) {
        do {
            nextPort = (nextPort + 1) % PORTS;
        } while (bindings.containsKey(FIRST_PORT + nextPort));
        Binding binding = new Binding(this, session, FIRST_PORT + nextPort);
        bindings.put(binding.port, binding);
        return binding;
    }

    /** The binding to which the member has sent a packet with ports, or null. */
    @Nullable Binding find(Packet packet) {
        Binding binding = bindings.get(packet.destinationPort());
        return binding != null
                        && binding.session.key.port() == packet.sourcePort()
                        && binding.session.key.udp() == packet.isUdp()
                ? binding
                : null;
    }
}
