package io.queztl.node;

import io.queztl.api.ForkOptions;
import io.queztl.api.RestoreOptions;
import io.queztl.api.SnapshotDetails;
import io.queztl.api.SnapshotInfo;
import io.queztl.api.SnapshotService;
import io.queztl.api.control.Operation;
import io.queztl.store.snapshot.SnapshotStore;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The snapshots of a {@link MemberNode}. */
final class MemberSnapshots implements SnapshotService {
    private final LocalNode local;
    private final SnapshotService cluster;
    private final VmRouter router;

    MemberSnapshots(LocalNode local, SnapshotService cluster, VmRouter router) {
        this.local = local;
        this.cluster = cluster;
        this.router = router;
    }

    private SnapshotService holder(String snapshot) {
        return SnapshotStore.of(local.home()).has(snapshot) ? local.snapshots() : cluster;
    }

    /** A daemon that is running anyway checks that no other node has a snapshot of that name. */
    @Override
    public Operation.Taken take(String vm, @Nullable String name, boolean full) {
        return new DaemonClient(local.home()).isRunning()
                ? cluster.take(vm, name, full)
                : router.callUnchecked(
                        vm, (route, key) -> route.node().snapshots().take(key, name, full));
    }

    @Override
    public List<SnapshotInfo> list() {
        return cluster.list();
    }

    @Override
    public SnapshotDetails inspect(String snapshot) {
        return holder(snapshot).inspect(snapshot);
    }

    @Override
    public void remove(String snapshot) {
        holder(snapshot).remove(snapshot);
    }

    @Override
    public String restore(String snapshot, RestoreOptions options, Consumer<String> progress)
            throws IOException, InterruptedException {
        return (options.autoRemove() ? holder(snapshot) : cluster)
                .restore(snapshot, options, progress);
    }

    @Override
    public List<String> fork(
            String vm, ForkOptions options, Consumer<String> progress, Consumer<String> started)
            throws IOException, InterruptedException {
        boolean here = options.autoRemove() && local.presence(vm) != null;
        return (here ? local.snapshots() : cluster).fork(vm, options, progress, started);
    }

    @Override
    public String rollback(
            String snapshot, String vm, Consumer<String> progress, @Nullable Boolean fromOtherVm)
            throws IOException, InterruptedException {
        return (local.presence(vm) == null ? cluster : holder(snapshot))
                .rollback(snapshot, vm, progress, fromOtherVm);
    }
}
