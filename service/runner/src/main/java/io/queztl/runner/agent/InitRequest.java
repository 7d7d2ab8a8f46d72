package io.queztl.runner.agent;

import io.queztl.machine.state.Bytes;
import org.jspecify.annotations.Nullable;

/**
 * The request for an agent that was started without a program.
 *
 * @param program as {@link GuestProgram#encoded} returns it
 * @param input the standard input of an early program; null for the VM's own command
 */
public record InitRequest(Bytes program, @Nullable Bytes input) {
    /** Checks that the program fits into a frame. */
    public InitRequest {
        if (program.size() > AgentChannel.MAX_FRAME) {
            throw new IllegalArgumentException("the program for the agent exceeds the frame limit");
        }
    }
}
