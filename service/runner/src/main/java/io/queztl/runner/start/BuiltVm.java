package io.queztl.runner.start;

import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.console.StatusPort;
import io.queztl.runner.console.TrackedOutput;
import io.queztl.runner.cpu.SelectedAccelerator;
import io.queztl.store.snapshot.SnapshotStore;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.VmConfig;
import org.jspecify.annotations.Nullable;

/**
 * A built VM with its console, status port and agent.
 *
 * @param config what it was built from
 * @param accelerator what runs its vCPUs
 * @param status receives the reports of Queztl's own init
 * @param agent null if the VM has no agent port
 * @param console the output of its console
 * @param phase what remains to be done for it to run
 * @param handoff what a pre-booted guest is waiting for; null for other guests
 * @param origin the user's snapshot that it is restored from, which an incremental snapshot builds
 *     on; or null
 */
public record BuiltVm(
        VirtualMachine vm,
        VmConfig config,
        SelectedAccelerator accelerator,
        StatusPort status,
        @Nullable GuestAgent agent,
        TrackedOutput console,
        Phase phase,
        @Nullable GuestHandoff handoff,
        SnapshotStore.@Nullable Place origin) {
    /** What remains to be done for a built VM to run. */
    public enum Phase {
        /** Start its vCPUs. */
        TO_START,
        /** Resume it: it has run and is paused. */
        PAUSED,
        /**
         * Attach the streams of its command, which is already running; then restore its state and
         * start its vCPUs.
         */
        TO_RESTORE,
        /** Attach the streams of its command; a migration then fills and starts it. */
        INCOMING
    }

    /** Returns this VM in another phase. */
    BuiltVm in(Phase next, SnapshotStore.@Nullable Place snapshot) {
        return new BuiltVm(
                vm, config, accelerator, status, agent, console, next, handoff, snapshot);
    }

    /** Returns this VM with what its pre-booted guest is to receive. */
    BuiltVm awaiting(VmConfig actual, GuestHandoff pending) {
        return new BuiltVm(vm, actual, accelerator, status, agent, console, phase, pending, origin);
    }
}
