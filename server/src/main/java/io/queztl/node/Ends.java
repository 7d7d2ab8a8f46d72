package io.queztl.node;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.store.vm.StoredVm;
import java.util.concurrent.TimeUnit;

/** The end of a VM that another process has. */
public final class Ends {
    /** How long the guest has after its power button, as long as {@code docker stop} waits. */
    public static final int PATIENCE_SECONDS = 10;

    private static final long POLL_MILLIS = 50;

    /** For a process whose plug is pulled: it writes what is in its hands. */
    private static final long UNPLUG_SECONDS = 60;

    private Ends() {}

    /**
     * Ends one, if it runs.
     *
     * @param patience how many seconds the guest has before its plug is pulled
     * @throws CommandException if it does not end
     */
    public static void stop(Vms vms, StoredVm vm, int patience) throws InterruptedException {
        if (patience > 0 && ask(vms, vm, false) && await(vm, patience)) {
            return;
        }
        if (vm.running() && !(ask(vms, vm, true) && await(vm, UNPLUG_SECONDS))) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the VM '%s' does not end; its process hangs or is stopped."
                            .formatted(vm.title()));
        }
    }

    private static boolean ask(Vms vms, StoredVm vm, boolean force) throws InterruptedException {
        long begun = System.nanoTime();
        while (vm.running()) {
            ProcessHandle process = vms.unreachable(vm);
            if (process != null) {
                // SIGTERM pulls the plug; there is no other way to its power button.
                return force && unplug(vms, vm, process);
            }
            try (ControlClient client = vms.connect(vm.title())) {
                Operations.ask(client, new Operation.Stop(force));
                return true;
            } catch (CommandException e) {
                if (e.code() == ErrorCode.CONFLICT) {
                    return false; // it is paused, and sees no power button
                }
                // It starts or ends just now.
                if (TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begun) > UNPLUG_SECONDS) {
                    return false;
                }
                TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
            }
        }
        return true;
    }

    private static boolean unplug(Vms vms, StoredVm vm, ProcessHandle process) {
        vms.store().change(vm, facts -> facts.wanted(false));
        return process.destroy() || !process.isAlive();
    }

    /**
     * Waits until no process has it.
     *
     * @return false if that takes longer
     */
    public static boolean await(StoredVm vm, long seconds) throws InterruptedException {
        long begun = System.nanoTime();
        while (vm.running()) {
            if (TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begun) >= seconds) {
                return false;
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
        return true;
    }
}
