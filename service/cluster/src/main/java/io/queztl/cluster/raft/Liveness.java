package io.queztl.cluster.raft;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** What the heartbeats say about the members, including this one. No method blocks. */
public interface Liveness {
    /** Returns a member's last report, or null if it is silent. */
    @Nullable RaftReport report(String node);

    /** Returns how long a member has been silent; zero if it answers or has not been asked yet. */
    Duration silence(String node);

    /** Asks a member for its next heartbeat now. */
    void hurry(String node);

    /**
     * Returns the highest {@link RaftReport#logged} that those that answer have seen of this one.
     */
    long witnessed();

    /**
     * Returns a member that answers and reaches a silent one; null if there is no need, or none.
     */
    @Nullable String detour(String node);
}
