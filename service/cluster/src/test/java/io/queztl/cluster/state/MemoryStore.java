package io.queztl.cluster.state;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A store without replication, which the nodes of a test share. */
public final class MemoryStore implements ClusterStore {
    private ClusterState state;
    private boolean quorum = true;
    private @Nullable Leadership leadership;

    /** Creates an empty store. */
    public MemoryStore() {
        this(ClusterState.EMPTY);
    }

    /** Creates a store that starts with a state. */
    public MemoryStore(ClusterState state) {
        this.state = state;
    }

    /** Takes the quorum away, or gives it back. */
    public synchronized void quorum(boolean present) {
        quorum = present;
    }

    /** Makes every user of this store the leader, or none. */
    public synchronized void leadership(@Nullable Leadership other) {
        leadership = other;
    }

    @Override
    public synchronized @Nullable Leadership leadership() {
        return leadership;
    }

    @Override
    public synchronized ClusterState current() {
        return state;
    }

    @Override
    public synchronized ClusterState latest() {
        if (!quorum) {
            throw new CommandException(ErrorCode.UNAVAILABLE, "the cluster has no quorum.");
        }
        return state;
    }

    @Override
    public synchronized ClusterState commit(Change change) {
        state = change.apply(latest()).at(state.index() + 1);
        notifyAll();
        return state;
    }

    @Override
    public synchronized ClusterState await(long index, Duration timeout)
            throws InterruptedException {
        long end = System.nanoTime() + timeout.toNanos();
        while (state.index() <= index && end - System.nanoTime() > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
        }
        return state;
    }
}
