package io.queztl.runner.agent;

import org.jspecify.annotations.Nullable;

/**
 * A {@link GuestAgent}.
 *
 * @param next the number of the program that was started last
 * @param order what an agent without a program is told, after each reset, too; null if none comes
 * @param identity what the guest's shell does first after each reset; null for nothing
 */
public record GuestAgentState(
        int next, AgentLinkState link, @Nullable InitRequest order, @Nullable String identity) {}
