package io.queztl.runner.agent;

import io.queztl.machine.state.Bytes;
import java.util.List;

/**
 * What the host knows of a guest's agent.
 *
 * @param greeted an agent is there
 * @param header what has come of a frame's header; all of it while the frame is not complete
 * @param left bytes of the frame that are still to come
 * @param done bytes of it that have come
 * @param small the first of them
 * @param rest what is still to be sent of a frame to the guest
 * @param sessions the programs that somebody listens to
 */
public record AgentLinkState(
        boolean greeted,
        Bytes header,
        int left,
        int done,
        Bytes small,
        Bytes rest,
        List<AgentSessionState> sessions) {}
