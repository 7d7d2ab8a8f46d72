package io.queztl.runner;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.runner.console.StatusPort;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.builder.Outcome;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Reports to a {@link RunListener}, once, whether the command of a detached VM has started. */
final class CommandWatch {
    private final StatusPort port;
    private final RunListener listener;
    private boolean reported; // guarded by this

    private CommandWatch(StatusPort port, RunListener listener) {
        this.port = port;
        this.listener = listener;
    }

    /**
     * Starts to watch the guest.
     *
     * @param handedOff completes when the guest has received its command
     * @param lock of a persistent VM, or null
     * @return null if the VM is not detached, or has no command that starts now
     */
    static @Nullable CommandWatch start(
            VmSpec spec,
            StatusPort port,
            CompletableFuture<Void> handedOff,
            @Nullable VmLock lock,
            RunListener listener) {
        Guest guest = spec.guest();
        if (!listener.isDetached()
                || !guest.commanded()
                || !(guest instanceof Guest.Image || guest instanceof Guest.Stock)
                || spec.inspection().gdb() != null) {
            return null;
        }
        CommandWatch watch = new CommandWatch(port, listener);
        if (guest instanceof Guest.Stock) {
            // Its command is a shell line, which always starts.
            port.whenListening(() -> handedOff.thenRun(watch::started));
        } else {
            port.whenStarted(() -> {
                if (port.failure() == null) {
                    watch.started();
                } else if (lock != null) {
                    lock.suppressRestart(); // as in Docker, no policy restarts what cannot start
                }
            });
        }
        return watch;
    }

    /**
     * Called when the VM's end has been recorded: a failure is reported only now.
     *
     * @param status the exit status of the run
     */
    void ended(Ending ending, int status) {
        String failure = port.failure();
        if (failure != null) {
            String reason =
                    new String(
                            failure.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
            failed(
                    status,
                    reason.replaceFirst("^[0-9]* (queztl: )?", "").replaceAll("\\p{Cc}", " "));
        } else if (ending.status().isPresent() || ending.outcome() instanceof Outcome.Stopped) {
            started();
        } else {
            failed(status, "the guest ended before its command started; 'queztl logs' says why.");
        }
    }

    private synchronized void started() {
        if (!reported) {
            reported = true;
            listener.commandStarted();
        }
    }

    private synchronized void failed(int status, String reason) {
        if (status == ExitStatus.OK) {
            started();
        } else if (!reported) {
            reported = true;
            listener.commandFailed(status, reason.strip());
        }
    }
}
