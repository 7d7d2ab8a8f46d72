package io.queztl.vmm.migration;

import io.queztl.vmm.builder.VirtualMachine;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends a running machine to a {@link MigrationReceiver}, once.
 *
 * <pre>
 *   source                                     target
 *   offer ───────────────────────────────────▶ builds its machine
 *   rounds of disks and memory ──────────────▶
 *   pauses; the rest and the state ──────────▶ flushes and restores
 *                                  ◀── READY ─
 *   commits the hand-over ────────── GO ─────▶ commits the hand-over, starts the guest
 *   ends the VM                    ◀── RAN ───
 * </pre>
 *
 * <p>After any failure before GO the guest continues at the source. After GO it does so only if the
 * target replies with an error; without a reply it stays paused, and the caller decides. Hooks,
 * extensions and observers run on the migration's own thread.
 */
public final class MigrationSender {
    /** What the caller has set up. */
    record Plan(
            MigrationSettings settings,
            List<DiskTransfer> disks,
            boolean sameHost,
            @Nullable MigrationConnection pages,
            List<SourceExtension> extensions,
            Consumer<MigrationProgress> progress,
            Consumer<MigrationStep> steps) {}

    private final VirtualMachine machine;
    private final MigrationConnection connection;
    private final List<SourceExtension> extensions = new ArrayList<>();
    private MigrationSettings settings = MigrationSettings.DEFAULT;
    private @Nullable List<DiskTransfer> disks;
    private boolean sameHost;
    private @Nullable MigrationConnection pages;
    private Consumer<MigrationProgress> progress = report -> {};
    private Consumer<MigrationStep> steps = step -> {};

    // guarded by this
    private @Nullable SourceRun run;
    private boolean cancelled;

    /** Prepares the migration of a started machine; the connection is closed with it. */
    public MigrationSender(VirtualMachine machine, MigrationConnection connection) {
        this.machine = machine;
        this.connection = connection;
    }

    /** Sets the limits. */
    public MigrationSender settings(MigrationSettings limits) {
        settings = limits;
        return this;
    }

    /** Sets the transfer of each disk, in place of {@link MigrationDisk#usualTransfer}. */
    public MigrationSender disks(List<DiskTransfer> transfers) {
        disks = List.copyOf(transfers);
        return this;
    }

    /**
     * Hands over the file of the firmware's variables and, unless {@link #disks} says otherwise,
     * all writable disks.
     */
    public MigrationSender sameHost() {
        sameHost = true;
        return this;
    }

    /**
     * Starts the guest at the target after one pass over its memory; what it has written since
     * follows. Until that has arrived, the failure of either side ends the VM.
     *
     * @param requests a second connection, for the pages that the guest waits for
     */
    public MigrationSender postCopy(MigrationConnection requests) {
        pages = requests;
        return this;
    }

    /** Adds an extension. */
    public MigrationSender extension(SourceExtension extension) {
        extensions.add(extension);
        return this;
    }

    /** Sets the listener for progress: about ten calls a second, and none in the downtime. */
    public MigrationSender onProgress(Consumer<MigrationProgress> listener) {
        progress = listener;
        return this;
    }

    /** Sets the observer of steps, which may block, or throw to fail the migration. */
    public MigrationSender onStep(Consumer<MigrationStep> observer) {
        steps = observer;
        return this;
    }

    /**
     * Migrates the machine. When this returns, the guest runs at the target, and the machine here
     * has ended with {@link Outcome.Migrated}. An interrupt acts as {@link #cancel}.
     *
     * @param left records that the VM has left, between READY and GO
     * @throws MigrationException with the {@link MigrationException#failure state} of the VM
     */
    public MigrationResult run(HandOver left) throws MigrationException {
        FutureTask<MigrationResult> task = new FutureTask<>(begin(left)::run);
        // An interrupt of a thread that reads a disk would close the guest's image.
        Thread.ofPlatform().daemon().name("queztl-migration").start(task);
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return task.get();
                } catch (InterruptedException e) {
                    interrupted = true;
                    boolean _ = cancel();
                } catch (ExecutionException e) {
                    if (e.getCause() instanceof MigrationException failure) {
                        throw failure;
                    }
                    throw new IllegalStateException(e.getCause());
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private synchronized SourceRun begin(HandOver left) {
        if (run != null) {
            throw new IllegalStateException("a sender runs only once");
        }
        List<DiskTransfer> transfers =
                disks != null
                        ? disks
                        : MigrationDisk.of(machine).stream().map(this::transfer).toList();
        Plan plan =
                new Plan(
                        settings,
                        transfers,
                        sameHost,
                        pages,
                        List.copyOf(extensions),
                        progress,
                        steps);
        SourceRun begun = new SourceRun(machine, connection, plan, left);
        run = begun;
        if (cancelled) {
            boolean _ = begun.cancel();
        }
        return begun;
    }

    private DiskTransfer transfer(MigrationDisk disk) {
        return sameHost && !disk.config().readOnly()
                ? DiskTransfer.HAND_OVER
                : disk.usualTransfer();
    }

    /**
     * Makes {@link #run} fail with {@link MigrationException.Failure#CANCELLED}. Any thread may
     * call.
     *
     * @return false if the hand-over has begun, so that the migration continues
     */
    public synchronized boolean cancel() {
        cancelled = true;
        return run == null || run.cancel();
    }

    /**
     * Continues the guest here after {@link MigrationException.Failure#UNDECIDED}. The caller must
     * know that the target has not run it, and never will.
     *
     * @throws MigrationException if a disk cannot be opened again; the VM stays paused
     */
    public void resume() throws MigrationException {
        started().resume();
    }

    /**
     * Ends the VM here after {@link MigrationException.Failure#UNDECIDED}: the target has run it.
     */
    public void abandon() {
        started().abandon();
    }

    private synchronized SourceRun started() {
        return Objects.requireNonNull(run, "the migration has not run");
    }
}
