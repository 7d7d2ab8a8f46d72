package io.queztl.cluster.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.state.ClusterState;
import io.queztl.store.backup.ScheduleBook;
import org.jspecify.annotations.Nullable;

/** Makes a member's schedules and places follow the state, and answers the other members. */
record BackupPart(Cluster cluster, ScheduleStore schedules, Places places)
        implements ClusterPart, BackupPeer {
    @Override
    public void reconcile(ClusterState state) throws InterruptedException {
        places.releaseAbandoned(cluster, state);
        schedules.follow(cluster, state);
    }

    @Override
    public boolean follow(long index) throws InterruptedException {
        return schedules.follow(index);
    }

    @Override
    public @Nullable BackupPlace secrets(String id) {
        return schedules.read().secrets().get(id);
    }

    @Override
    public void prepare(BackupPlace place) throws InterruptedException {
        places.prepare(place);
    }

    @Override
    public ScheduleBook exchange(ScheduleBook book) {
        return schedules.merge(book);
    }

    @Override
    public boolean claim(String place, String member) {
        return true;
    }

    @Override
    public void release(String place, String member) {}

    @Override
    public void close() {}
}
