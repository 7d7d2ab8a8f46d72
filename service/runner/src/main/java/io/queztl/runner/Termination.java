package io.queztl.runner;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.linux.Log;
import io.queztl.vmm.builder.VirtualMachine;
import java.time.Duration;

/** The orderly end of a VM whose process has received SIGTERM, as when its host shuts down. */
final class Termination {
    private static final Duration GRACE = Duration.ofSeconds(Operation.HostShutdown.GRACE_SECONDS);

    /** How long a VM that was forced off has to close its disks and record its end. */
    private static final Duration CLOSING = Duration.ofSeconds(10);

    private Termination() {}

    /** Shuts the guest down, or forces it off, and waits until its end is recorded. */
    static void shutDownGuest(Home home, String name, VirtualMachine vm, RunListener listener)
            throws InterruptedException {
        // By the control socket, which keeps these requests out of a migration's switchover.
        boolean _ = ask(home, name, new Operation.Resume());
        if (!ask(home, name, new Operation.HostShutdown()) || !listener.awaitExit(GRACE)) {
            vm.stop();
            boolean _ = listener.awaitExit(CLOSING);
        }
    }

    private static boolean ask(Home home, String name, Operation<Operation.Done> request) {
        try (ControlClient client = ControlClient.connect(RuntimeFolder.of(home), name)) {
            Operations.ask(client, request);
            return true;
        } catch (CommandException e) {
            Log.debug(Termination.class, "a request of the VM to itself", e);
            return false;
        }
    }
}
