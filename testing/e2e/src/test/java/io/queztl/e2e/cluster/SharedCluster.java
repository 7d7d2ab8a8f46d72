package io.queztl.e2e.cluster;

import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The cluster of {@link ClusterFixture}, which one test uses at a time. Its idle daemons take CPU
 * time from other tests, so it is removed after a while without use.
 */
final class SharedCluster implements AutoCloseable {
    private static final int IDLE_SECONDS = 240;

    private final ScheduledExecutorService timer =
            Executors.newSingleThreadScheduledExecutor(Thread.ofPlatform().daemon().factory());
    private @Nullable TestCluster cluster;
    private @Nullable Future<?> expiry;
    private boolean inUse;

    /** Why a removal has failed; {@link #close} reports it. */
    private @Nullable Throwable failure;

    /** Returns the cluster, and starts it if there is none. */
    synchronized TestCluster acquire() throws Exception {
        inUse = true;
        if (expiry != null) {
            expiry.cancel(false);
        }
        if (cluster == null) {
            cluster = TestCluster.start(3);
        }
        return cluster;
    }

    /** Ends a use. After a failed test the cluster's state is unknown, so it is not used again. */
    synchronized void release(boolean failed) {
        inUse = false;
        if (failed) {
            remove();
        } else {
            expiry = timer.schedule(this::remove, IDLE_SECONDS, TimeUnit.SECONDS);
        }
    }

    private synchronized void remove() {
        if (inUse || cluster == null) {
            return;
        }
        try {
            cluster.close();
        } catch (RuntimeException | AssertionError e) {
            failure = e;
        }
        cluster = null;
    }

    @Override
    public synchronized void close() {
        release(true);
        timer.shutdown();
        if (failure != null) {
            throw new AssertionError("the shared cluster was not removed cleanly", failure);
        }
    }
}
