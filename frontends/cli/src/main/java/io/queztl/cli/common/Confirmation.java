package io.queztl.cli.common;

import io.queztl.base.CommandException;
import io.queztl.base.process.HostIo;
import java.io.IOException;

/** The question that a {@code prune} command asks before it deletes data. */
public final class Confirmation {
    private Confirmation() {}

    /**
     * Prints a warning, and returns whether the user answers yes.
     *
     * @throws CommandException if there is no terminal
     */
    public static boolean ask(HostIo io, String warning) throws IOException {
        if (!io.onTerminal()) {
            throw CommandException.usage(
                    "prune deletes data and cannot ask for confirmation without a terminal; add -f.");
        }
        io.err().print(warning + " Continue? [y/N] ");
        io.err().flush();
        int answer = io.in().read();
        return answer == 'y' || answer == 'Y';
    }
}
