package io.queztl.cluster.state;

import io.queztl.base.ErrorCode;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** One member's access to the replicated state. Thread-safe. */
public interface ClusterStore {
    /**
     * Returns this member's copy at once. It may be out of date, or empty while the daemon starts.
     */
    ClusterState current();

    /**
     * Returns a state that includes every change committed before the call.
     *
     * @throws CommandException with {@link ErrorCode#UNAVAILABLE} without a quorum
     */
    ClusterState latest() throws InterruptedException;

    /**
     * Commits a change, and returns a state that includes it; so does {@link #current} afterwards.
     *
     * @throws CommandException if the change refuses; or with {@link ErrorCode#UNAVAILABLE} without
     *     a quorum, in which case it may still be committed later
     */
    ClusterState commit(Change change) throws InterruptedException;

    /**
     * Waits until this member's copy is newer than {@code index} or the time is over, and returns
     * it.
     */
    ClusterState await(long index, Duration timeout) throws InterruptedException;

    /** Returns at once the member that is probably the leader; null if none is known. */
    default @Nullable String expectedLeader() {
        return null;
    }

    /** Returns at once since when this member is the leader; null if it is not. */
    default @Nullable Leadership leadership() {
        return null;
    }

    /**
     * Returns this member's term if a majority confirms it as the leader during the call, or 0.
     * {@link #current} then includes every change committed before the call.
     */
    default long confirmTerm() throws InterruptedException {
        return 0;
    }
}
