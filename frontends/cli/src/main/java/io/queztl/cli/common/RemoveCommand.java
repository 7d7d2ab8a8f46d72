package io.queztl.cli.common;

import io.queztl.base.process.HostIo;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Parameters;

/** An {@code rm} command: deletes resources by name. A failure on one does not skip the rest. */
public abstract class RemoveCommand implements Callable<Integer> {
    private final HostIo io;

    @Parameters(paramLabel = "NAME", arity = "1..*", description = "a name that 'ls' shows")
    private List<String> names = List.of();

    /** A command that prints to {@code io}. */
    protected RemoveCommand(HostIo io) {
        this.io = io;
    }

    /** Deletes one resource; returns the line to print, or null for none. */
    protected abstract @Nullable String remove(String name);

    @Override
    public final Integer call() throws IOException, InterruptedException {
        return EachName.run(
                io,
                names,
                name -> {
                    String line = remove(name);
                    if (line != null) {
                        io.lines().println(line);
                    }
                });
    }
}
