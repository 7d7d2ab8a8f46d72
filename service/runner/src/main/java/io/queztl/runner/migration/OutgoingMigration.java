package io.queztl.runner.migration;

import io.queztl.api.migration.MigrationStatus;
import io.queztl.api.migration.MigrationStatus.Phase;
import io.queztl.api.migration.SendRequest;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.Failpoints;
import io.queztl.linux.Log;
import io.queztl.machine.compute.ComputeService;
import io.queztl.runner.anchor.AnchorProcess;
import io.queztl.runner.anchor.NetworkSender;
import io.queztl.runner.gpu.GpuMigration;
import io.queztl.store.vm.Place;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.migration.MigrationConnection;
import io.queztl.vmm.migration.MigrationException;
import io.queztl.vmm.migration.MigrationProgress;
import io.queztl.vmm.migration.MigrationResult;
import io.queztl.vmm.migration.MigrationSender;
import io.queztl.vmm.migration.MigrationSettings;
import io.queztl.vmm.migration.MigrationStep;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/**
 * One migration at its source, on a thread of its own. Any thread may query, cancel and finish it.
 *
 * <pre>
 *   PRE_COPY ─▶ SWITCHOVER ─┬─▶ (POST_COPY) ─▶ COMPLETED | LOST
 *      │           │        └─▶ UNDECIDED ───▶ COMPLETED | FAILED
 *      └───────────┴─▶ FAILED | CANCELLED
 * </pre>
 *
 * <p>The folder is marked as leaving before anything is sent, so no sync lies in the downtime.
 */
final class OutgoingMigration {
    /** How long the switchover waits for requests that are being served. */
    private static final long REQUEST_SECONDS = 20;

    private final SourceVm vm;
    private final SendRequest request;
    private final Lock switchover;
    private final AnchorProcess anchor;
    private final Thread thread;

    /** Whether the guest has run at the target; empty if this VM has ended without knowing. */
    private final CompletableFuture<Optional<Boolean>> verdict = new CompletableFuture<>();

    private boolean holdsSwitchover;

    // guarded by this
    private MigrationStatus status;
    private @Nullable MigrationSender sender;
    private final List<MigrationConnection> connections = new ArrayList<>();
    private boolean cancelled;

    /**
     * Prepares a migration.
     *
     * @param switchover is held from the pause until the guest resumes or has left; one thread
     *     takes it and another releases it
     */
    OutgoingMigration(SourceVm vm, SendRequest request, Lock switchover) {
        this.vm = vm;
        this.request = request;
        this.switchover = switchover;
        anchor = new AnchorProcess(vm.home(), vm.lock().vm().id(), vm.name());
        status = MigrationStatus.of(request.migration(), Phase.PRE_COPY, null);
        thread = Thread.ofPlatform().daemon().name("queztl-migration").unstarted(this::run);
    }

    /** Marks the folder, and starts to send. */
    void start() throws IOException {
        if (!request.sameNode()) {
            vm.lock().vm().place(new Place(request.ticket().epoch(), Place.State.LEAVING, id()));
        } else {
            // Takes up the grant to connect to this name, which the target is about to take.
            boolean _ = RuntimeFolder.of(vm.home()).isInUse(vm.name());
        }
        thread.start();
    }

    String id() {
        return request.migration();
    }

    AnchorProcess anchor() {
        return anchor;
    }

    boolean isSameNode() {
        return request.sameNode();
    }

    synchronized MigrationStatus status() {
        return status;
    }

    boolean hasEnded() {
        Phase phase = status().phase();
        return !phase.active() && phase != Phase.UNDECIDED;
    }

    /** Whether the guest has run at the target, and so will never run here again. */
    boolean hasLeft() {
        Phase phase = status().phase();
        return phase == Phase.COMPLETED || phase == Phase.LOST;
    }

    /** Waits until the migration has ended or is undecided, and returns its status. */
    synchronized MigrationStatus await(long millis) throws InterruptedException {
        long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
        while (status.phase().active() && end - System.nanoTime() > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
        }
        return status;
    }

    /** Returns false if the target may already run the guest. */
    boolean cancel() {
        MigrationSender running;
        synchronized (this) {
            if (!status.phase().active()) {
                return hasEnded() && !hasLeft();
            }
            running = sender;
            if (running == null) {
                cancelled = true;
                return true;
            }
        }
        return running.cancel();
    }

    /** Applies the target's verdict, and waits a limited time for its effect. */
    void finish(boolean ran, long millis) throws InterruptedException {
        verdict.complete(Optional.of(ran));
        if (ran ? !request.options().postCopy() : !cancel()) {
            disconnect(); // the source may be waiting for a target that hangs
        }
        thread.join(millis);
    }

    /** Called when the machine has ended: waits for the thread. */
    void awaitEnd() throws InterruptedException {
        verdict.complete(Optional.empty());
        thread.join();
    }

    private void run() {
        MigrationStatus last;
        try {
            last = migrate();
        } catch (IOException | InterruptedException | CommandException | VmException e) {
            last = failed(e);
        } catch (RuntimeException e) {
            Log.error(OutgoingMigration.class, "a migration has met a bug; please report it.", e);
            last = failed(new IOException("an error in Queztl, please report it: " + e));
        }
        disconnect();
        vm.files().record(last);
        try {
            if (last.phase() != Phase.UNDECIDED) {
                vm.files()
                        .finish(
                                id(),
                                last.phase() == Phase.COMPLETED || last.phase() == Phase.LOST);
            }
        } catch (IOException e) {
            // The folder stays marked as leaving until the node finishes the migration.
            Log.warn(
                    OutgoingMigration.class,
                    "cannot record the end of a migration",
                    e,
                    "the VM counts as migrating until the daemon has done that;"
                            + " check the data folder's disk");
        }
        update(last);
        if (holdsSwitchover) {
            switchover.unlock();
        }
    }

    private MigrationStatus migrate() throws IOException, InterruptedException {
        Failpoints.reach(vm.home(), "source-connecting");
        MigrationSender configured = connect();
        synchronized (this) {
            if (cancelled) {
                return cancelled();
            }
            sender = configured;
        }
        try {
            MigrationResult result = configured.run(() -> {});
            return new MigrationStatus(
                    id(),
                    Phase.COMPLETED,
                    result.sentBytes(),
                    0,
                    result.rounds(),
                    result.throttlePercent(),
                    TimeUnit.MICROSECONDS.convert(result.total()),
                    TimeUnit.MICROSECONDS.convert(result.downtime()),
                    null);
        } catch (MigrationException e) {
            return switch (e.failure()) {
                case CANCELLED -> cancelled();
                case FAILED -> failed(e);
                case UNDECIDED -> decide(configured, e);
                case LOST ->
                        status().in(
                                        Phase.LOST,
                                        "post-copy of VM '%s' has failed: %s; the VM has ended, and 'queztl start %s' boots it from its disk."
                                                .formatted(vm.name(), e.getMessage(), vm.name()));
            };
        }
    }

    private MigrationSender connect() throws IOException {
        SourceDisks disks = vm.disks();
        MigrationSender configured =
                new MigrationSender(vm.machine(), open(MigrationSockets.Role.STREAM))
                        .settings(
                                MigrationSettings.DEFAULT.withBandwidth(
                                        request.options().bytesPerSecond()))
                        .extension(new RunSender(vm, vm.setup(disks, request), request))
                        .onProgress(this::progress)
                        .onStep(this::step);
        if (request.sameNode()) {
            configured.sameHost();
        } else {
            configured.extension(new RunFiles.Sender(vm.lock().vm()));
        }
        configured.extension(new NetworkSender(vm.machine(), request, anchor));
        if (vm.machine().gpu() instanceof ComputeService gpu) {
            configured.extension(new GpuMigration.Sender(gpu));
        }
        if (vm.journal().isFollowed()) {
            configured.extension(new JournalHandOver.Sender(vm.journal()));
        }
        if (!request.copiedVolumes().isEmpty()) {
            configured.extension(new VolumeCopy.Sender(vm.home(), request.copiedVolumes()));
        }
        configured.disks(disks.transfers(request.sameNode()));
        if (request.options().postCopy()) {
            configured.postCopy(open(MigrationSockets.Role.PAGES));
        }
        return configured;
    }

    private MigrationConnection open(MigrationSockets.Role role) throws IOException {
        MigrationConnection connection = MigrationSockets.connect(request, role);
        synchronized (this) {
            connections.add(connection);
        }
        return connection;
    }

    private synchronized void disconnect() {
        for (MigrationConnection connection : connections) {
            try {
                connection.closer().close();
            } catch (IOException e) {
                Log.debug(OutgoingMigration.class, "the connection of a migration", e);
            }
        }
    }

    /** The source has sent GO and received no answer. Within one node, it can ask the folder. */
    private MigrationStatus decide(MigrationSender paused, MigrationException silence)
            throws InterruptedException {
        MigrationStatus undecided =
                status().in(
                                Phase.UNDECIDED,
                                "VM '%s' is paused until its target reports whether it runs there: %s."
                                        .formatted(vm.name(), silence.getMessage()));
        vm.running().pausedByMigration(true);
        update(undecided);
        Optional<Boolean> ran = request.sameNode() ? settleHere() : verdict.join();
        vm.running().pausedByMigration(false);
        if (ran.isEmpty()) {
            return undecided;
        }
        if (ran.get()) {
            paused.abandon();
            return undecided.in(Phase.COMPLETED, null);
        }
        try {
            paused.resume();
        } catch (MigrationException e) {
            vm.machine().fail("cannot resume the VM after a failed migration: " + e.getMessage());
            return failed(e);
        }
        return failed(silence);
    }

    private Optional<Boolean> settleHere() throws InterruptedException {
        try {
            return Optional.of(vm.files().settle(id()));
        } catch (IOException e) {
            Log.warn(
                    OutgoingMigration.class,
                    "cannot record the verdict of a migration",
                    e,
                    "the VM stays paused until its node decides; check the data"
                            + " folder's disk");
            return verdict.join();
        }
    }

    private MigrationStatus cancelled() {
        return status().in(
                        Phase.CANCELLED,
                        "the migration of VM '%s' was cancelled.".formatted(vm.name()));
    }

    private synchronized MigrationStatus failed(Exception e) {
        String reason = String.valueOf(e.getMessage()).replaceFirst("[.]$", "");
        return cancelled
                ? cancelled()
                : status.in(
                        Phase.FAILED, "cannot migrate VM '%s': %s.".formatted(vm.name(), reason));
    }

    private synchronized void update(MigrationStatus next) {
        status = next;
        notifyAll();
    }

    private synchronized void progress(MigrationProgress now) {
        status =
                new MigrationStatus(
                        id(),
                        status.phase(),
                        now.sentBytes(),
                        now.remainingBytes(),
                        now.round(),
                        now.throttlePercent(),
                        0,
                        0,
                        status.error());
    }

    private void step(MigrationStep step) {
        if (step == MigrationStep.SOURCE_CONVERGED && !holdsSwitchover) {
            excludeRequests();
            update(status().in(Phase.SWITCHOVER, null));
        } else if (step == MigrationStep.SOURCE_POST_COPY) {
            update(status().in(Phase.POST_COPY, null));
        }
        Failpoints.reach(vm.home(), step.label());
    }

    /** A pause, a signal or input after the final state would be lost. */
    private void excludeRequests() {
        try {
            holdsSwitchover = switchover.tryLock(REQUEST_SECONDS, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        if (!holdsSwitchover) {
            throw new CommandException(
                    ErrorCode.CONFLICT, "its guest does not accept a client's request.");
        }
    }
}
