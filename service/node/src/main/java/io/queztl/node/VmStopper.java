package io.queztl.node;

import io.queztl.api.StopOptions;
import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.base.ErrorCode;
import io.queztl.store.vm.StoredVm;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One stop of one VM: a request to the guest, the grace period, and the force stop.
 *
 * <p>A persistent VM has ended when its lock is free. A transient VM has ended when its runner
 * closes the control connection; the stop holds on to that connection, since another VM may take
 * the name at once.
 */
final class VmStopper implements AutoCloseable {
    private static final int SIGKILL = 9;

    /** How long a guest has to flush its disks after its command was killed. */
    private static final int KILLED_SECONDS = 15;

    /** How long a runner has to open its control socket, or to finish its writes and end. */
    private static final int RUNNER_SECONDS = 60;

    private static final int POLL_MILLIS = 10;

    private final VmCatalog catalog;
    private final String name;
    private final @Nullable StoredVm stored;
    private final @Nullable ControlClient lifeline;

    private VmStopper(
            VmCatalog catalog,
            String name,
            @Nullable StoredVm stored,
            @Nullable ControlClient lifeline) {
        this.catalog = catalog;
        this.name = name;
        this.stored = stored;
        this.lifeline = lifeline;
    }

    static VmStopper ofPersistent(VmCatalog catalog, StoredVm vm) {
        return new VmStopper(catalog, vm.title(), vm, null);
    }

    /**
     * @throws CommandException if no VM of that name is running
     */
    static VmStopper ofTransient(VmCatalog catalog, String name) {
        return new VmStopper(catalog, name, null, ControlClient.connect(catalog.sockets(), name));
    }

    void stop(StopOptions how) throws InterruptedException {
        Operation<Operation.Done> request =
                switch (how.request()) {
                    case POWER_BUTTON -> new Operation.Stop(false);
                    case SHUTDOWN -> new Operation.Shutdown();
                    case SIGNAL -> new Operation.Signal(how.signal());
                };
        int grace = how.graceSeconds();
        if (!how.force()) {
            send(request);
            if (grace > 0 && !awaitEnd(grace)) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "VM '%s' has not ended within %d s; end it with 'queztl stop --force %s'."
                                .formatted(name, grace, name));
            }
            return;
        }
        boolean ended = grace > 0 && trySend(request) && awaitEnd(grace);
        if (!ended && how.request() == StopOptions.Request.SIGNAL) {
            ended = trySend(new Operation.Signal(SIGKILL)) && awaitEnd(KILLED_SECONDS);
        }
        if (!ended) {
            forceStop();
        }
    }

    private void forceStop() throws InterruptedException {
        ProcessHandle runner = stored == null ? null : catalog.unreachable(stored);
        boolean sent =
                runner == null
                        ? trySend(new Operation.Stop(true))
                        : runner.destroy(); // a runner force stops its VM on SIGTERM
        if (!awaitEnd(sent ? RUNNER_SECONDS : 1)) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot stop VM '%s': its process hangs or is stopped.".formatted(name));
        }
    }

    /** Returns false if the guest cannot receive the request, for example because it is paused. */
    private boolean trySend(Operation<Operation.Done> request) throws InterruptedException {
        try {
            send(request);
            return true;
        } catch (CommandException e) {
            DebugLog.ended(VmStopper.class, "a stop request", e);
            return false;
        }
    }

    /** Sends a request, unless the VM ends first. Waits for a VM that is still starting. */
    private void send(Operation<Operation.Done> request) throws InterruptedException {
        long begun = System.nanoTime();
        while (stored == null || stored.running()) {
            // A runner that is ending has no socket either, hence the second look.
            if (stored != null && catalog.unreachable(stored) != null && !awaitEnd(1)) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "the control socket of VM '%s' is gone; end it with 'queztl stop --force %s'."
                                .formatted(name, name));
            }
            ControlClient client = null;
            try {
                client = catalog.connect(stored == null ? name : stored.id());
                Operations.ask(client, request);
                return;
            } catch (CommandException e) {
                boolean late =
                        TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begun) > RUNNER_SECONDS;
                if (e.code() != ErrorCode.NOT_FOUND || late || client != null && client.silent()) {
                    throw e;
                }
                if (stored == null) {
                    return; // it has just ended
                }
            } finally {
                if (client != null) {
                    client.close();
                }
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
    }

    /** Returns false if the VM has not ended after so many seconds. */
    private boolean awaitEnd(int seconds) throws InterruptedException {
        if (stored == null) {
            return Objects.requireNonNull(lifeline).awaitEnd(seconds);
        }
        long begun = System.nanoTime();
        while (stored.running()) {
            if (TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begun) >= seconds) {
                return false;
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
        return true;
    }

    @Override
    public void close() {
        if (lifeline != null) {
            lifeline.close();
        }
    }
}
