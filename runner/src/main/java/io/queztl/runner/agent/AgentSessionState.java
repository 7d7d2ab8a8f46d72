package io.queztl.runner.agent;

import org.jspecify.annotations.Nullable;

/**
 * The saved stream counters of a program in the guest.
 *
 * @param sent bytes of input sent to it
 * @param consumed how many of those it has read
 * @param output bytes of standard output for which no window credit was returned
 * @param errors likewise for standard error
 * @param alone it is detached
 * @param status its exit status, once it has exited
 */
public record AgentSessionState(
        int id,
        long sent,
        long consumed,
        long output,
        long errors,
        boolean alone,
        @Nullable Integer status) {}
