package io.queztl.cli.common;

import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A {@code prune} command: deletes the unused resources of one kind, and prints their names. */
public abstract class RemoveUnusedCommand implements Callable<Integer> {
    private final HostIo io;

    /** A command that prints to {@code io}. */
    protected RemoveUnusedCommand(HostIo io) {
        this.io = io;
    }

    /** The names of the resources to delete. */
    protected abstract List<String> unused();

    /** Deletes those that are still unused, and passes on their names. */
    protected abstract void remove(List<String> names, Consumer<String> removed);

    /** The warning that the user must confirm first, or null to delete without asking. */
    protected @Nullable String warning(List<String> names) {
        return null;
    }

    @Override
    public final Integer call() throws IOException {
        List<String> names = unused();
        String warning = names.isEmpty() ? null : warning(names);
        if (warning != null && !Confirmation.ask(io, warning)) {
            return ExitStatus.REFUSED;
        }
        remove(names, io.lines()::println);
        return ExitStatus.OK;
    }
}
