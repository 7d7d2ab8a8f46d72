package io.queztl.runner.console;

import org.jspecify.annotations.Nullable;

/**
 * What a guest has said on its second serial port.
 *
 * @param ready its command has started
 * @param hears it listens to orders
 * @param status of its command
 * @param line the beginning of a line
 */
public record StatusPortState(
        boolean ready, boolean hears, @Nullable Integer status, String line) {}
