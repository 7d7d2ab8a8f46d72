package io.queztl.cli.common;

import io.queztl.base.CommandException;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.util.List;

/** Commands that do the same to several things, whatever comes of each. */
public final class EachName {
    private EachName() {}

    /** What is done to one. */
    @FunctionalInterface
    public interface Work {
        /** Does it, or throws why not. */
        void run(String name) throws IOException, InterruptedException;
    }

    /**
     * Does it to all of them, and says of each why it could not be done.
     *
     * @return the exit status: that of the last of those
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
