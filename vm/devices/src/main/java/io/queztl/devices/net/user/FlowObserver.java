package io.queztl.devices.net.user;

/** Follows the flows of a {@link UserNetwork}. Called with the stack's lock held. */
public interface FlowObserver {
    /** A flow has begun; the guest has received none of its packets yet. */
    void opened(FlowKey flow);

    /** A flow has ended. */
    void closed(FlowKey flow);
}
