package io.queztl.cluster.migration;

import io.queztl.api.VmDefinition;
import io.queztl.api.VmInfo;
import io.queztl.api.VmRef;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.cluster.MigrationResult;
import io.queztl.api.cluster.NodeLending;
import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.Backoff;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.scheduler.Demand;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.VmRecord;
import io.queztl.linux.Log;
import io.queztl.node.migration.MigrationEndpoint;
import io.queztl.store.vm.Anchors;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** This node's {@link MigrationSource}. It has a thread for each {@link Coordinator}. */
final class Departures implements MigrationSource {
    private static final int POLL_MILLIS = 50;

    private final Cluster cluster;
    private final Reconciler reconciler;
    private final VmCopies copies;
    private final MigrationEndpoint endpoint;
    private final Map<String, Running> running = new ConcurrentHashMap<>();

    private record Running(Coordinator coordinator, FutureTask<MigrationResult> task) {}

    Departures(
            Cluster cluster, Reconciler reconciler, VmCopies copies, MigrationEndpoint endpoint) {
        this.endpoint = endpoint;
        this.cluster = cluster;
        this.reconciler = reconciler;
        this.copies = copies;
    }

    /** Returns whether a coordinator is at work on a VM. */
    boolean isCoordinated(String vm) {
        return running.containsKey(vm);
    }

    @Override
    public MigrationResult migrate(
            String vm,
            @Nullable String target,
            MigrationOptions options,
            Consumer<MigrationProgress> progress)
            throws IOException, InterruptedException {
        if (target == null || target.equals(cluster.self())) {
            return cluster.local()
                    .migrations()
                    .migrate(persistent(vm).id(), null, options, progress)
                    .within(cluster.self());
        }
        StoredVm stored = persistent(vm);
        cluster.store().latest().member(target);
        // The coordinator never waits for the caller, who may be slow or gone.
        BlockingQueue<MigrationProgress> reports = new ArrayBlockingQueue<>(64);
        Coordinator coordinator =
                new Coordinator(
                        cluster, reconciler, endpoint, stored, target, options, reports::offer);
        if (options.check()) {
            return coordinator.run();
        }
        concludeEarlier(stored);
        FutureTask<MigrationResult> task = start(stored, coordinator);
        Backoff backoff = new Backoff(POLL_MILLIS / 5);
        while (!task.isDone() || !reports.isEmpty()) {
            if (reports.poll(backoff.millis(), TimeUnit.MILLISECONDS)
                    instanceof MigrationProgress report) {
                progress.accept(report);
            }
        }
        try {
            return task.get();
        } catch (ExecutionException e) {
            throw e.getCause() instanceof RuntimeException failure ? failure : stopped(stored, e);
        } catch (CancellationException e) {
            throw stopped(stored, e);
        }
    }

    private StoredVm persistent(String vm) {
        VmRef found = cluster.local().resolve(vm);
        if (found.id() == null) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot migrate VM '%s': only persistent VMs migrate; start it with 'run -d', without --rm."
                            .formatted(vm));
        }
        return cluster.local().store().get(found.id());
    }

    private CommandException stopped(StoredVm vm, Exception cause) {
        return new CommandException(
                ErrorCode.UNAVAILABLE,
                "the daemon of node '%s' is exiting; 'queztl ps' shows where VM '%s' ends up."
                        .formatted(cluster.self(), vm.title()),
                cause);
    }

    /** Waits for a cancelled migration, and ends one that was left behind. */
    private void concludeEarlier(StoredVm vm) throws IOException, InterruptedException {
        while (running.get(vm.id()) instanceof Running earlier) {
            if (!earlier.coordinator().isCancelled()) {
                throw busy(vm);
            }
            Thread.sleep(POLL_MILLIS);
        }
        Migration migration = Migration.of(cluster.store().latest().vms().get(vm.id()));
        if (migration != null && migration.source().equals(cluster.self())) {
            if (isCoordinated(vm.id()) || copies.isSending(vm.id(), migration.id())) {
                throw busy(vm);
            }
            try {
                reconciler.concludeAsSource(migration);
            } catch (CommandException e) {
                throw MigrationErrors.undecided(vm.title(), migration, e);
            }
        } else if (migration != null) {
            reconciler.concludeAsTarget(migration);
        }
        reconciler.follow(vm.id());
    }

    private static CommandException busy(StoredVm vm) {
        return new CommandException(
                ErrorCode.CONFLICT,
                "VM '%1$s' is already migrating; wait for it, or run 'queztl migrate --cancel %1$s'."
                        .formatted(vm.title()));
    }

    private FutureTask<MigrationResult> start(StoredVm vm, Coordinator coordinator) {
        FutureTask<MigrationResult> task =
                new FutureTask<>(() -> {
                    try {
                        MigrationResult result = coordinator.run();
                        cluster.log()
                                .accept(
                                        "VM '%s' has migrated to node '%s'"
                                                .formatted(vm.title(), result.target()));
                        return result;
                    } catch (CommandException e) {
                        cluster.log().warn(String.valueOf(e.getMessage()));
                        throw e;
                    } finally {
                        running.remove(vm.id());
                    }
                });
        if (running.putIfAbsent(vm.id(), new Running(coordinator, task)) != null) {
            throw busy(vm);
        }
        Thread.ofPlatform().daemon().name("queztl-migration").start(task);
        return task;
    }

    @Override
    public void cancel(String vm, boolean force) throws IOException, InterruptedException {
        StoredVm stored =
                cluster.local().store().folder(vm) instanceof StoredVm any ? any : persistent(vm);
        if (running.get(stored.id()) instanceof Running current && current.coordinator().cancel()) {
            return;
        }
        // A migration within this node needs no quorum.
        ClusterState state = stored.isHere() ? cluster.store().current() : cluster.store().latest();
        Migration migration = Migration.of(state.vms().get(stored.id()));
        if (migration == null) {
            cancelUnrecorded(stored, force);
            return;
        }
        if (!migration.source().equals(cluster.self())) {
            throw MigrationErrors.tooLate(stored.title(), migration.target());
        }
        if (copies.isSending(stored.id(), migration.id())) {
            if (!copies.cancel(stored.id(), migration.id())) {
                throw MigrationErrors.tooLate(stored.title(), migration.target());
            }
            return;
        }
        try {
            reconciler.concludeAsSource(migration);
        } catch (CommandException e) {
            if (StoredDefinition.placement(stored).failsOver()) {
                // Its target may still have a lease, and may have written to a shared disk.
                throw MigrationErrors.failsOver(stored.title(), migration);
            }
            if (!force) {
                throw MigrationErrors.undecided(stored.title(), migration, e);
            }
            reconciler.concludeAlone(migration);
        }
        reconciler.follow(stored.id());
        if (!Files.isDirectory(stored.folder()) || !stored.isHere()) {
            throw MigrationErrors.tooLate(stored.title(), migration.target());
        }
    }

    /** The VM migrates within this node, or the record of its migration is gone. */
    private void cancelUnrecorded(StoredVm vm, boolean force)
            throws IOException, InterruptedException {
        Place place = vm.place();
        if (place.state() != Place.State.LEAVING || place.migration() == null) {
            if (!vm.isHere() || !vm.running()) {
                throw MigrationErrors.notMigrating(vm.title());
            }
            if (!cluster.local().call(vm.id(), new Operation.MigrationCancel(null)).cancelled()) {
                throw MigrationErrors.tooLate(vm.title(), cluster.self());
            }
            return;
        }
        VmRecord record = cluster.store().current().vms().get(vm.id());
        if (record != null && record.epoch() >= place.epoch()) {
            reconciler.follow(vm.id());
            if (!record.node().equals(cluster.self())) {
                throw MigrationErrors.tooLate(vm.title(), record.node());
            }
        } else if (force) {
            copies.keep(vm.id(), place);
        } else {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the cluster has no record of the migration of VM '%s'; if the VM runs on no other node, add --force to resume it."
                            .formatted(vm.title()));
        }
    }

    @Override
    public List<Resident> residents() throws IOException {
        List<Resident> residents = new ArrayList<>();
        List<VmInfo> vms = new ArrayList<>(cluster.local().list(true));
        vms.sort(Comparator.comparing(VmInfo::active).reversed());
        for (VmInfo vm : vms) {
            Demand demand = new Demand(0, 0);
            if (vm.active()
                    && vm.id() != null
                    && cluster.local().inspect(vm.id()).definition()
                            instanceof VmDefinition definition) {
                demand = Demand.of(definition.spec());
            }
            residents.add(new Resident(vm.id(), vm.name(), demand, vm.accelerator()));
        }
        return residents;
    }

    @Override
    public List<String> sharedVms() {
        return cluster.shares().list().stream().map(NodeLending.Share::vm).toList();
    }

    @Override
    public int anchoredConnections() {
        return anchoredConnections(cluster.home(), null);
    }

    /**
     * @param vm null for all VMs
     */
    static int anchoredConnections(Home home, @Nullable String vm) {
        try {
            return Anchors.of(home).list().stream()
                    .filter(each -> vm == null || vm.equals(each.vmId()))
                    .mapToInt(Anchors.Entry::connections)
                    .sum();
        } catch (IOException e) {
            Log.warn(
                    Departures.class,
                    "cannot count the connections that this node relays",
                    e,
                    "switching it off may reset some; check the runtime folder");
            return 0;
        }
    }

    /** Interrupts the coordinators. Runners that are sending continue. */
    void close() {
        running.values().forEach(each -> each.task().cancel(true));
    }
}
