package io.queztl.cluster.migration;

import io.queztl.api.cluster.DrainResult;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.cluster.MigrationResult;
import io.queztl.api.cluster.MigrationService;
import io.queztl.api.rpc.RpcClient;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.MigrationChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.cluster.view.NodeLoads;
import io.queztl.cluster.view.VmLocator;
import java.io.IOException;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The migrations of the whole cluster: forwards each request to the node of its VM. */
final class ClusterMigrations implements MigrationService {
    private final Cluster cluster;

    ClusterMigrations(Cluster cluster) {
        this.cluster = cluster;
    }

    private MigrationSource source(String node) {
        return cluster.peers().service(node, MigrationSource.class);
    }

    @Override
    public MigrationResult migrate(
            String vm,
            @Nullable String node,
            MigrationOptions options,
            Consumer<MigrationProgress> progress)
            throws IOException, InterruptedException {
        return source(new VmLocator(cluster).nodeOf(vm)).migrate(vm, node, options, progress);
    }

    @Override
    public void cancel(String vm) throws InterruptedException {
        cancel(vm, false);
    }

    @Override
    public void forceCancel(String vm) throws InterruptedException {
        cancel(vm, true);
    }

    private void cancel(String vm, boolean force) throws InterruptedException {
        VmRecord record = record(cluster.store().current(), vm);
        Migration migration = Migration.of(record);
        try {
            if (record == null || migration == null) {
                source(new VmLocator(cluster).nodeOf(vm)).cancel(vm, force);
                return;
            }
            try {
                source(migration.source()).cancel(migration.vm(), force);
            } catch (CommandException e) {
                if (e.code() != ErrorCode.UNAVAILABLE || !RpcClient.wasNotSent(e)) {
                    throw e;
                }
                cancelAtTarget(record.name(), migration);
            }
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot cancel the migration: %s.".formatted(e.getMessage()),
                    e);
        }
    }

    private static @Nullable VmRecord record(ClusterState state, String vm) {
        return state.vms().values().stream()
                .filter(each -> each.name().equals(vm) || each.id().equals(vm))
                .findAny()
                .orElse(null);
    }

    /** The source's daemon is down. Its runner continues when the target's runner has gone. */
    private void cancelAtTarget(String name, Migration migration)
            throws IOException, InterruptedException {
        cluster.peers().service(migration.target(), MigrationTarget.class).conclude(migration);
        VmRecord record = cluster.store().latest().vms().get(migration.vm());
        if (record != null && !record.node().equals(migration.source())) {
            throw MigrationErrors.tooLate(name, migration.target());
        }
    }

    @Override
    public DrainResult drain(
            String node, MigrationOptions options, Consumer<MigrationProgress> progress)
            throws IOException, InterruptedException {
        if (options.check()) {
            throw CommandException.usage(
                    "a drain cannot be checked; check the migration of each VM.");
        }
        cluster.store().commit(new MigrationChange.SetDrained(node, true));
        Drain drain =
                new Drain(
                        node,
                        source(node),
                        cluster.store(),
                        () -> new NodeLoads(cluster).gather(),
                        options,
                        progress);
        DrainResult result = drain.run();
        Map<String, String> failed = new TreeMap<>(result.failed());
        for (VmRecord vm : cluster.store().latest().vms().values()) {
            if (Migration.of(vm) instanceof Migration migration
                    && migration.target().equals(node)) {
                failed.put(
                        vm.name(),
                        "it is migrating to that node; drain the node again afterwards.");
            }
        }
        DrainResult vms =
                new DrainResult(
                        result.migrated(),
                        failed,
                        result.anchoredConnections(),
                        Map.of(),
                        Map.of(),
                        drain.wasCancelled());
        return vms.cancelled() ? vms : new DataDrain(cluster, node, options, progress).run(vms);
    }

    @Override
    public void undrain(String node) throws InterruptedException {
        cluster.store().commit(new MigrationChange.SetDrained(node, false));
    }
}
