package io.queztl.cli.common;

import io.queztl.base.CommandException;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.util.List;

/** Applies a command to several names. A failure on one does not skip the rest. */
public final class EachName {
    private EachName() {}

    /** The work for one name. */
    @FunctionalInterface
    public interface Work {
        /** Does the work; a {@link CommandException} is reported to the user. */
        void run(String name) throws IOException, InterruptedException;
    }

    /**
     * Does the work for all names, and prints each failure.
     *
     * @return the exit status of the last failure, or 0
     */
    public static int run(HostIo io, List<String> names, Work work)
            throws IOException, InterruptedException {
        int status = ExitStatus.OK;
        for (String name : names) {
            try {
                work.run(name);
            } catch (CommandException e) {
                status = io.fail(e.code(), e.getMessage());
            }
        }
        return status;
    }
}
