package io.queztl.runner.console;

import org.jspecify.annotations.Nullable;

/**
 * The saved state of a {@link StatusPort}.
 *
 * @param ready the guest's command has started
 * @param hears the guest's init listens to the {@link InitChannel}
 * @param status the command's exit status, once reported
 * @param line an incomplete line
 */
public record StatusPortState(
        boolean ready, boolean hears, @Nullable Integer status, String line) {}
