package io.queztl.runner.start;

import io.queztl.api.control.ControlException;
import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.agent.GuestProgram;
import io.queztl.runner.cpu.Instruments;
import io.queztl.runner.cpu.SelectedAccelerator;
import io.queztl.vmm.config.VmConfig;
import java.io.OutputStream;

/**
 * A VM whose guest stands where the command of its image would begin.
 *
 * @param processor runs its CPUs
 * @param instruments look at those
 * @param config what it was built of
 * @param made the VM
 * @param stands it has run to there, and stands now; else it was saved there, and is not started
 */
public record ReadyVm(
        SelectedAccelerator processor,
        Instruments instruments,
        VmConfig config,
        BuiltVm made,
        boolean stands) {
    private static final int REHEARSAL_MILLIS = 10_000;

    /**
     * Has the guest start programs that do nothing: what is done for the first time takes longest,
     * and the image's shell is then in memory. An image without one says so to nobody.
     */
    static void rehearse(GuestAgent agent, int times) throws InterruptedException {
        GuestProgram nothing = GuestProgram.script(":");
        OutputStream nobody = OutputStream.nullOutputStream();
        for (int i = 0; i < times; i++) {
            try (AgentSession session = agent.start(nothing, nobody, nobody)) {
                session.await(REHEARSAL_MILLIS);
            } catch (ControlException e) {
                throw new IllegalStateException(e);
            }
        }
    }
}
