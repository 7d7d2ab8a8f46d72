package io.queztl.runner.start;

import io.queztl.runner.agent.GuestProgram;
import org.jspecify.annotations.Nullable;

/**
 * What a pre-booted guest receives that is specific to this run. With neither settings nor an
 * entrypoint it is the stock guest, which receives the command of its spec.
 *
 * @param settings for the scripts of a guest that has not looked at its disk yet, or null
 * @param entrypoint the command for an image's guest that is waiting at its entrypoint, or null
 * @param saveTo where to cache the guest before the handoff; null if it came from a cache or cannot
 *     be cached
 */
public record GuestHandoff(
        byte @Nullable [] settings,
        @Nullable GuestProgram entrypoint,
        @Nullable BootCache saveTo) {}
