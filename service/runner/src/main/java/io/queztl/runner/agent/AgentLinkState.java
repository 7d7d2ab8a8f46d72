package io.queztl.runner.agent;

import io.queztl.machine.state.Bytes;
import java.util.List;

/**
 * The saved state of the connection to a guest's agent.
 *
 * @param greeted an agent is connected
 * @param header the received part of a frame's header; all of it while the payload is incomplete
 * @param left payload bytes still to come
 * @param done payload bytes received
 * @param small the first of those
 * @param rest the unsent rest of a frame to the guest
 * @param sessions the programs that have a session
 */
public record AgentLinkState(
        boolean greeted,
        Bytes header,
        int left,
        int done,
        Bytes small,
        Bytes rest,
        List<AgentSessionState> sessions) {}
