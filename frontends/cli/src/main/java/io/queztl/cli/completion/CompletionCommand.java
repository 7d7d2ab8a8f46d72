package io.queztl.cli.completion;

import io.queztl.base.CommandException;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl completion}: prints the completion script of a shell. */
@Command(
        name = "completion",
        description = {
            "Prints the script that completes commands, options, and the names of VMs, images, snapshots, volumes, networks and kernels.",
            "Load it in the shell's startup file."
        },
        mixinStandardHelpOptions = true)
public final class CompletionCommand implements Callable<Integer> {
    private final HostIo io;

    @Parameters(paramLabel = "bash|zsh|fish", description = "the shell")
    private String shell = "";

    /** Creates the command. */
    public CompletionCommand(HostIo io) {
        this.io = io;
    }

    /**
     * Returns the script for a shell.
     *
     * @throws CommandException if there is none
     */
    public static byte[] script(String shell) throws IOException {
        if (!List.of("bash", "zsh", "fish").contains(shell)) {
            throw CommandException.usage(
                    "unknown shell '%s'; expected bash, zsh or fish.".formatted(shell));
        }
        try (InputStream in = CompletionCommand.class.getResourceAsStream("queztl." + shell)) {
            return Objects.requireNonNull(in).readAllBytes();
        }
    }

    @Override
    public Integer call() throws IOException {
        io.out().write(script(shell));
        return ExitStatus.OK;
    }
}
