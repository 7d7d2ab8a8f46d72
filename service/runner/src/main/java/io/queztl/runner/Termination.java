package io.queztl.runner;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.linux.Log;
import io.queztl.runner.control.GuestEnd;
import io.queztl.vmm.builder.VirtualMachine;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The orderly end of a VM whose process has received a signal, as when its host shuts down, or
 * whose user has typed Ctrl-A x.
 *
 * @param name null if the VM has no control socket
 * @param warn receives the warning if the guest has to be forced off
 */
record Termination(Home home, @Nullable String name, VirtualMachine vm, Consumer<String> warn) {
    /** How long a VM that was forced off has to close its disks and record its end. */
    static final Duration CLOSING = Duration.ofSeconds(10);

    private static final Duration GRACE = Duration.ofSeconds(Operation.HostShutdown.GRACE_SECONDS);
    private static final Duration BUTTON_INTERVAL = Duration.ofSeconds(3);
    private static final long POLL_MILLIS = 10;

    /** Shuts a background guest down, or forces it off, and waits until its end is recorded. */
    void withHost(RunListener listener) throws InterruptedException {
        // By the control socket, which keeps these requests out of a migration's switchover.
        boolean _ = ask(new Operation.Resume());
        if (!ask(new Operation.HostShutdown()) || !listener.awaitExit(GRACE)) {
            forceOff();
            boolean _ = listener.awaitExit(CLOSING);
        }
    }

    /** Shuts the guest down as {@code queztl stop} does, and waits until it has ended. */
    void stop(GuestEnd end) throws InterruptedException {
        awaitEnd(end, resume() && end.stop());
    }

    /** Ends a guest whose root disk is of no further use, without a grace for its programs. */
    void kill(GuestEnd end) throws InterruptedException {
        if (!end.stopIfClean()) {
            awaitEnd(end, resume() && end.kill(true));
        }
    }

    private boolean resume() {
        return !vm.paused() || ask(new Operation.Resume());
    }

    private void awaitEnd(GuestEnd end, boolean asked) throws InterruptedException {
        for (long i = 0; asked && i < GRACE.dividedBy(BUTTON_INTERVAL); i++) {
            long begun = System.nanoTime();
            while (System.nanoTime() - begun < BUTTON_INTERVAL.toNanos()) {
                if (vm.ended()) {
                    return;
                }
                TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
            }
            if (end.needsRepeatedButton()) {
                boolean _ = vm.powerButton();
            }
        }
        forceOff();
    }

    private void forceOff() {
        if (!vm.ended()) {
            warn.accept(Operation.Kill.FORCED_OFF);
            vm.stop();
        }
    }

    private boolean ask(Operation<Operation.Done> request) {
        if (name == null) {
            return false;
        }
        try (ControlClient client = ControlClient.connect(RuntimeFolder.of(home), name)) {
            Operations.ask(client, request);
            return true;
        } catch (CommandException e) {
            Log.debug(Termination.class, "a request of the VM to itself", e);
            return false;
        }
    }
}
