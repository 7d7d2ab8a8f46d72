package io.queztl.runner.agent;

import org.jspecify.annotations.Nullable;

/**
 * The saved state of a {@link GuestAgent}.
 *
 * @param next the number of the program that was started last
 * @param order the request for an agent without a program, repeated after each reset; or null
 * @param identity the setup script that the guest's shell runs after each reset; or null
 */
public record GuestAgentState(
        int next, AgentLinkState link, @Nullable InitRequest order, @Nullable String identity) {}
