package io.queztl.cluster.storage;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.base.CommandException;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Volumes;
import io.queztl.linux.Log;
import io.queztl.store.volume.VolumeStore;
import java.nio.file.Files;
import java.time.Instant;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Gives each of the cluster's volumes an entry in this node's {@link VolumeStore}, so that commands
 * find it without the daemon.
 */
public final class VolumeMirror implements ClusterPart {
    private final Cluster cluster;
    private final VolumeStore store;
    private final ReentrantLock lock = new ReentrantLock();

    /** What the entries are known to match. Guarded by lock. */
    private @Nullable Map<String, Volumes.Named> mirrored;

    /** Creates the part of a member. */
    public VolumeMirror(Cluster cluster) {
        this.cluster = cluster;
        store = VolumeStore.of(cluster.home());
    }

    @Override
    public void reconcile(ClusterState state) throws InterruptedException {
        update();
    }

    /** Makes the entries match this node's copy of the state. */
    public void update() throws InterruptedException {
        lock.lockInterruptibly();
        try {
            Map<String, Volumes.Named> named = cluster.store().current().volumes().named();
            if (named.equals(mirrored)
                    && named.keySet().stream().allMatch(name -> Files.exists(store.folder(name)))) {
                return;
            }
            mirrored = null;
            named.forEach((name, volume) ->
                    store.mirror(
                            name,
                            Instant.ofEpochMilli(volume.createdMillis()),
                            volume.labels(),
                            new VolumeInfo.Disk(volume.location(), volume.bytes())));
            if (removeOthers(named.keySet())) {
                mirrored = named;
            }
        } finally {
            lock.unlock();
        }
    }

    /** Returns false if an entry has to stay for now. */
    private boolean removeOthers(Set<String> names) throws InterruptedException {
        boolean done = true;
        for (VolumeInfo volume : store.list()) {
            if (!volume.shared() || names.contains(volume.name())) {
                continue;
            }
            try {
                if (!cluster.store().latest().volumes().named().containsKey(volume.name())) {
                    store.remove(volume);
                }
            } catch (CommandException e) {
                Log.debug(VolumeMirror.class, "the removal of a volume's entry", e);
                done = false;
            }
        }
        return done;
    }

    @Override
    public void close() {}
}
