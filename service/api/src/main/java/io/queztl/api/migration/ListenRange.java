package io.queztl.api.migration;

import io.queztl.base.CommandException;

/**
 * Where a process may listen: it takes the first free port.
 *
 * @param firstPort 0, with {@code lastPort} 0, for any port
 */
public record ListenRange(String host, int firstPort, int lastPort) {
    /** Any port of the loopback interface. */
    public static final ListenRange LOOPBACK = new ListenRange("127.0.0.1", 0, 0);

    /** Checks the ports. */
    public ListenRange {
        if (firstPort < 0 || lastPort < firstPort || lastPort > 65_535) {
            throw CommandException.usage(
                    "invalid port range %d-%d.".formatted(firstPort, lastPort));
        }
    }
}
