package io.queztl.runner.migration;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.ControlConnection;
import io.queztl.api.control.ControlException;
import io.queztl.api.control.ControlServer;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.migration.MigrationStatus;
import io.queztl.api.migration.MigrationStatus.Phase;
import io.queztl.api.migration.RunnerDescription;
import io.queztl.api.migration.SendRequest;
import io.queztl.base.CommandException;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.json.JsonObject;
import io.queztl.base.json.RecordJson;
import io.queztl.linux.Reasons;
import io.queztl.runner.anchor.AnchorProcess;
import io.queztl.runner.checkpoint.CheckpointExport;
import io.queztl.runner.control.ControlService;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.StampedLock;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Serves the control socket of a VM that can migrate. It handles the requests about migrations, and
 * decides when the others reach the {@link ControlService}: queries always, changes only between
 * migrations, and input for the guest only outside the switchover.
 */
public final class MigrationControl implements ControlServer.Handler {
    /** Less than a client waits for an answer. */
    private static final long WAIT_MILLIS = 25_000;

    /** How long the programs of {@code exec} get to tell their clients that the VM has left. */
    private static final long EXEC_MILLIS = 500;

    private static final int POLL_MILLIS = 5;

    private final SourceVm vm;
    private final ControlService service;
    private final Future<Void> arrived;
    private final ReadWriteLock switchover = new StampedLock().asReadWriteLock();
    private final AtomicInteger programs = new AtomicInteger();

    // guarded by this
    private @Nullable OutgoingMigration last;
    private @Nullable String cancelledEarly;
    private final List<Operation<?>> changes = new ArrayList<>();
    private boolean closed;

    /**
     * Creates the handler.
     *
     * @param arrived completes when the VM has started, or the migration that brought it has ended
     */
    public MigrationControl(SourceVm vm, ControlService service, Future<Void> arrived) {
        this.vm = vm;
        this.service = service;
        this.arrived = arrived;
    }

    /**
     * Called when the machine has ended: waits for a migration that is under way.
     *
     * @return what relays the connections of a guest that has run at its target; otherwise null
     */
    public @Nullable AnchorProcess awaitEnd() throws InterruptedException {
        OutgoingMigration migration;
        synchronized (this) {
            closed = true;
            migration = last;
        }
        if (migration == null) {
            return null;
        }
        migration.awaitEnd();
        if (!migration.hasLeft()) {
            return null;
        }
        await(() -> programs.get() == 0, EXEC_MILLIS);
        return migration.anchor();
    }

    @Override
    public void serve(String name, JsonObject arguments, ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        Operation<?> operation = Operations.read(name, arguments);
        switch (operation) {
            case Operation.MigrationDescribe _ -> {
                answer(connection, describe());
                MigrationSockets.prepare();
            }
            case Operation.MigrationSend send -> answer(connection, send(send.request()));
            case Operation.MigrationQuery query -> answer(connection, status(query));
            case Operation.MigrationCancel cancel ->
                    answer(connection, new Operation.Cancellation(cancel(cancel.migration())));
            case Operation.MigrationFinish finish -> answer(connection, finish(finish));
            case Operation.Checkpoint request -> checkpoint(request, connection);
            case Operation.Mirror request -> answer(connection, vm.journal().perform(request));
            case Operation.Stop stop -> stop(operation, stop.force(), connection);
            case Operation.Kill kill -> stop(operation, kill.discard(), connection);
            case Operation.Shutdown _, Operation.HostShutdown _ ->
                    stop(operation, false, connection);
            case Operation.Pause _,
                    Operation.Resume _,
                    Operation.Signal _,
                    Operation.Input _,
                    Operation.Resize _ ->
                    outsideSwitchover(operation, connection);
            case Operation.Exec _, Operation.ResumeExec _ -> program(operation, connection);
            default -> {
                if (isQuery(operation)) {
                    service.serve(operation, connection);
                } else {
                    change(operation, connection);
                }
            }
        }
    }

    private static boolean isQuery(Operation<?> operation) {
        return switch (operation) {
            case Operation.Info _, Operation.Statistics _, Operation.Traffic _, Operation.Begun _ ->
                    true;
            case Operation.Addresses _ -> true;
            // A viewer stays for as long as it likes, and must not hold up a migration.
            case Operation.Display _, Operation.Screen _, Operation.Screenshot _ -> true;
            // A migration that has begun meanwhile must not leave the VM paused.
            case Operation.Fence fence -> !fence.on();
            case Operation.Limit limit -> limit.limits() == null;
            case Operation.Balloon balloon -> balloon.bytes() == null;
            case Operation.Size size -> size.cpus() == null && size.memoryBytes() == null;
            default -> false;
        };
    }

    private static void answer(ControlConnection connection, Record result) throws IOException {
        connection.answer(RecordJson.PLAIN.write(result));
    }

    // ---- other requests

    private synchronized @Nullable OutgoingMigration last() {
        return last;
    }

    private void program(Operation<?> operation, ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        programs.incrementAndGet();
        try {
            service.serve(operation, connection);
        } finally {
            programs.decrementAndGet();
        }
    }

    private void change(Operation<?> operation, ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        awaitArrival();
        beginChange(operation);
        try {
            service.serve(operation, connection);
        } finally {
            endChange(operation);
        }
    }

    private synchronized void beginChange(Operation<?> operation) throws ControlException {
        requireNoMigration();
        changes.add(operation);
    }

    @SuppressWarnings("ReferenceEquality") // two clients may send equal requests
    private synchronized void endChange(Operation<?> operation) {
        changes.removeIf(each -> each == operation);
    }

    /** No migration begins while a backup has the guest frozen or paused. */
    private void checkpoint(Operation.Checkpoint request, ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        awaitArrival();
        if (request.freezeGuest() || request.pause()) {
            beginChange(request);
        }
        try {
            vm.machine()
                    .hotDevices()
                    .whileUnchanged(() ->
                            new CheckpointExport(
                                    vm.machine(),
                                    vm.built().agent(),
                                    vm.disks().configs(),
                                    vm.lock().vm().folder(),
                                    vm.journal()))
                    .serve(request, connection, () -> endChange(request));
        } finally {
            endChange(request);
        }
    }

    private void outsideSwitchover(Operation<?> operation, ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        OutgoingMigration migration = last();
        boolean undecided = migration != null && migration.status().phase() == Phase.UNDECIDED;
        if (!switchover.readLock().tryLock(undecided ? 0 : WAIT_MILLIS, TimeUnit.MILLISECONDS)) {
            throw migrating();
        }
        try {
            migration = last();
            if (migration != null && migration.hasLeft()) {
                forward(migration, operation, connection);
            } else {
                service.serve(operation, connection);
            }
        } finally {
            switchover.readLock().unlock();
        }
    }

    /** A stop cancels a migration; if it is too late for that, it concerns the target. */
    private void stop(Operation<?> operation, boolean force, ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        OutgoingMigration migration = last();
        if (migration != null && !(migration.cancel() && force)) {
            Phase phase = migration.await(WAIT_MILLIS).phase();
            if (migration.hasLeft()) {
                forward(migration, operation, connection);
                return;
            }
            if (phase.active() || phase == Phase.UNDECIDED && !force) {
                throw migrating();
            }
        }
        service.serve(operation, connection);
    }

    private void forward(
            OutgoingMigration migration, Operation<?> operation, ControlConnection connection)
            throws ControlException, IOException {
        if (!migration.isSameNode()) {
            throw new ControlException(vm.lock().vm().migrated());
        }
        try (ControlClient target = ControlClient.connect(RuntimeFolder.of(vm.home()), vm.name())) {
            answer(connection, Operations.ask(target, operation));
        } catch (CommandException e) {
            throw new ControlException(e);
        }
    }

    // ---- migrations

    private ControlException migrating() {
        return new ControlException(
                "VM '%s' is migrating; wait for the migration to end, or cancel it."
                        .formatted(vm.name()));
    }

    private void awaitArrival() throws ControlException, InterruptedException {
        if (!await(arrived::isDone, WAIT_MILLIS)) {
            throw migrating();
        }
    }

    private synchronized void requireNoMigration() throws ControlException {
        if (last != null && (!last.hasEnded() || last.hasLeft())) {
            throw migrating();
        }
    }

    private RunnerDescription describe() throws ControlException, InterruptedException {
        awaitArrival();
        requireNoMigration();
        await(vm::isSettled, WAIT_MILLIS);
        return describeNow();
    }

    private synchronized RunnerDescription describeNow() throws ControlException {
        if (closed || vm.machine().ended()) {
            throw cannot("it is ending");
        }
        if (!vm.isSettled() || !arrived.isDone()) {
            throw cannot("it is still starting; try again in a moment");
        }
        if (changes.stream().anyMatch(Operation.Attach.class::isInstance)) {
            throw cannot("a client is attached to its standard input; detach it first");
        }
        if (!changes.isEmpty()) {
            throw cannot(
                    "the request '%s' is in progress; try again later"
                            .formatted(Operations.name(changes.getFirst())));
        }
        try {
            return vm.describe();
        } catch (IOException e) {
            throw cannot("its files cannot be read: " + Reasons.of(e));
        } catch (CommandException | VmException e) {
            throw new ControlException(e);
        }
    }

    private ControlException cannot(String reason) {
        return new ControlException("cannot migrate VM '%s': %s.".formatted(vm.name(), reason));
    }

    private synchronized Operation.Done send(SendRequest request)
            throws ControlException, InterruptedException {
        if (find(request.migration()) != null || request.migration().equals(cancelledEarly)) {
            return new Operation.Done();
        }
        requireNoMigration();
        RunnerDescription now = describeNow();
        if (!now.revision().equals(request.revision())) {
            throw cannot("it was changed meanwhile; try again");
        }
        OutgoingMigration migration = new OutgoingMigration(vm, request, switchover.writeLock());
        try {
            now.requireMigratable(request.sameNode());
            vm.lock().vm().requireHere();
            vm.running().pauseIfSuspended();
            migration.start();
        } catch (IOException e) {
            throw cannot("its folder cannot be written: " + Reasons.of(e));
        } catch (CommandException e) {
            throw new ControlException(e);
        }
        last = migration;
        return new Operation.Done();
    }

    private synchronized @Nullable OutgoingMigration find(String id) {
        return last != null && last.id().equals(id) ? last : null;
    }

    private MigrationStatus status(Operation.MigrationQuery query) throws InterruptedException {
        OutgoingMigration migration = find(query.migration());
        if (migration != null) {
            return migration.await(Math.clamp(query.waitMillis(), 0, WAIT_MILLIS));
        }
        synchronized (this) {
            return query.migration().equals(cancelledEarly)
                    ? MigrationStatus.of(
                            query.migration(),
                            Phase.CANCELLED,
                            "the migration of VM '%s' was cancelled.".formatted(vm.name()))
                    : MigrationStatus.of(query.migration(), Phase.UNKNOWN, null);
        }
    }

    private synchronized boolean cancel(@Nullable String id) throws ControlException {
        OutgoingMigration migration = id == null ? last : find(id);
        if (id == null && (migration == null || migration.hasEnded() && !migration.hasLeft())) {
            if (arrived.isDone()) {
                throw new ControlException("VM '%s' is not migrating.".formatted(vm.name()));
            }
            return false;
        }
        if (migration == null) {
            cancelledEarly = id; // its request may still be on its way
            return true;
        }
        return migration.cancel();
    }

    private Operation.Done finish(Operation.MigrationFinish finish)
            throws ControlException, InterruptedException {
        OutgoingMigration migration = find(finish.migration());
        if (migration == null) {
            cancel(finish.migration());
            return new Operation.Done();
        }
        migration.finish(finish.ran(), WAIT_MILLIS);
        if (!migration.hasEnded() && !vm.machine().ended()) {
            throw migrating();
        }
        return new Operation.Done();
    }

    private static boolean await(BooleanSupplier condition, long millis)
            throws InterruptedException {
        long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() - end > 0) {
                return false;
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
        return true;
    }
}
