package io.queztl.runner.agent;

import io.queztl.machine.state.Bytes;
import org.jspecify.annotations.Nullable;

/**
 * What an agent is told that was started without a program.
 *
 * @param program as {@link GuestProgram#encoded} has it
 * @param input what it reads, if it comes before the VM's own command; null if it is that
 */
public record InitRequest(Bytes program, @Nullable Bytes input) {
    /** Checks that it can be sent. */
    public InitRequest {
        if (program.size() > AgentLink.MAX_FRAME) {
            throw new IllegalArgumentException("no agent is told so long a program");
        }
    }
}
