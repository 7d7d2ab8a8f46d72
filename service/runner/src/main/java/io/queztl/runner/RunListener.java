package io.queztl.runner;

import io.queztl.runner.anchor.AnchorProcess;
import java.io.IOException;
import java.time.Duration;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Receives the milestones of a VM's start from its runner. Any thread may call it.
 *
 * <pre>
 *   progress* ── guestStarted ── (commandStarted | commandFailed)?
 * </pre>
 */
public interface RunListener {
    /** Ignores everything. */
    RunListener NONE = new RunListener() {};

    /** Returns a listener for a foreground run, which only shows progress. */
    static RunListener of(Consumer<String> progress) {
        return new RunListener() {
            @Override
            public void progress(String line) {
                progress.accept(line);
            }
        };
    }

    /**
     * Whether the VM runs in the background. Only then does the guest report its command's start,
     * and a requested terminal gets the default size, for a client that attaches later.
     */
    default boolean isDetached() {
        return false;
    }

    /** The process that the VM ends with; null if there is none. */
    default @Nullable Long parent() {
        return null;
    }

    /** A slow step of the start begins, such as a download. */
    default void progress(String line) {}

    /**
     * The control socket accepts requests, a persistent VM is recorded as running, and the guest
     * runs as soon as this returns. Not called for a VM without a control socket.
     *
     * @param commandFollows whether {@link #commandStarted} or {@link #commandFailed} will be
     *     called, unless the process is killed first
     * @throws IOException if the VM's log cannot be set up, which fails the start
     */
    default void guestStarted(String name, boolean commandFollows) throws IOException {}

    /** The guest's command has started, or the VM was stopped before it could. */
    default void commandStarted() {}

    /**
     * The guest's command could not start. The VM has ended, and its end is recorded.
     *
     * @param status the exit status of the run
     * @param reason an error message of one line
     */
    default void commandFailed(int status, String reason) {}

    /**
     * The guest has migrated to another process.
     *
     * @param anchor needs this process after the run has released the VM
     */
    default void migrated(AnchorProcess anchor) {}

    /** Waits until the run has ended and released its VM; returns false after the limit. */
    default boolean awaitExit(Duration limit) throws InterruptedException {
        return true;
    }
}
