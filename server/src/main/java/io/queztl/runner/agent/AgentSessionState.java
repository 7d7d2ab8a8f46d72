package io.queztl.runner.agent;

import org.jspecify.annotations.Nullable;

/**
 * A program in the guest, as far as the host counts its streams.
 *
 * @param sent bytes that it was sent to read
 * @param consumed how many of them it has read
 * @param output bytes that it has printed and was given no new room for
 * @param errors the same for its errors
 * @param alone nobody listens: it was left to itself
 * @param status its status, once it has ended
 */
public record AgentSessionState(
        int id,
        long sent,
        long consumed,
        long output,
        long errors,
        boolean alone,
        @Nullable Integer status) {}
