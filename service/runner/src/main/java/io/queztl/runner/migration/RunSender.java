package io.queztl.runner.migration;

import io.queztl.api.migration.SendRequest;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.vmm.migration.ExtensionOutput;
import io.queztl.vmm.migration.ExtensionPhase;
import io.queztl.vmm.migration.SourceExtension;
import java.io.IOException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** The runner's part of the stream at the source: its {@link RunSetup}, and the guest's output. */
final class RunSender implements SourceExtension {
    private static final long DRAIN_MILLIS = 10_000;

    private final SourceVm vm;
    private final RunSetup setup;
    private final SendRequest request;
    private final @Nullable GuestAgent agent;

    RunSender(SourceVm vm, RunSetup setup, SendRequest request) {
        this.vm = vm;
        this.setup = setup;
        this.request = request;
        agent = vm.built().agent();
    }

    @Override
    public String name() {
        return RunSetup.EXTENSION;
    }

    @Override
    public void send(ExtensionPhase phase, ExtensionOutput out) throws IOException {
        switch (phase) {
            case SETUP -> {
                byte[] bytes = setup.encode();
                for (int at = 0; at < bytes.length; at += ExtensionOutput.MAX_MESSAGE) {
                    out.send(
                            Arrays.copyOfRange(
                                    bytes,
                                    at,
                                    Math.min(bytes.length, at + ExtensionOutput.MAX_MESSAGE)));
                }
            }
            case ROUND -> requireUnchanged();
            case DOWNTIME -> {
                requireUnchanged();
                drainOutput();
                if (!vm.isSettled()) {
                    throw new IOException("its guest is rebooting; try again in a moment");
                }
            }
            case GO -> {}
        }
    }

    /** Commands write some of a VM's files without asking its runner. */
    private void requireUnchanged() throws IOException {
        if (!request.sameNode() && !vm.files().revision().equals(request.revision())) {
            throw new IOException("it was changed or stopped meanwhile");
        }
    }

    private void drainOutput() throws IOException {
        vm.machine().flush();
        try {
            if (agent != null && !agent.drain(DRAIN_MILLIS)) {
                throw new IOException("its output cannot be written to its log");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("the migration was interrupted", e);
        }
    }

    @Override
    public void resumed() {
        if (agent != null) {
            agent.migrationFailed();
        }
    }

    @Override
    public void migrated() {
        if (agent != null) {
            agent.markMigrated();
        }
    }
}
