package io.queztl.cluster.migration;

import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.cluster.MigrationResult;
import io.queztl.api.cluster.MigrationTicket;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.migration.MigrationStatus;
import io.queztl.api.migration.RunnerDescription;
import io.queztl.api.migration.SendRequest;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.Failpoints;
import io.queztl.cluster.content.ContentPeer;
import io.queztl.cluster.content.ContentSender;
import io.queztl.cluster.content.GuestSupply;
import io.queztl.cluster.content.TransferMeter;
import io.queztl.cluster.content.Upload;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.network.NetworkPromotion;
import io.queztl.cluster.network.VmNetworking;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.MigrationChange;
import io.queztl.cluster.state.PlacementRules;
import io.queztl.cluster.state.Quorum;
import io.queztl.cluster.state.VmRecord;
import io.queztl.cluster.view.VmOwner;
import io.queztl.linux.Log;
import io.queztl.node.migration.MigrationEndpoint;
import io.queztl.store.transfer.ContentStore;
import io.queztl.store.transfer.FileSender;
import io.queztl.store.transfer.TreeSender;
import io.queztl.store.vm.OwnedVms;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One migration, from its source's daemon: check, record, copy files, start the runners, and
 * conclude. It runs on a thread of its own, and keeps nothing that the {@link Reconciler} would
 * need if the daemon died.
 */
final class Coordinator {
    private static final int POLL_MILLIS = 40;
    private static final int RETRY_MILLIS = 250;

    /** How long the caller waits for a silent target or a leader. The reconciler never gives up. */
    private static final Duration CONCLUDE_LIMIT = Duration.ofSeconds(10);

    /** How long the caller waits for the source's copy to be resumed or deleted. */
    private static final Duration FOLLOW_LIMIT = Duration.ofSeconds(2);

    /** How long the target may take to leave the VM's quorum. */
    private static final Duration QUORUM_LIMIT = Duration.ofSeconds(3);

    private final Cluster cluster;
    private final Reconciler reconciler;
    private final MigrationEndpoint endpoint;
    private final StoredVm vm;
    private final String target;
    private final MigrationOptions options;
    private final Consumer<MigrationProgress> progress;
    private final TransferMeter meter;
    private final MigrationTarget peer;
    private final ContentSender sender;
    private final long started = System.nanoTime();
    private @Nullable RunnerDescription runner;
    private @Nullable MigrationStatus status;
    private List<String> warnings = List.of();
    private volatile boolean cancelled;

    /** Set once a runner or the target, not this thread, decides the outcome. Guarded by this. */
    private @Nullable Migration released;

    Coordinator(
            Cluster cluster,
            Reconciler reconciler,
            MigrationEndpoint endpoint,
            StoredVm vm,
            String target,
            MigrationOptions options,
            Consumer<MigrationProgress> progress) {
        this.cluster = cluster;
        this.reconciler = reconciler;
        this.vm = vm;
        this.target = target;
        this.options = options;
        this.progress = progress;
        this.endpoint = endpoint;
        meter =
                new TransferMeter(
                        options.bytesPerSecond(), (sent, left) -> report("content", sent, left));
        peer = cluster.peers().service(target, MigrationTarget.class);
        sender =
                new ContentSender(
                        cluster.home(), cluster.peers().service(target, ContentPeer.class), meter);
    }

    /** Returns false if it is too late to be sure that the VM stays. */
    synchronized boolean cancel() throws InterruptedException {
        if (released == null || runner != null && endpoint.cancel(vm.id(), released.id())) {
            cancelled = true;
            meter.cancel();
        }
        return cancelled;
    }

    boolean isCancelled() {
        return cancelled;
    }

    MigrationResult run() throws InterruptedException {
        MigrationPlan plan;
        MigrationTarget.Destination destination;
        Migration migration;
        try {
            report("checking", 0, 0);
            plan = check();
            warnings = plan.warnings();
            NetworkPromotion promotion = new NetworkPromotion(cluster, plan.spec());
            promotion.check(target);
            destination =
                    peer.check(
                            plan.offer(
                                    promotion.without(plan.spec()),
                                    sender.identify(plan.contents()).values()));
            if (options.check()) {
                return result();
            }
            reach("daemon-checked");
            promotion.run(cluster.peers().service(cluster.self(), VmOwner.class)::register);
            migration = begin();
        } catch (IOException | CommandException e) {
            throw failure(e);
        }
        Exception problem = null;
        try {
            reach("daemon-begun");
            transfer(migration, plan, destination);
        } catch (IOException | CommandException e) {
            problem = e;
        }
        return conclude(migration, problem);
    }

    private MigrationPlan check() throws IOException, InterruptedException {
        ClusterState state = cluster.store().latest();
        if (state.member(target).drained()) {
            throw MigrationChange.BeginMigration.drained(target);
        }
        if (state.vms().get(vm.id()) instanceof VmRecord record) {
            PlacementRules.require(state, record, target);
        }
        vm.requireHere();
        runner = vm.running() ? endpoint.describe(vm.id()) : null;
        if (!options.byOwner()
                && (runner != null && runner.parent() != null
                        || OwnedVms.hasOwner(cluster.home(), vm.id()))) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "it belongs to a Java program on its node, and ends with that program.");
        }
        if (runner != null) {
            runner.requireMigratable(false);
        }
        MigrationPlan plan = new MigrationPlan(cluster.local(), vm, runner, options);
        new VmNetworking(cluster).prepareMigration(vm.id(), true);
        return plan;
    }

    private Migration begin() throws IOException, InterruptedException {
        if (!cluster.store().latest().vms().containsKey(vm.id())) {
            cluster.peers().service(cluster.self(), VmOwner.class).register(vm.id());
        }
        new VmNetworking(cluster).prepareMigration(vm.id(), false);
        VmRecord record = cluster.store().latest().vms().get(vm.id());
        long epoch = Math.max(record == null ? 0 : record.epoch(), vm.place().epoch()) + 1;
        Migration migration =
                new Migration(UUID.randomUUID().toString(), vm.id(), cluster.self(), target, epoch);
        cluster.store().commit(migration.begin());
        return migration;
    }

    private void transfer(
            Migration migration, MigrationPlan checked, MigrationTarget.Destination destination)
            throws IOException, InterruptedException {
        MigrationPlan plan = checked;
        if (runner == null) {
            cluster.local().store().leave(vm, migration.epoch(), migration.id());
            // It may have run, or been changed, since the check.
            plan = new MigrationPlan(cluster.local(), current(), null, options);
        }
        plan.belongings(migration).write(vm);
        copyFolder(migration, plan, destination);
        reach("daemon-copied");
        for (String volume : plan.uploadedVolumes()) {
            Path folder = VolumePaths.folder(cluster.home(), volume);
            meter.expect(TreeSender.allocatedBytes(folder));
            try (TreeSender tree = new TreeSender(folder)) {
                Upload.send(peer.volume(migration, volume), meter, tree::round);
            }
        }
        if (runner != null) {
            send(migration, plan, destination, runner);
            return;
        }
        release(migration);
        peer.accept(migration);
    }

    private StoredVm current() {
        return cluster.local().store().get(vm.id());
    }

    private void copyFolder(
            Migration migration, MigrationPlan plan, MigrationTarget.Destination destination)
            throws IOException, InterruptedException {
        VmSpec spec =
                new GuestSupply(cluster)
                        .supplyStored(
                                target,
                                plan.specAt(destination.folder()),
                                plan.needsImage(),
                                meter);
        peer.create(
                migration,
                plan.arrival(
                        spec, sender.send(plan.contents(), file -> file.startsWith(vm.folder()))));
        for (Path file : plan.files().values()) {
            meter.expect(ContentStore.allocatedBytes(file));
        }
        Upload.send(
                peer.files(migration),
                meter,
                out -> {
                    for (Map.Entry<String, Path> file : plan.files().entrySet()) {
                        FileSender.send(file.getValue(), file.getKey(), out);
                    }
                });
    }

    private void send(
            Migration migration,
            MigrationPlan plan,
            MigrationTarget.Destination destination,
            RunnerDescription described)
            throws IOException, InterruptedException {
        report("preparing", 0, 0);
        MigrationTicket ticket = MigrationTicket.issue(migration.epoch());
        List<String> volumes = plan.folderVolumes();
        int port = peer.receive(migration, ticket, plan.paths(destination));
        reach("daemon-prepared");
        awaitQuorumWithoutTarget();
        String host =
                NodeAddress.resolveForRunner(
                        cluster.store().current().member(target).address().host());
        synchronized (this) {
            release(migration);
            endpoint.send(
                    vm.id(),
                    new SendRequest(
                            migration.id(),
                            described.revision(),
                            ticket,
                            host,
                            port,
                            Arrivals.ports(cluster),
                            options,
                            volumes));
        }
        MigrationStatus now = endpoint.status(vm.id(), migration.id());
        while (now.phase().active()) {
            progress.accept(now.progress(vm.title()));
            now = endpoint.status(vm.id(), migration.id());
        }
        status = now;
    }

    /**
     * A failover needs each node of the VM's quorum, so the target should have left that before it
     * gets the VM. It stays if no other holder is current.
     */
    private void awaitQuorumWithoutTarget() throws InterruptedException {
        long end = System.nanoTime() + cluster.scaled(QUORUM_LIMIT).toNanos();
        ClusterState state = cluster.store().current();
        while (state.checkpoints().quorum(vm.id()) instanceof Quorum quorum
                && quorum.nodes().contains(target)
                && quorum.nodes().stream()
                        .anyMatch(node -> !node.equals(target) && !node.equals(cluster.self()))
                && end - System.nanoTime() > 0) {
            state = cluster.store().await(state.index(), Duration.ofMillis(RETRY_MILLIS));
        }
    }

    private synchronized void release(Migration migration) throws InterruptedIOException {
        requireNotCancelled();
        released = migration;
    }

    private synchronized boolean isReleased() {
        return released != null;
    }

    private MigrationResult conclude(Migration migration, @Nullable Exception problem)
            throws InterruptedException {
        Failpoints.reach(cluster.home(), "daemon-concluding");
        boolean left = migration.hasSet(vm.place(), Place.State.LEFT);
        boolean arrived;
        try {
            arrived = awaitOutcome(migration);
            Failpoints.reach(cluster.home(), "daemon-concluded");
            awaitFollow();
        } catch (IOException | CommandException e) {
            if (vm.place().state() == Place.State.LEAVING) {
                throw MigrationErrors.undecided(vm.title(), migration, e);
            }
            arrived = left; // the reconciler records it
        }
        String reason = status == null ? null : status.error();
        if (status != null && status.phase() == MigrationStatus.Phase.LOST) {
            throw MigrationErrors.lost(vm.title(), target, reason);
        }
        if (arrived) {
            if (runner != null
                    && (status == null || status.phase() != MigrationStatus.Phase.COMPLETED)) {
                requireSurvived();
            }
            return result();
        }
        if (status != null && status.phase() == MigrationStatus.Phase.CANCELLED) {
            cancelled = true;
        }
        throw failure(
                problem != null
                        ? problem
                        : new IOException(
                                Objects.requireNonNullElse(
                                        reason, "a process of the migration has ended")));
    }

    /** Asks the target about a guest whose source has not seen the migration complete. */
    private void requireSurvived() throws InterruptedException {
        // A target that has lost its source in post-copy takes a moment to end.
        Duration limit = options.postCopy() ? cluster.scaled(FOLLOW_LIMIT) : Duration.ZERO;
        long end = System.nanoTime() + limit.toNanos();
        VmInfo info;
        try {
            Node node = cluster.peers().service(target, Node.class);
            for (info = node.get(vm.id());
                    info.active() && end - System.nanoTime() > 0;
                    info = node.get(vm.id())) {
                Thread.sleep(RETRY_MILLIS);
            }
        } catch (CommandException e) {
            return; // the VM belongs to that node in any case
        }
        if (!info.active()) {
            throw MigrationErrors.ended(vm.title(), target, info.outcome());
        }
    }

    /** Returns whether the VM belongs to the target. */
    private boolean awaitOutcome(Migration migration) throws IOException, InterruptedException {
        if (!isReleased() && migration.hasSet(vm.place(), Place.State.LEAVING)) {
            endpoint.finish(vm.id(), migration.id(), false); // the target was never told to take it
        }
        long end = System.nanoTime() + cluster.scaled(CONCLUDE_LIMIT).toNanos();
        while (true) {
            try {
                if (migration.isIn(cluster.store().current())) {
                    reconciler.concludeAsSource(migration);
                }
                VmRecord record = cluster.store().latest().vms().get(vm.id());
                return record == null
                        ? vm.place().state() == Place.State.LEFT
                        : !record.node().equals(cluster.self());
            } catch (CommandException e) {
                if (end - System.nanoTime() < 0) {
                    throw e;
                }
                Thread.sleep(RETRY_MILLIS);
            }
        }
    }

    private void awaitFollow() throws InterruptedException {
        long end = System.nanoTime() + cluster.scaled(FOLLOW_LIMIT).toNanos();
        try {
            while (!reconciler.follow(vm.id()) && end - System.nanoTime() > 0) {
                Thread.sleep(POLL_MILLIS);
            }
        } catch (IOException | CommandException e) {
            Log.debug(Coordinator.class, "the end of a migration; the reconciler repeats it", e);
        }
    }

    private MigrationResult result() {
        return new MigrationResult(
                vm.title(),
                cluster.self(),
                target,
                runner != null,
                TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - started),
                status == null ? 0 : status.downtimeMicros(),
                meter.sentBytes() + (status == null ? 0 : status.sentBytes()),
                status == null ? 0 : status.round(),
                options.check() ? 0 : Departures.anchoredConnections(cluster.home(), vm.id()),
                warnings);
    }

    private CommandException failure(Exception cause) {
        return cancelled
                ? MigrationErrors.cancelled(vm.title())
                : MigrationErrors.failed(vm.title(), target, cause);
    }

    private void reach(String step) throws InterruptedIOException {
        Failpoints.reach(cluster.home(), step);
        requireNotCancelled();
    }

    private void requireNotCancelled() throws InterruptedIOException {
        if (cancelled) {
            throw new InterruptedIOException("the migration was cancelled");
        }
    }

    private void report(String phase, long sent, long remaining) {
        progress.accept(new MigrationProgress(vm.title(), phase, sent, remaining, 0, 0));
    }
}
