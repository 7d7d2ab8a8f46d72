package io.queztl.cluster.member;

import io.queztl.base.Secret;
import io.queztl.cluster.state.Member;

/** The only service for nodes that are not members. It reveals nothing of the state. */
public interface Admission {
    /**
     * Adds a member in exchange for a token's secret, and returns the cluster's id.
     *
     * @param supported the highest state version that the node supports
     */
    String join(Secret secret, Member member, int supported) throws InterruptedException;

    /**
     * Returns whether this member has a state that is newer than {@code position} and lacks the
     * key. The node that had the key at that position has then been removed.
     */
    boolean isRemoved(String fingerprint, long position);
}
