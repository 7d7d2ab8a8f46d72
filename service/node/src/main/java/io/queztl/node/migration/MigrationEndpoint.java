package io.queztl.node.migration;

import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.migration.MigrationIds;
import io.queztl.api.migration.MigrationStatus;
import io.queztl.api.migration.MigrationStatus.Phase;
import io.queztl.api.migration.ReceiveRequest;
import io.queztl.api.migration.RunnerDescription;
import io.queztl.api.migration.SendRequest;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.store.vm.IncomingLock;
import io.queztl.store.vm.MigrationFiles;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The source and the target of live migrations on one node. Its state is in the runners and the
 * VMs' folders, so any process may make any call, and repeat it. {@code vm} is a VM's id.
 *
 * <pre>
 *   source:  describe            send   status*           finish
 *   target:     check   receive                   settle
 * </pre>
 *
 * <p>After {@code send}, the two runners complete the migration without their nodes.
 */
public final class MigrationEndpoint {
    /** How long a runner may take to release a VM, or to take it over. */
    private static final Duration LOCK_TIMEOUT = Duration.ofSeconds(20);

    private static final int POLL_MILLIS = 10;

    /** A status query returns as soon as its migration ends, or after this time. */
    private static final long STATUS_MILLIS = 100;

    private final Home home;
    private final VmStore store;
    private final TargetLauncher launcher;

    /** Creates the endpoint of a node. */
    public MigrationEndpoint(Home home) {
        this.home = home;
        store = VmStore.of(home);
        launcher = new TargetLauncher(home);
    }

    /** Returns whether the caller must copy a file of the VM's folder before {@link #receive}. */
    public static boolean isCopied(RunnerDescription source, String relativePath) {
        return !MigrationFiles.isOfThisNode(relativePath)
                && !source.streamed().contains(relativePath);
    }

    // ---- source

    /**
     * Asks a running VM what its migration needs.
     *
     * @throws CommandException if it is not running, is migrating, or its process is too old
     */
    public RunnerDescription describe(String vm) {
        return ask(stored(vm), new Operation.MigrationDescribe());
    }

    /** Starts a migration, and returns at once. The VM refuses changes until it has ended. */
    public void send(String vm, SendRequest request) {
        ask(stored(vm), new Operation.MigrationSend(request));
    }

    /**
     * Returns the state of a migration, also after its source has exited or was killed. For an
     * active one, it waits a moment for the end, so callers can poll without a delay.
     *
     * @throws CommandException if the source's process hangs
     */
    public MigrationStatus status(String vm, String migration) throws InterruptedException {
        StoredVm stored = store.folder(vm);
        if (stored == null) {
            return MigrationStatus.of(migration, Phase.UNKNOWN, null);
        }
        MigrationStatus status =
                askIfRunning(
                        stored, migration, new Operation.MigrationQuery(migration, STATUS_MILLIS));
        if (status != null && status.phase() != Phase.UNKNOWN) {
            return status;
        }
        Place place = stored.place();
        boolean ours = migration.equals(place.migration());
        if (ours && place.state() == Place.State.LEAVING) {
            return MigrationStatus.of(
                    migration,
                    Phase.UNDECIDED,
                    "the process of VM '%s' ended during its migration.".formatted(stored.title()));
        }
        status = MigrationFiles.of(stored).recorded(migration);
        if (status != null) {
            return status;
        }
        boolean left = ours && place.state() == Place.State.LEFT;
        return MigrationStatus.of(migration, left ? Phase.COMPLETED : Phase.UNKNOWN, null);
    }

    /**
     * Cancels a migration.
     *
     * @return false if the target may already run the guest; {@link #settle} then tells
     */
    public boolean cancel(String vm, String migration) throws InterruptedException {
        StoredVm stored = store.folder(vm);
        if (stored == null
                || migration.equals(stored.place().migration()) && stored.place().hidden()) {
            return false;
        }
        Operation.Cancellation answer =
                askIfRunning(stored, migration, new Operation.MigrationCancel(migration));
        return answer == null ? stored.isHere() : answer.cancelled();
    }

    /**
     * Applies the result of {@link #settle} to the source, even if its process is dead.
     *
     * @param ran true to release the VM, false to resume it
     */
    public void finish(String vm, String migration, boolean ran)
            throws IOException, InterruptedException {
        StoredVm stored = store.folder(vm);
        if (stored == null) {
            return;
        }
        askIfRunning(stored, migration, new Operation.MigrationFinish(migration, ran));
        MigrationFiles.of(stored).finish(migration, ran);
        if (stored.place().state() == Place.State.LEFT) {
            await(() -> !stored.running());
        }
    }

    // ---- target

    /**
     * Checks that this node can run a VM of another node. It changes nothing.
     *
     * @throws CommandException that names the first reason why it cannot
     */
    public void check(RunnerDescription source, MigrationOptions options)
            throws IOException, InterruptedException {
        source.requireMigratable(false);
        launcher.check(source, options);
    }

    /**
     * Has a runner start and warm up now, for the next {@link #receive} within ten minutes. The
     * caller must {@link #close} this endpoint.
     */
    public void expect() {
        launcher.standby().prepare();
    }

    /** Ends the runner of {@link #expect}, if it is unused. */
    public void close() {
        launcher.standby().close();
    }

    /**
     * Starts a runner that waits for a VM whose folder is {@link Place.State#ARRIVING}.
     *
     * @return the port that it listens on
     */
    public int receive(String vm, ReceiveRequest request) throws IOException, InterruptedException {
        StoredVm stored = stored(vm);
        if (stored.place().state() != Place.State.ARRIVING || request.sameNode()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot receive VM '%s': its folder on this node is not prepared for that."
                            .formatted(stored.title()));
        }
        return launcher.receive(stored, request, null);
    }

    /**
     * Returns whether the guest has run on this node, durably, even if its runner is dead or hangs.
     * If it has not, it never will: a migration that is still under way is aborted.
     */
    public boolean settle(String vm, String migration) throws IOException, InterruptedException {
        StoredVm stored = store.folder(vm);
        if (stored == null || !MigrationFiles.of(stored).settle(migration)) {
            return false;
        }
        // The runner answers requests once it has exchanged its locks.
        await(() -> {
            IncomingLock.Holder holder = IncomingLock.holder(stored);
            return holder == null || !holder.migration().equals(migration);
        });
        return true;
    }

    private StoredVm stored(String vm) {
        StoredVm stored = store.folder(vm);
        if (stored == null) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND, "there is no VM '%s' on this node.".formatted(vm));
        }
        return stored;
    }

    /** Sends an operation to a VM's runner. */
    <R extends Record> R ask(StoredVm vm, Operation<R> operation) {
        if (!vm.running()) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND, "VM '%s' is not running.".formatted(vm.title()));
        }
        try (ControlClient client = ControlClient.connect(RuntimeFolder.of(home), vm.title())) {
            return Operations.ask(client, operation);
        }
    }

    /** Like {@link #ask}; null if the source of the migration has exited, or is exiting. */
    private <R extends Record> @Nullable R askIfRunning(
            StoredVm vm, String migration, Operation<R> operation) throws InterruptedException {
        long deadline = System.nanoTime() + LOCK_TIMEOUT.toNanos();
        while (vm.running() && vm.place().state() != Place.State.ARRIVING) {
            try {
                return ask(vm, operation);
            } catch (CommandException e) {
                // Within one node, the target's lock outlasts a source that was killed.
                boolean replaced =
                        MigrationIds.isSameNode(migration) && !MigrationFiles.of(vm).hasSource();
                if (e.code() != ErrorCode.NOT_FOUND || System.nanoTime() - deadline > 0) {
                    throw e;
                }
                if (replaced) {
                    return null;
                }
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
        return null;
    }

    /** Waits for a condition, for a limited time. */
    private static void await(BooleanSupplier condition) throws InterruptedException {
        long deadline = System.nanoTime() + LOCK_TIMEOUT.toNanos();
        while (!condition.getAsBoolean() && System.nanoTime() - deadline < 0) {
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
    }
}
