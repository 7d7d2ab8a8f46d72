package io.queztl.vmm.migration;

import io.queztl.linux.Log;
import io.queztl.vmm.builder.MigrationAccess;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.migration.MigrationException.Failure;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The source's side of one migration: the order of its steps, and what becomes of the VM when one
 * of them fails.
 */
final class SourceRun {
    /** How far the hand-over has come. */
    private enum Stage {
        /** The guest runs. */
        COPYING,
        /** The guest is paused; the migration can still be cancelled. */
        PAUSED,
        /** The hand-over is being committed here; the target has not been told. */
        LEAVING,
        /** GO may have reached the target. */
        GO_SENT,
        /** The target has confirmed that it runs. */
        RAN
    }

    private final VirtualMachine machine;
    private final MigrationAccess access;
    private final MigrationSender.Plan plan;
    private final HandOver left;
    private final FrameStream stream;
    private final StreamWatch watch;
    private final Replies replies;
    private final long start = System.nanoTime();
    private final AtomicBoolean undecided = new AtomicBoolean();

    private volatile Stage stage = Stage.COPYING; // leaves PAUSED under this object's lock
    private volatile long stageSince = start;
    private boolean committed;
    private @Nullable SourceTransfer transfer;
    private MigrationAccess.@Nullable Pause pause;

    SourceRun(
            VirtualMachine machine,
            MigrationConnection connection,
            MigrationSender.Plan plan,
            HandOver left) {
        this.machine = machine;
        this.plan = plan;
        this.left = left;
        access = machine.migration();
        stream = new FrameStream(connection, "target");
        watch = new StreamWatch(stream);
        replies = new Replies(stream, watch, plan.extensions(), plan.pages() != null);
    }

    /** Runs the migration on the calling thread, which must not be interrupted. */
    MigrationResult run() throws MigrationException {
        stream.writeVersion();
        watch.onTick(this::checkLimits);
        watch.start(plan.settings().silence());
        replies.start();
        boolean begun = false;
        try {
            access.begin();
            begun = true;
            return migrate();
        } catch (IOException | InterruptedException | RuntimeException | Error e) {
            throw recover(e, begun);
        } finally {
            try {
                stream.close();
                if (plan.pages() != null) {
                    plan.pages().close();
                }
                if (transfer != null) {
                    transfer.close();
                }
            } finally {
                if (begun) {
                    // A machine that stays paused must not be resumed by a snapshot.
                    if (pause == null) {
                        access.finish();
                    }
                    access.allowClose();
                }
            }
        }
    }

    private MigrationResult migrate() throws IOException, InterruptedException {
        watch.check();
        SourceTransfer sending = new SourceTransfer(machine, plan, stream, watch, replies);
        transfer = sending;
        sending.setUp();
        sending.preCopy();

        MigrationAccess.Pause paused = sending.pause();
        pause = paused;
        enter(Stage.PAUSED);
        sending.step(MigrationStep.SOURCE_PAUSED);
        sending.sendRest(paused);
        sending.step(MigrationStep.SOURCE_STATE_SENT);
        replies.await(FrameType.READY);
        sending.step(MigrationStep.SOURCE_READY);

        leave(sending);
        long untilGo = paused.nanos();
        enter(Stage.GO_SENT);
        stream.signal(FrameType.GO);
        plan.steps().accept(MigrationStep.SOURCE_GO_SENT);
        replies.await(FrameType.RAN);
        // GO took half of what the round trip has beyond the target's own time.
        long roundTrip = paused.nanos() - untilGo;
        long downtime = untilGo + (roundTrip + Math.clamp(replies.startNanos(), 0, roundTrip)) / 2;
        enter(Stage.RAN);

        notifyExtensions(SourceExtension::migrated);
        if (plan.pages() != null) {
            sending.postCopy();
        }
        MigrationResult result = sending.result(System.nanoTime() - start, downtime);
        try {
            plan.steps().accept(MigrationStep.SOURCE_RAN);
        } catch (RuntimeException e) {
            report(e); // The migration is complete, whatever the observer does.
        }
        access.end(new Outcome.Migrated());
        return result;
    }

    private void leave(SourceTransfer sending) throws IOException {
        synchronized (this) {
            watch.check();
            sending.checkMachine(true);
            enter(Stage.LEAVING);
        }
        sending.files().release();
        committed = true;
        left.commit();
        sending.step(MigrationStep.SOURCE_LEFT);
        sending.sendExtensions(ExtensionPhase.GO);
    }

    private void enter(Stage next) {
        stageSince = System.nanoTime();
        stage = next;
    }

    synchronized boolean cancel() {
        if (stage.compareTo(Stage.LEAVING) >= 0) {
            return false;
        }
        watch.fail(new MigrationException(Failure.CANCELLED, "the migration was cancelled", null));
        return true;
    }

    /** Runs on the watch's thread. */
    private void checkLimits() {
        Stage now = stage;
        Duration spent = Duration.ofNanos(System.nanoTime() - stageSince);
        MigrationSettings limits = plan.settings();
        if (now.compareTo(Stage.LEAVING) < 0 && machine.ended()) {
            watch.fail(SourceTransfer.ended());
        } else if (now == Stage.COPYING && spent.compareTo(limits.timeLimit()) > 0) {
            watch.fail(
                    new MigrationException(
                            "the migration did not converge within %s; allow more time or bandwidth, or use post-copy"
                                    .formatted(StreamWatch.text(limits.timeLimit()))));
        } else if ((now == Stage.PAUSED || now == Stage.GO_SENT)
                && spent.compareTo(limits.silence()) > 0) {
            watch.fail(
                    new MigrationException(
                            "the target did not reply within "
                                    + StreamWatch.text(limits.silence())));
        }
    }

    /** Brings the VM into the state that a failure at this stage allows, and describes that. */
    private MigrationException recover(Throwable cause, boolean begun) {
        if (cause instanceof FrameStream.Disconnected) {
            // The target's error message may still be on its way to the reader.
            replies.awaitEnd();
        }
        MigrationException failure = watch.fail(cause);
        String reason = MigrationException.describe(failure);
        if (stage == Stage.RAN) {
            access.end(new Outcome.MigrationFailed(reason));
            return new MigrationException(Failure.LOST, reason, failure);
        }
        if (stage == Stage.GO_SENT && !replies.refused()) {
            undecided.set(true);
            return new MigrationException(Failure.UNDECIDED, reason, failure);
        }
        try {
            if (begun) {
                continueHere();
            }
        } catch (MigrationException e) {
            undecided.set(true);
            return new MigrationException(Failure.UNDECIDED, reason + "; " + e.getMessage(), e);
        } finally {
            stream.sendError(reason);
            replies.awaitEnd();
        }
        return failure;
    }

    private void continueHere() throws MigrationException {
        if (committed) {
            try {
                left.revert();
            } catch (IOException | RuntimeException e) {
                report(e); // The target does not run, so the guest is safe here regardless.
            }
            committed = false;
        }
        if (stage.compareTo(Stage.LEAVING) >= 0 && !machine.ended()) {
            try {
                Objects.requireNonNull(transfer).files().reacquire();
            } catch (IOException | InterruptedException | RuntimeException e) {
                throw new MigrationException(
                        Failure.UNDECIDED,
                        "the VM stays paused: " + MigrationException.describe(e),
                        e);
            }
        }
        notifyExtensions(SourceExtension::resumed);
        if (pause != null) {
            pause.close();
            pause = null;
        }
    }

    void resume() throws MigrationException {
        decide();
        try {
            continueHere();
        } catch (MigrationException e) {
            undecided.set(true);
            throw e;
        }
        access.finish();
    }

    void abandon() {
        decide();
        notifyExtensions(SourceExtension::migrated);
        access.end(
                plan.pages() == null
                        ? new Outcome.Migrated()
                        : new Outcome.MigrationFailed("the connection to the target was lost"));
    }

    private void decide() {
        if (!undecided.compareAndSet(true, false)) {
            throw new IllegalStateException("the result of the migration is not open");
        }
    }

    /** One extension's defect must not keep the guest paused, or undo a hand-over. */
    private void notifyExtensions(Consumer<SourceExtension> event) {
        for (SourceExtension extension : plan.extensions()) {
            try {
                event.accept(extension);
            } catch (RuntimeException e) {
                report(e);
            }
        }
    }

    private static void report(Exception e) {
        Log.warn(SourceRun.class, "migration: " + MigrationException.describe(e));
    }
}
