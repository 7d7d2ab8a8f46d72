package io.queztl.node.link.balancer;

import java.nio.ByteBuffer;

/** One way in which clients reach a {@link Balancer}: a network, or the published ports. */
@FunctionalInterface
public interface Clients {
    /** Sends a client a packet, which is valid during the call; never with the balancer's lock. */
    void send(ByteBuffer packet);

    /** Whether the client at an address has stopped. */
    default boolean isGone(int client) {
        return false;
    }

    /**
     * Passes a segment of an unknown connection to the balancers that its client used before it
     * migrated.
     *
     * @return false if no other balancer can know the connection
     */
    default boolean redirect(ByteBuffer packet) {
        return false;
    }
}
