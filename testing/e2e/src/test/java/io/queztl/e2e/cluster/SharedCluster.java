package io.queztl.e2e.cluster;

import io.queztl.base.files.FileTrees;
import io.queztl.limits.Evidence;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The cluster of {@link ClusterFixture}, which one test uses at a time. Its idle daemons take CPU
 * time from other tests, so it is stopped after a while without use.
 */
final class SharedCluster implements AutoCloseable {
    private static final int IDLE_SECONDS = 45;

    private final ScheduledExecutorService timer =
            Executors.newSingleThreadScheduledExecutor(Thread.ofPlatform().daemon().factory());
    private @Nullable TestCluster cluster;
    private @Nullable Future<?> expiry;
    private boolean inUse;

    /** Outlasts a cluster that has failed, so that its evidence can be copied. */
    private @Nullable Path folder;

    /** Returns the cluster, and starts it if there is none. */
    synchronized TestCluster acquire() throws Exception {
        inUse = true;
        if (expiry != null) {
            expiry.cancel(false);
        }
        if (cluster == null || folder == null) {
            deleteFolder();
            folder = Files.createTempDirectory(Path.of("/tmp"), "qc");
        }
        Evidence.include(folder);
        if (cluster == null) {
            cluster = TestCluster.startIn(folder, 3, Map.of());
        }
        return cluster;
    }

    /** Ends a use. After a failed test the cluster's state is unknown, so it is not used again. */
    synchronized void release(boolean failed) {
        inUse = false;
        if (failed) {
            stop();
        } else {
            expiry = timer.schedule(this::stop, IDLE_SECONDS, TimeUnit.SECONDS);
        }
    }

    private synchronized void stop() {
        if (!inUse && cluster != null) {
            cluster.close();
            cluster = null;
        }
    }

    private void deleteFolder() {
        if (folder != null) {
            FileTrees.deleteQuietly(folder);
        }
    }

    @Override
    public synchronized void close() {
        release(true);
        timer.shutdownNow();
        deleteFolder();
    }
}
