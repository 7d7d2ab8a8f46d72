package io.queztl.cli.migration;

import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.cluster.MigrationService;
import io.queztl.base.CommandException;
import io.queztl.base.process.ShutdownHook;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Cancels the migration whose progress it last received when the command is ended by a signal, such
 * as Ctrl-C, and waits until the command has printed the outcome.
 */
final class CancelOnExit implements Consumer<MigrationProgress>, AutoCloseable {
    private static final int WAIT_SECONDS = 30;

    private final MigrationService service;
    private final ProgressView view;
    private final CountDownLatch ended = new CountDownLatch(1);
    private final ShutdownHook hook;
    private volatile @Nullable String vm;
    private volatile boolean exiting;
    private volatile boolean moving;

    CancelOnExit(MigrationService service, ProgressView view) {
        this.service = service;
        this.view = view;
        hook = ShutdownHook.add("queztl-cancel", this::cancel);
    }

    @Override
    public void accept(MigrationProgress progress) {
        vm = progress.vm();
        moving = progress.phase().equals(MigrationProgress.MOVING);
        if (!exiting) {
            view.accept(progress);
        }
    }

    /** Returns whether the process is exiting, so that only {@link #close} delays its end. */
    boolean exiting() {
        return exiting;
    }

    private void cancel() {
        exiting = true;
        if (moving) {
            return; // no VM is under way
        }
        view.println("queztl: cancelling ...");
        try {
            for (int i = 0; i < WAIT_SECONDS; i++) {
                tryCancel();
                if (ended.await(1, TimeUnit.SECONDS)) {
                    return;
                }
            }
            view.println(
                    "queztl: the migration has not ended yet; 'queztl ps' shows where the VM is.");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void tryCancel() throws InterruptedException {
        try {
            if (vm instanceof String name) {
                service.cancel(name);
            }
        } catch (CommandException e) {
            // It has not begun or is past its switchover; the command reports how it ends.
        }
    }

    @Override
    public void close() {
        ended.countDown();
        hook.close();
    }
}
