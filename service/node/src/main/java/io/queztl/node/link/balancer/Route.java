package io.queztl.node.link.balancer;

import java.nio.ByteBuffer;

/** The way from a {@link Balancer} to one member. No call blocks, or calls the balancer. */
public interface Route {
    /** Sends or drops a packet, which is valid during the call. */
    void send(ByteBuffer packet);

    /** Whether packets can be delivered now. */
    boolean isReachable();

    /** Whether the member has stopped, so that its connections are lost. */
    boolean isGone();
}
